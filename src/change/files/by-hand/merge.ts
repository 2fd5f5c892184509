// Merges the machines' settings into cluster.yaml: shared ones, per-machine ones and conflicts. Pure.
import { isDeepStrictEqual } from 'node:util';
import { hasCode } from '../../../core/errors.ts';
import { parseSpec } from '../../../spec/load.ts';
import { assignment } from '../../../spec/mistakes/fixes.ts';
import { formatPath, type SpecPath, type SpecProblem } from '../../../spec/problem.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../../../spec/types.ts';
import { minorOf } from '../../../spec/upstream/table.ts';
import { type Edit, valueAt, withValues } from '../../../spec/yaml/edit.ts';
import { ownValue } from '../../../spec/yaml/values.ts';
import type { ManualChange } from './find.ts';
import { type Setting, translateToSettings, type UntranslatedChange } from './translate.ts';

export interface ImportedSetting extends Edit {
  /** The machines on which the setting was changed. */
  readonly machines: readonly string[];
}

/** A change that cluster.yaml cannot keep. */
export interface UnimportedChange extends UntranslatedChange {
  readonly machine: string;
  readonly file: string;
}

export interface SettingsImport {
  readonly settings: readonly ImportedSetting[];
  readonly left: readonly UnimportedChange[];
  /** What `quorate validate` says about the new settings. */
  readonly warnings: readonly SpecProblem[];
  /** cluster.yaml with the settings. */
  readonly text: string;
}

interface Found extends Setting {
  readonly machine: string;
  readonly file: string;
}

/** `names`: the machines that were read. `text`: cluster.yaml. */
export function mergeChanges(
  spec: ClusterSpec,
  names: readonly string[],
  changes: readonly ManualChange[],
  text: string,
): SettingsImport {
  const minor = minorOf(spec.kubernetesVersion);
  const translated = changes.map((change) => ({ change, ...translateToSettings(change, minor) }));
  const found = translated.flatMap(({ change: { machine, path: file }, settings }) =>
    settings.map((setting): Found => ({ ...setting, machine, file })),
  );
  const left = translated.flatMap(({ change: { machine, path: file }, rest }) =>
    rest.map((part): UnimportedChange => ({ ...part, machine, file })),
  );
  const inForce = [...Map.groupBy(found, ({ machine, path }) => `${machine} ${formatPath(path)}`).values()].map(
    winnerOf,
  );
  const winners = inForce.flatMap(({ winner }) => winner);
  const groups = [...Map.groupBy(winners, ({ path }) => formatPath(path)).values()];
  const merged = groups.map((group) => mergeGroup(spec, names, group, text));
  const wanted = merged.flatMap(({ settings }) => settings).filter((one) => !isWritten(text, one));
  // Apply whole maps first, so that they do not overwrite single keys.
  const isPart = ({ path }: Placed) => wanted.some((other) => isBelow(formatPath(path), formatPath(other.path)));
  const checked = refuseWrong([...wanted.filter((one) => !isPart(one)), ...wanted.filter(isPart)], text);
  const known = problemsOf(text).map(({ message }) => message);
  return {
    settings: checked.settings.map(({ path, value, sources }) => {
      return { path, value, machines: sources.map(({ machine }) => machine) };
    }),
    left: [...left, ...[...inForce, ...merged, checked].flatMap((step) => step.left)],
    warnings: problemsOf(checked.text).filter(({ message }) => !known.includes(message)),
    text: checked.text,
  };
}

/** A setting with its place in cluster.yaml. */
interface Placed extends Edit {
  readonly sources: readonly Found[];
}

const isWritten = (text: string, { path, value }: Edit) => isDeepStrictEqual(valueAt(text, path), value);
const isBelow = (path: string, parent: string) => path.startsWith(`${parent}.`) || path.startsWith(`${parent}[`);

function leftOut(
  { machine, file, path, value }: Found,
  reason: string,
  place: SpecPath = ['spec', ...path],
): UnimportedChange {
  return { machine, file, lines: [`+ ${formatPath(place)}: ${assignment([], value)}`], reason };
}

