// What the fields of changed-defaults.ts mean where they are omitted: in cluster.yaml, and in a stored copy of it.
import { isDeepStrictEqual } from 'node:util';
import { CHANGED_DEFAULTS, type ChangedDefault } from './changed-defaults.ts';
import { viewOf } from './checks/view.ts';
import type { SpecPath } from './problem.ts';
import type { ClusterDraft } from './shape.ts';
import type { ClusterSpec } from './types.ts';
import { deepMerge, type Fields, isMap, nestAtPath, ownValue } from './yaml/values.ts';

/** By the `field` of a row. */
export type FieldValues = Readonly<Record<string, unknown>>;

/** Of a specification from a file that omits such fields. */
export interface OmittedFields {
  readonly defaults: FieldValues;
  /** What the cluster has, once that is known. */
  readonly stored?: FieldValues;
  /** The same file, with these values instead of defaults. Throws SPEC_INVALID. */
  resolve(values: FieldValues): ClusterSpec;
}

/** A default that a running cluster is about to get. */
export interface DefaultChange {
  /** Below spec: `kubelet.podPidsLimit`. */
  readonly field: string;
  readonly from: unknown;
  readonly to: unknown;
  readonly effect: string;
}

export const pathOfField = (field: string): SpecPath => ['spec', ...field.split('.')];

export const isAdoptedFile = (file: unknown): boolean => ownValue(file, ['spec', 'adopted']) !== undefined;

export function withFields<File>(file: File, values: FieldValues): File {
  const nested = Object.entries(values).map(([field, value]) => nestAtPath(pathOfField(field), value));
  return isMap(file) ? (deepMerge(file, ...nested) as File) : file;
}

/** False below a section that is written, but invalid. */
function isOmitted(value: unknown, [key = '', ...rest]: SpecPath): boolean {
  const inner = ownValue(value, [key]);
  return isMap(value) && (inner === undefined || (rest.length > 0 && isOmitted(inner, rest)));
}

function omittedRows(file: unknown): readonly ChangedDefault[] {
  if (isAdoptedFile(file) || !isMap(ownValue(file, ['spec']))) return [];
  return CHANGED_DEFAULTS.filter(({ field }) => isOmitted(file, pathOfField(field)));
}

/** The defaults of the fields that cluster.yaml omits. An adopted cluster has none. */
export function defaultsOf(draft: ClusterDraft): FieldValues {
  const defaults: Record<string, unknown> = {};
  for (const { field, value, former } of omittedRows(draft))
    defaults[field] = value(viewOf(withFields(draft, defaults))) ?? former;
  return defaults;
}

/** The values of the fields that a stored copy omits. It was written before their defaults changed. */
export function formerValuesOf(stored: unknown): FieldValues {
  return Object.fromEntries(omittedRows(stored).map(({ field, former }) => [field, former]));
}

/** The value of every row in a stored copy. */
export function storedValuesOf(stored: unknown): FieldValues {
  return Object.fromEntries(
    CHANGED_DEFAULTS.map(({ field, former }) => [field, ownValue(stored, pathOfField(field)) ?? former]),
  );
}

/** A line that keeps a former value must change nothing on a machine, so it resolves as its omission used to. */
export function withoutFormerValues<File extends Fields>(file: File): File {
  const written = CHANGED_DEFAULTS.filter(
    ({ field, former }) => !isAdoptedFile(file) && isDeepStrictEqual(ownValue(file, pathOfField(field)), former),
  );
  return written.reduce((rest, { field }) => without(rest, pathOfField(field)) as File, file);
}

/** Also removes the sections that become empty. */
function without(fields: Fields, [key = '', ...path]: SpecPath): Fields {
  const { [key]: inner, ...others } = fields;
  const left = path.length > 0 && isMap(inner) ? without(inner, path) : {};
  return Object.keys(left).length === 0 ? others : { ...fields, [key]: left };
}

/** The new defaults that the cluster does not have yet. */
export function pendingDefaults({ omitted }: ClusterSpec): readonly DefaultChange[] {
  return CHANGED_DEFAULTS.flatMap(({ field, former, effect }) => {
    const [from, to = former] = [omitted?.stored?.[field], omitted?.defaults[field]];
    const isPending = effect !== undefined && isDeepStrictEqual(from, former) && !isDeepStrictEqual(to, former);
    return isPending ? [{ field, from, to, effect }] : [];
  });
}

/** The specification of a cluster that has `stored`: it gets no new default. */
export function withStoredValues(spec: ClusterSpec, stored: FieldValues): ClusterSpec {
  if (spec.omitted === undefined || isDeepStrictEqual(spec.omitted.stored, stored)) return spec;
  const known = { ...spec, omitted: { ...spec.omitted, stored } };
  const former = pendingDefaults(known).map(({ field, from }) => [field, from]);
  return { ...resolved(known, Object.fromEntries(former)), omitted: known.omitted };
}

/** The specification that `up` leads to. */
export function withNewDefaults(spec: ClusterSpec): ClusterSpec {
  const changedDefaults = pendingDefaults(spec);
  return changedDefaults.length === 0 ? spec : { ...resolved(spec, {}), changedDefaults };
}

/** The specification for a restore. `archived`: the cluster.yaml of the backup, parsed. */
export function asArchived(spec: ClusterSpec, archived: unknown): ClusterSpec {
  if (spec.omitted === undefined) return spec;
  const { stored } = spec.omitted;
  const saved = storedValuesOf(archived);
  const values = CHANGED_DEFAULTS.map(({ field, isOfMachines }) => [
    field,
    (isOfMachines ? stored?.[field] : undefined) ?? saved[field],
  ]);
  const { omitted: _settled, ...restored } = withStoredValues(spec, Object.fromEntries(values));
  return restored;
}

function resolved(spec: ClusterSpec, values: FieldValues): ClusterSpec {
  const { omitted, kubernetesVersion, stage } = spec;
  if (omitted === undefined) return spec;
  const lasting = CHANGED_DEFAULTS.filter(
    ({ field, effect }) => effect === undefined && field in omitted.defaults && omitted.stored?.[field] !== undefined,
  );
  const kept = Object.fromEntries(lasting.map(({ field }) => [field, omitted.stored?.[field]]));
  // An upgrade sets its version and stage before it writes cluster.yaml.
  return { ...omitted.resolve({ ...kept, ...values }), kubernetesVersion, ...(stage && { stage }) };
}
