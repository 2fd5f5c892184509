// The parsed values and manifests of an entry.
import { relative } from 'node:path';
import { type AddonRecord, describeObject, packObjects } from '../cluster/addons/charts/record.ts';
import { type EntryFile, readEntryFiles } from '../cluster/named-files/files.ts';
import { messageOf, QuorateError } from '../core/errors.ts';
import { decodeText } from '../core/files/user-file.ts';
import { writeYaml } from '../core/formats/yaml.ts';
import { fromBase64 } from '../core/text.ts';
import type { KubeObject } from '../node/object.ts';
import { type AddonEntry, namespaceOf } from '../spec/settings/charts.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { isMap } from '../spec/yaml/values.ts';
import { keyOf, parseDocuments, parseObjects, refOf } from './objects.ts';

export type Mask = (text: string) => string;

export interface EntryContent {
  readonly digest: string;
  /** YAML for Helm, in order of precedence. */
  readonly valueTexts: readonly string[];
  /** Merged as Helm merges them. */
  readonly values: Readonly<Record<string, unknown>>;
  readonly objects: readonly KubeObject[];
  /** For messages of Helm, the API and pods, which quote values. Any value may be a password. */
  readonly mask: Mask;
}

/** The limit of a Secret, which keeps the applied objects. */
const MAX_PACKED_BYTES = 2 ** 20;

/** Throws ADDON_INVALID. */
export async function readContent(spec: ClusterSpec, entry: AddonEntry): Promise<EntryContent> {
  try {
    const files = await readEntryFiles(spec, entry);
    const layers = [...files.values.flatMap((file) => parsed(file, parseValues)), entry.values ?? {}];
    const objects = files.manifests.flatMap((file) => parsed(file, parseObjects));
    if (entry.manifests !== undefined) checkObjects(objects, namespaceOf(entry));
    return {
      digest: files.digest,
      valueTexts: [...files.values.map(({ content }) => decodeText(content)), writeYaml(entry.values ?? {})],
      values: layers.reduce(merge, {}),
      objects,
      mask: maskOf(textsIn(layers), objects),
    };
  } catch (error) {
    throw invalidEntry(entry, messageOf(error));
  }
}

/** Parses one path of an entry. Throws an Error that names the file. */
export async function checkEntryFile(field: 'chart' | 'manifests' | 'valuesFiles', path: string): Promise<void> {
  const files = await readEntryFiles({}, { name: '', [field]: field === 'chart' ? path : [path] });
  for (const file of files.manifests) parsed(file, parseObjects);
  for (const file of files.values) parsed(file, parseValues);
  for (const file of files.chart) {
    const name = relative(path, file.path);
    if (name === 'Chart.yaml' || name === 'values.yaml') parsed(file, parseDocuments);
    if (name === '' && !file.content.subarray(0, GZIP.length).equals(GZIP))
      throw new Error(`${path} is not a .tgz file`);
  }
}

const GZIP = Buffer.from([0x1f, 0x8b]);

/** Checks all manifests of an entry together. Throws an Error. */
export async function checkEntryObjects(manifests: readonly string[], namespace?: string): Promise<void> {
  const entry = { name: '', namespace, manifests };
  const objects = (await readEntryFiles({}, entry)).manifests.flatMap((file) => parsed(file, parseObjects));
  checkObjects(objects, namespaceOf(entry));
}

export function invalidEntry(entry: AddonEntry, problem: string): QuorateError {
  const read = `helm -n ${namespaceOf(entry)} get values ${entry.name}`;
  const hint = entry.valuesOmitted
    ? `replace valuesOmitted with values; an installed release has them: ${read}`
    : undefined;
  return new QuorateError('ADDON_INVALID', `add-on ${entry.name}: ${problem}`, { hint, data: { addon: entry.name } });
}

export function addonFailure({ name }: Pick<AddonRecord, 'name'>, text: string, hint?: string): QuorateError {
  return new QuorateError('ADDON_FAILED', `add-on ${name} ${text}`, { hint, data: { addon: name } });
}

function parsed<T>({ path, content }: EntryFile, parse: (text: string) => readonly T[]): readonly T[] {
  try {
    return parse(decodeText(content, path));
  } catch (error) {
    throw new Error(`${path}: ${messageOf(error)}`);
  }
}

function parseValues(text: string): readonly Readonly<Record<string, unknown>>[] {
  return parseDocuments(text).map((document) => {
    if (!isMap(document)) throw new Error('values must be a map');
    // Helm would install the encrypted text as the value.
    if (isMap(document.sops) && 'mac' in document.sops) throw new Error('it is encrypted with SOPS; decrypt it first');
    return document;
  });
}

function checkObjects(objects: readonly KubeObject[], namespace: string): void {
  // An emptied file must not delete everything.
  if (objects.length === 0) throw new Error('its manifests have no objects');
  const keys = objects.map((object) => keyOf(refOf(object, namespace)));
  const twice = objects.find((_object, index) => keys.indexOf(keys[index] ?? '') < index);
  if (twice !== undefined) throw new Error(`its manifests have ${describeObject(refOf(twice))} twice`);
  if (packObjects(objects).length > MAX_PACKED_BYTES)
    throw new Error('its manifests have more than 1 MiB when compressed; split them into several entries');
}

function merge(base: Readonly<Record<string, unknown>>, layer: Readonly<Record<string, unknown>>) {
  const changed = Object.entries(layer).map(([key, value]): [string, unknown] => {
    const old = base[key];
    return [key, isMap(old) && isMap(value) ? merge(old, value) : value];
  });
  return { ...base, ...Object.fromEntries(changed) };
}

/** Strings and numbers, as messages quote them. Helm's numbers are floats, which Go prints with an exponent. */
function textsIn(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value];
  if (typeof value === 'number') return [String(value), value.toExponential().replace(/e([+-])(\d)$/, 'e$10$2')];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(textsIn) : [];
}

/** The values of a Secret, also decoded; none for other objects. */
function secretValuesOf({ kind, data, stringData }: KubeObject): readonly string[] {
  return kind === 'Secret' ? [...textsIn(data).map(fromBase64), ...textsIn([data, stringData])] : [];
}

/** Shorter values would mask ordinary words. */
const SHORTEST_MASKED = 6;

/** Not a Redactor: values can have tens of thousands of lines. The values of Secrets count even if they are short. */
export function maskOf(values: readonly string[], objects: readonly KubeObject[]): Mask {
  const secrets = objects.flatMap(secretValuesOf);
  const forms = [...values, ...secrets]
    .filter(({ length }) => length >= SHORTEST_MASKED)
    .flatMap((value) => [
      ...value.split('\n').map((line) => line.trim()),
      Buffer.from(value).toString('base64'),
      JSON.stringify(value).slice(1, -1),
    ]);
  const longestFirst = forms.filter(({ length }) => length >= SHORTEST_MASKED).sort((a, b) => b.length - a.length);
  const short = new Set(secrets.filter(({ length }) => length < SHORTEST_MASKED));
  // The API quotes a value of the wrong type as `Value:4711`.
  const maskShort = (text: string) =>
    text.replace(/(?<=[Vv]alue: ?"?|got )[^\s"{},]+/g, (word) => (short.has(word) ? '[redacted]' : word));
  return (text) => maskShort(longestFirst.reduce((rest, form) => rest.replaceAll(form, '[redacted]'), text));
}