/** Resolves a field set in several files: flags override the configuration, and later flags earlier ones. */
function winnerOf(same: readonly Found[]) {
  const winner = same.findLast(({ isFlag }) => isFlag) ?? same.at(-1);
  const losers = same.filter(({ value }) => !isDeepStrictEqual(value, winner?.value));
  return { winner: winner ?? [], left: losers.map((one) => leftOut(one, `a flag in ${winner?.file} overrides it`)) };
}

/** Merges the values that several machines have for one setting. */
function mergeGroup(spec: ClusterSpec, names: readonly string[], group: readonly Found[], text: string) {
  const [first] = group;
  if (first === undefined) return { settings: [], left: [] };
  const { path, value, isOfMachine } = first;
  const isSame = group.every((other) => isDeepStrictEqual(other.value, value));
  const isOnAll = names.length === spec.machines.length && spec.machines.filter(isNode).length === group.length;
  // A per-machine field would override the cluster-wide field.
  const isShared = isSame && isOnAll && path[0] === 'kubelet' && spec.machines.every((one) => !hasField(one, path));
  if (isOfMachine && !isShared) {
    const settings = group.map((one): Placed => {
      const index = spec.machines.findIndex(({ name }) => name === one.machine);
      return { path: ['spec', 'machines', index, ...path], value: one.value, sources: [one] };
    });
    return { settings, left: [] };
  }
  const place = ['spec', ...path];
  const isNamed = path.at(-1) === 'extraVolumes' || path.at(-1) === 'plugins';
  const entries = isNamed ? group.flatMap((one) => one.value as readonly Named[]) : [];
  const isClashing = entries.some((a) => entries.some((b) => a.name === b.name && !isDeepStrictEqual(a, b)));
  if (isNamed ? !isClashing : isSame) {
    const all = isNamed ? byName(valueAt(text, place), entries) : value;
    return { settings: [{ path: place, value: all, sources: group }], left: [] };
  }
  const machines = group.map(({ machine }) => machine).join(' and ');
  const reason = `the value differs between ${machines}: name the machine to import it from`;
  return { settings: [], left: group.map((one) => leftOut(one, reason)) };
}

const hasField = (machine: MachineSpec, path: SpecPath) => ownValue(machine, path) !== undefined;

interface Named {
  readonly name: string;
}

/** Merges the entries of cluster.yaml and of all machines by name. */
function byName(known: unknown, entries: readonly Named[]): readonly Named[] {
  const all: readonly Named[] = [...(Array.isArray(known) ? known : []), ...entries];
  return [...new Map(all.map((entry) => [entry.name, entry])).values()];
}

/** Returns the errors, or the warnings if there are no errors. */
function problemsOf(text: string): readonly SpecProblem[] {
  try {
    return parseSpec(text).warnings;
  } catch (error) {
    if (!hasCode(error, 'SPEC_INVALID', 'SPEC_UNSUPPORTED')) throw error;
    return (error.data as { problems: readonly SpecProblem[] }).problems.filter(isError);
  }
}

const isError = ({ kind }: SpecProblem) => kind !== 'warning';

interface Checked {
  readonly settings: readonly Placed[];
  readonly left: readonly UnimportedChange[];
  readonly text: string;
}

/** Leaves out what `quorate validate` would refuse. */
function refuseWrong(settings: readonly Placed[], before: string): Checked {
  const text = withValues(before, settings);
  const [problem] = problemsOf(text).filter(isError);
  if (problem === undefined || settings.length === 0) return { settings, left: [], text };
  const isAt = ({ path }: Placed) => {
    const place = formatPath(path);
    return problem.path === place || isBelow(problem.path, place) || isBelow(place, problem.path);
  };
  // A new setting can also invalidate a setting that cluster.yaml already has.
  const isCause = (one: Placed) => {
    const others = settings.filter((other) => other !== one);
    return !problemsOf(withValues(before, others)).some(({ message }) => message === problem.message);
  };
  const near = settings.filter(isAt);
  const refused = (near.length === 1 ? near[0] : [...near, ...settings].find(isCause)) ?? near[0] ?? settings.at(-1);
  const rest = refuseWrong(
    settings.filter((one) => one !== refused),
    before,
  );
  const left = refused?.sources.map((one) => leftOut(one, `${problem.message}; ${problem.fix}`, refused.path)) ?? [];
  return { ...rest, left: [...left, ...rest.left] };
}
