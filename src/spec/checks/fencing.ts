// A cluster.yaml can come from elsewhere, and `doctor` runs its fence agents. So no option may run a program.

import { invalid, type SpecFinding, type SpecPath } from '../problem.ts';
import { optionName } from '../settings/fencing.ts';
import { durationMs } from '../upstream/kinds.ts';
import type { SpecView } from './view.ts';

const REFUSED: readonly (readonly [names: RegExp, why: string, fix: string])[] = [
  [
    /passw|secret|token|api_?key|community|_kg$/,
    'would put a secret into cluster.yaml',
    'remove it, and name a file with the password in passwordFile',
  ],
  [/_(script|path)$|^(ssh_options|debug|debug_file)$/, 'would run a program or write a file', 'remove it'],
  [/^(action|method)$/, 'is chosen by quorate', 'remove it'],
  [/^missing_as_off$/, 'would take a wrong name for a machine that is off', 'remove it'],
  [/^pcmk_/, 'belongs to Pacemaker', "remove it; name a virtual machine in its machine's option plug"],
];

/** The disk probes of two machines can notice one fault half a minute apart. */
const SHORTEST_FAULT_MS = 60_000;

/** Agents paste values into command lines. */
const WORD = /^[\w@/~[][\w@./:+=,~!\\[\]-]*$/;

export function* checkFencing({ spec, machines }: SpecView): Iterable<SpecFinding> {
  yield* checkOptions(['spec', 'fencing', 'options'], spec.fencing?.options);
  for (const [key, value] of Object.entries(spec.fencing?.unhealthy ?? {})) {
    if ((durationMs(value) ?? Infinity) >= SHORTEST_FAULT_MS) continue;
    const message = `${key} is too short to see whether other machines have the same fault`;
    yield invalid(['spec', 'fencing', 'unhealthy', key], message, 'write 1m or more');
  }
  for (const { draft, path, title } of machines) {
    const devices = [
      { device: draft.fencing, place: [...path, 'fencing'] },
      { device: draft.fencing?.fallback, place: [...path, 'fencing', 'fallback'] },
    ];
    for (const { device, place } of devices) {
      if (!device) continue;
      yield* checkOptions([...place, 'options'], device.options);
      if (device.agent !== undefined || spec.fencing?.agent !== undefined) continue;
      const fix = 'add agent: fence_ipmilan, here or in spec.fencing';
      yield invalid(place, `the fence device of ${title} has no agent`, fix, { at: 'key' });
    }
  }
}

function* checkOptions(path: SpecPath, options: object | null | undefined): Iterable<SpecFinding> {
  for (const [key, value] of Object.entries(options ?? {})) {
    const [, why, fix = ''] = REFUSED.find(([names]) => names.test(optionName(key))) ?? [];
    if (why !== undefined) yield invalid([...path, key], `the fence option ${key} ${why}`, fix, { at: 'key' });
    else if (typeof value === 'string' && !WORD.test(value)) {
      const fix = 'write it without spaces, quotes and a leading -; name a virtual machine by its UUID';
      yield invalid([...path, key], `the value of the fence option ${key} is not one word`, fix);
    }
  }
}
