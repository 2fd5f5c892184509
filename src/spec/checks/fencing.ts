// A cluster.yaml can come from elsewhere, and `doctor` runs its fence agents. So no option may run a program.
import { optionName } from '../fencing.ts';
import { type Finding, invalid, type SpecPath } from '../problem.ts';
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

/** Agents paste values into command lines. */
const WORD = /^[\w@/~[][\w@./:+=,~!\\[\]-]*$/;

export function* checkFencing({ spec, machines }: SpecView): Iterable<Finding> {
  yield* checkOptions(['spec', 'fencing', 'options'], spec.fencing?.options);
  for (const { draft, path, title } of machines) {
    if (!draft.fencing) continue;
    yield* checkOptions([...path, 'fencing', 'options'], draft.fencing.options);
    if (draft.fencing.agent !== undefined || spec.fencing?.agent !== undefined) continue;
    const fix = 'add agent: fence_ipmilan, here or in spec.fencing';
    yield invalid([...path, 'fencing'], `the fence device of ${title} has no agent`, fix, { at: 'key' });
  }
}

function* checkOptions(path: SpecPath, options: object | null | undefined): Iterable<Finding> {
  for (const [key, value] of Object.entries(options ?? {})) {
    const [, why, fix = ''] = REFUSED.find(([names]) => names.test(optionName(key))) ?? [];
    if (why !== undefined) yield invalid([...path, key], `the fence option ${key} ${why}`, fix, { at: 'key' });
    else if (typeof value === 'string' && !WORD.test(value)) {
      const fix = 'write it without spaces, quotes and a leading -; name a virtual machine by its UUID';
      yield invalid([...path, key], `the value of the fence option ${key} is not one word`, fix);
    }
  }
}
