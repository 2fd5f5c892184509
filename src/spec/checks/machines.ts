import { invalid, type SpecFinding, warning } from '../problem.ts';
import { isQualifiedName, parseMemory } from '../syntax.ts';
import { type CheckedMachine, driversOf, listNames, MACHINES_FIELD, type SpecView } from './view.ts';

/** Each machine has exactly one driver, and all machines use the same driver. */
export function* checkDrivers({ machines }: SpecView): Iterable<SpecFinding> {
  for (const { draft, path, title } of machines) {
    const drivers = driversOf(draft);
    if (drivers.length === 1) continue;
    const fix = 'write either local: {} or ssh: { host: … }';
    if (drivers.length === 0)
      yield invalid(path, `${title} has neither local nor ssh`, `add local: {} or ssh: { host: … }`);
    else
      yield invalid([...path, drivers[1] ?? ''], `${title} has several drivers: ${listNames(drivers)}`, fix, {
        at: 'key',
      });
  }
  const used = Map.groupBy(
    machines.filter(({ driver }) => driver !== undefined),
    ({ driver }) => driver,
  );
  if (used.size < 2) return;
  const groups = [...used].map(([driver, group]) => `${listNames(group.map(({ title }) => title))} (${driver})`);
  const message = `machines of different kinds cannot form one cluster: ${groups.join('; ')}. Local machines are on a private network of this host that other machines cannot reach`;
  yield invalid(MACHINES_FIELD, message, 'use the same driver for all machines', { at: 'key' });
}

export function* checkLabelsAndTaints({ machines }: SpecView): Iterable<SpecFinding> {
  for (const machine of machines) {
    yield* checkLabels(machine);
    yield* checkTaints(machine);
  }
}

/** Labels with their own field. */
const OWN_FIELDS: ReadonlyMap<string, string> = new Map([
  ['topology.kubernetes.io/zone', 'zone'],
  ['kubernetes.io/hostname', 'name'],
]);

function* checkLabels({ draft, path, title }: CheckedMachine): Iterable<SpecFinding> {
  for (const key of Object.keys(draft.labels ?? {})) {
    const place = [...path, 'labels', key];
    const field = OWN_FIELDS.get(key);
    if (!isQualifiedName(key)) {
      yield invalid(place, `"${key}" is not a valid label key (${title})`, KEY_FIX, { at: 'key' });
    } else if (field !== undefined) {
      yield invalid(place, `label ${key} of ${title} comes from its field ${field}`, `write ${field}: … instead`, {
        at: 'key',
      });
    }
  }
}

const KEY_FIX = 'write name or example.com/name: a name of at most 63 letters, digits, -, _ and .';

function* checkTaints({ draft, path, title }: CheckedMachine): Iterable<SpecFinding> {
  const seen = new Set<string>();
  for (const [index, taint] of (draft.taints ?? []).entries()) {
    if (typeof taint?.key !== 'string') continue;
    const place = [...path, 'taints', index];
    if (!isQualifiedName(taint.key)) {
      yield invalid([...place, 'key'], `"${taint.key}" is not a valid taint key (${title})`, KEY_FIX);
    }
    if (typeof taint.effect !== 'string') continue;
    const id = `${taint.key}:${taint.effect}`;
    // The API server refuses a node with two taints of one key and effect.
    if (seen.has(id)) yield invalid(place, `taint ${id} of ${title} is written twice`, 'remove one of the two');
    seen.add(id);
  }
}

/** kubeadm's minimum (cmd/kubeadm/app/constants: ControlPlaneMem). */
export const MIN_CONTROL_PLANE_MEMORY_BYTES = 1700 * 2 ** 20;
/** An idle worker needs 0.23 GB. */
export const MIN_MEMORY_BYTES = 256 * 2 ** 20;

export function* checkResources({ machines }: SpecView): Iterable<SpecFinding> {
  for (const { draft, path, role, title } of machines) {
    const text = draft.local?.memory;
    const bytes = typeof text === 'string' ? parseMemory(text) : undefined;
    if (bytes === undefined) continue;
    const place = [...path, 'local', 'memory'];
    if (bytes < MIN_MEMORY_BYTES) {
      yield invalid(
        place,
        `memory ${text} of ${title} is too little for any machine`,
        'write 512MiB or more, or leave it out',
      );
    } else if (role === 'control-plane' && bytes < MIN_CONTROL_PLANE_MEMORY_BYTES) {
      const message = `memory ${text} of ${title} is less than kubeadm's minimum of 1700 MiB for a control plane; etcd may be killed`;
      yield warning(place, message, 'write 2GiB or more, or leave it out');
    }
  }
}
