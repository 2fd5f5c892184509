import { formatPath, invalid, misread, type SpecFinding, type SpecPath, warning } from '../../problem.ts';
import {
  HOST_SETTING_FIELDS,
  isNamespaced,
  type MachineSelector,
  type SelectableMachine,
  selects,
  sysctlValue,
} from '../../settings/host-settings.ts';
import type { Draft } from '../../shape.ts';
import type { CheckedMachine, SpecView } from '../view.ts';
import { modeRisk } from './host-file-modes.ts';
import { portRisk, refusalOfPath, whyHarmful } from './host-limits.ts';

/** As in sysctl.d, a slash stands for a dot in the name of an interface. */
const SYSCTL_KEY = /^[a-z]\w*\.[\w-]+([./][\w-]+)*$/;
const AT_KEY = { at: 'key' } as const;
const SHARED_KERNEL = "local machines share this host's kernel";

export function* checkHostSettings(view: SpecView): Iterable<SpecFinding> {
  yield* checkSelectors(view);
  yield* checkFiles(view);
  yield* checkSysctls(view);
  yield* checkModules(view);
}

function selected({ machines }: SpecView, entry: Draft<MachineSelector>): readonly CheckedMachine[] {
  return machines.filter(({ draft }) => selects((entry ?? {}) as MachineSelector, draft as SelectableMachine));
}

function selectsLocal(view: SpecView, entry: Draft<MachineSelector>): boolean {
  return selected(view, entry).some(({ driver }) => driver === 'local');
}

/** Only warnings: commands remove machines from cluster.yaml, and the file must stay valid. */
function* checkSelectors(view: SpecView): Iterable<SpecFinding> {
  const names = view.machines.map(({ draft }) => draft.name);
  for (const field of HOST_SETTING_FIELDS) {
    for (const [index, entry] of (view.spec[field] ?? []).entries()) {
      const path = ['spec', field, index];
      const unknown = (entry?.machines ?? []).filter((name) => name && !names.includes(name));
      if (unknown.length > 0)
        yield warning([...path, 'machines'], `there is no machine ${unknown.join(', ')}`, 'correct or remove the name');
      else if (names.length > 0 && selected(view, entry).length === 0)
        yield warning(path, `${formatPath(path)} selects no machine`, 'correct its roles, machines or nodeSelector');
    }
  }
}

function* checkFiles({ spec }: SpecView): Iterable<SpecFinding> {
  const entries = spec.hostFiles ?? [];
  for (const [index, entry] of entries.entries()) {
    if (!entry?.path) continue;
    const { path, content, source, contentOmitted } = entry;
    const place = ['spec', 'hostFiles', index, 'path'];
    const refusal = refusalOfPath(path, spec.registries);
    if (refusal !== undefined) yield invalid(place, `${path} cannot be a host file: ${refusal.why}`, refusal.fix);
    const risk = refusal === undefined ? modeRisk({ ...entry, path }) : undefined;
    if (risk !== undefined) yield misread(place, `${path}: ${risk.why}`, risk.fix);
    const given = [content, source, contentOmitted || undefined].filter((one) => one !== undefined);
    if (given.length === 0) yield invalid(place, `${path} has no content`, 'add content or source');
    if (given.length > 1)
      yield invalid(place, `${path} has several contents`, 'keep only one of content, source and contentOmitted');
    const parent = entries.find((other) => path.startsWith(`${other?.path}/`));
    if (parent) yield invalid(place, `${path} lies below the file ${parent.path}`, 'remove one of the two entries');
  }
}

function* checkSysctls(view: SpecView): Iterable<SpecFinding> {
  for (const [index, entry] of (view.spec.hostSysctls ?? []).entries()) {
    for (const [key, value] of Object.entries(entry?.values ?? {})) {
      const place = ['spec', 'hostSysctls', index, 'values', key];
      if (!SYSCTL_KEY.test(key)) {
        const fix = 'write it as sysctl -a prints it, without wildcards';
        yield invalid(place, `${JSON.stringify(key)} is not the key of a sysctl`, fix, AT_KEY);
      } else if (!isNamespaced(key) && selectsLocal(view, entry)) {
        const fix = 'remove it, and set it on this host yourself';
        yield invalid(place, `${key} is not namespaced, and ${SHARED_KERNEL}`, fix, AT_KEY);
      } else if (typeof value === 'number' && !Number.isSafeInteger(value)) {
        yield invalid(place, `${key} is a fraction, or too large for a number`, 'put the value in quotes');
      } else if (value !== null && value !== undefined) yield* checkValue(view, place, key, sysctlValue(value));
    }
  }
}

function* checkValue({ spec }: SpecView, place: SpecPath, key: string, value: string): Iterable<SpecFinding> {
  const why = whyHarmful(key, value, spec.networking?.podSubnet?.includes(':') ?? false);
  if (why !== undefined) yield invalid(place, `${key} = ${value} would break the cluster: ${why}`, 'remove it');
  const keys = (spec.hostSysctls ?? []).flatMap((entry) => Object.keys(entry?.values ?? {}));
  const risk = portRisk(key, value, keys);
  if (risk !== undefined) yield warning(place, `with ${key} = ${value}, ${risk.why}`, risk.fix);
}

function* checkModules(view: SpecView): Iterable<SpecFinding> {
  for (const [index, entry] of (view.spec.hostModules ?? []).entries()) {
    if (!entry?.names?.length || !selectsLocal(view, entry)) continue;
    const fix = `remove the entry, and run on this host: sudo modprobe --all ${entry.names.join(' ')}`;
    yield invalid(['spec', 'hostModules', index, 'names'], `${SHARED_KERNEL}, and cannot load modules`, fix);
  }
}
