// Suggests a replacement for an invalid value, close to what the author meant.
import { writeYaml } from '../../core/formats/yaml.ts';
import { type JsonSchema, schemaAt } from '../json-schema.ts';
import { DUAL_STACK_PATTERN, IPV4_PATTERN, splitFamilies } from '../network/cidr.ts';
import type { SpecPath } from '../problem.ts';
import {
  KUBERNETES_VERSION,
  LABEL_NAME,
  MEMORY,
  MEMORY_LIMIT,
  MIRROR_URL,
  NO_PROXY,
  PROXY_URL,
  REGISTRY_PREFIX,
  toLabelName,
  toMemory,
  toMemoryLimit,
  toMirrorUrl,
  toNoProxy,
  toProxyUrl,
  toRegistryPrefix,
} from '../syntax.ts';
import { testedRelease } from '../versions/releases.ts';
import { isMap } from '../yaml/values.ts';
import { decimalMode, meantValue } from './meant.ts';

/** `written` is a value without quotes as in the file: YAML reads 1.30 as 1.3. */
export function typeFix(path: SpecPath, value: unknown, written?: string): string {
  const schema = schemaAt(path);
  if (value === null)
    return schema?.type === 'string' && accepts(schema, '') ? `write: ${assignment(path, '')}` : exampleFix(path);
  if (schema?.type === 'string' && typeof value !== 'object') {
    const text = written ?? String(value);
    const isSame = accepts(schema, text) && meantValue(path, text) === text;
    return isSame ? `put it in quotes: ${assignment(path, text)}` : formatFix(path, text);
  }
  // The map is not repeated, because it can hold a password.
  if (schema?.type === 'array' && isMap(value) && schema.items?.type === 'object')
    return 'make it the first item of a list: put "- " before its first field, and indent the others to match';
  const pairs = schema?.type === 'object' ? parseKeyValuePairs(value) : undefined;
  const meant = (typeof value === 'string' ? listOf(schema, value) : undefined) ?? meantValue(path, value, written);
  if (meant !== undefined) return `write: ${assignment(path, meant)}`;
  return pairs === undefined ? formFix(path, value) : mapFix(path, pairs);
}

type Pairs = readonly (readonly [name: string, value: unknown])[];

/** Other tools write maps as `- name: x, value: y`, `- x=y` or `--x=y --z`. Undefined if a part would be lost. */
export function parseKeyValuePairs(value: unknown): Pairs | undefined {
  if (isMap(value)) return Object.entries(value);
  const items: readonly unknown[] =
    typeof value === 'string' ? value.trim().split(/\s+(?=-|[^\s=]+=)/) : [value].flat();
  const pairs = items.map((item): Pairs | undefined => {
    if (isMap(item)) {
      const { name, value: own, ...more } = item;
      if (name === undefined) return Object.entries(item);
      return typeof name === 'string' && own !== undefined && Object.keys(more).length === 0
        ? [[name, own]]
        : undefined;
    }
    const [, dashes, name, text] = /^(-*)([^=\s]+)(?:[= ](.*))?$/.exec(typeof item === 'string' ? item : '') ?? [];
    const isPair = name !== undefined && (dashes !== '' || String(item).startsWith(`${name}=`));
    return isPair ? [[name, text ?? true]] : undefined;
  });
  return pairs.length === 0 || pairs.includes(undefined) ? undefined : pairs.flatMap((some) => some ?? []);
}

/** All values of each name. */
export function valuesByName(pairs: Pairs): ReadonlyMap<string, readonly unknown[]> {
  const values = new Map<string, readonly unknown[]>();
  for (const [name, value] of pairs) values.set(name, [...(values.get(name) ?? []), value]);
  return values;
}

/** A flag can be repeated. Other keys keep their last value. */
function mapFix(path: SpecPath, pairs: Pairs): string {
  const all = [...valuesByName(pairs)];
  const repeats = path.at(-1) === 'extraArgs';
  const map = all.map(([name, values]) => [name, repeats && values.length > 1 ? values.flat() : values.at(-1)]);
  const lost = repeats
    ? []
    : all.flatMap(([name, values]) => values.slice(0, -1).map((one) => assignment([name], one)));
  return withDroppedFields(`write: ${assignment(path, Object.fromEntries(map))}`, lost);
}

/** A fix that rewrites the user's text must name the parts that it drops. */
export function withDroppedFields(fix: string, lost: readonly string[]): string {
  return lost.length === 0 ? fix : `${fix}; this leaves out ${lost.join(', ')}`;
}

/** The fix `remove it`, naming the nested fields that would be removed too. */
export function removalFix(value: unknown): string {
  const fields = isMap(value) ? Object.keys(value) : [];
  return fields.length === 0 ? 'remove it' : `remove it with its fields (${fields.join(', ')})`;
}

export function formatFix(path: SpecPath, value: unknown): string {
  const schema = schemaAt(path);
  const text = typeof value === 'string' ? corrected(schema, value) : undefined;
  if (!text) return guessedFix(path, value);
  const picksOne = [IPV4_PATTERN.source, DUAL_STACK_PATTERN.source].includes(schema?.pattern ?? '');
  const parts = picksOne ? String(value).split(/[\s,]+/) : [];
  const others = parts.filter(
    (part) => part !== '' && !part.split(/[/:]/).includes(text) && !text.split(',').includes(part),
  );
  return withDroppedFields(`write: ${assignment(path, text)}`, others);
}

/** Undefined if the intended value cannot be guessed. */
function corrected(schema: JsonSchema | undefined, text: string): string | undefined {
  const meant = CORRECTIONS.get(schema?.pattern ?? '')?.(text);
  return schema !== undefined && meant !== undefined && accepts(schema, meant) ? meant : undefined;
}

/** Keyed by the pattern of a field. */
const CORRECTIONS: ReadonlyMap<string, (text: string) => string | undefined> = new Map([
  [LABEL_NAME.source, toLabelName],
  [MEMORY.source, toMemory],
  [MEMORY_LIMIT.source, toMemoryLimit],
  [KUBERNETES_VERSION.source, testedRelease],
  // 10.87.0.10/24, 10.87.0.10:6443
  [IPV4_PATTERN.source, (text) => text.split(/[\s,/:]+/).find((part) => IPV4_PATTERN.test(part))],
  [
    DUAL_STACK_PATTERN.source,
    (text) =>
      Object.values(splitFamilies(text.replace(/\s+/g, ',')))
        .filter(Boolean)
        .join(),
  ],
  [REGISTRY_PREFIX.source, toRegistryPrefix],
  [MIRROR_URL.source, toMirrorUrl],
  [PROXY_URL.source, toProxyUrl],
  [NO_PROXY.source, toNoProxy],
]);

function guessedFix(path: SpecPath, value: unknown): string {
  const meant = meantValue(path, value);
  if (meant !== undefined && meant !== value) {
    const why = path.at(-1) === 'mode' && decimalMode(String(value)) ? `; this is the decimal ${value} in octal` : '';
    return `write: ${assignment(path, meant)}${why}`;
  }
  // Nobody means 8192 GiB, or 8 MiB.
  const units = ['s', 'd', ...(Number(value) < 512 ? ['GiB', 'Gi'] : ['MiB', 'Mi'])];
  const schema = schemaAt(path) ?? {};
  const isBare = /^[0-9]+$/.test(String(value)) && /^[0-9]+[a-zA-Z]+$/.test(String(schema.examples?.[0]));
  const unit = isBare ? units.find((one) => accepts(schema, `${value}${one}`)) : undefined;
  return unit === undefined
    ? formFix(path, value)
    : `add its unit, for example: ${assignment(path, `${value}${unit}`)}`;
}

/** If the intended value cannot be guessed. The example shows the form, and must not pass for the author's value. */
export function formFix(path: SpecPath, value: unknown): string {
  const schema = schemaAt(path) ?? {};
  const { type, minimum, exclusiveMinimum, maximum = Number.MAX_SAFE_INTEGER, examples = [] } = schema;
  if (schema.enum !== undefined) return `write one of: ${schema.enum.join(', ')}`;
  if (type === 'boolean') return 'write true or false';
  if (type === 'integer' || type === 'number') {
    const from = minimum === undefined ? `above ${exclusiveMinimum ?? 0}` : `from ${minimum}`;
    const to = maximum === Number.MAX_SAFE_INTEGER ? '' : ` ${minimum === undefined ? 'and up to' : 'to'} ${maximum}`;
    return `write a ${type === 'integer' ? 'whole ' : ''}number ${from}${to}`;
  }
  if (examples.length === 0 || value === '') return exampleFix(path);
  return `write your value in this form: ${assignment(path, examples[0])}`;
}

/** For a value that is missing or empty. */
export function exampleFix(path: SpecPath): string {
  const example = schemaAt(path)?.examples?.[0];
  return example === undefined
    ? 'see docs/reference/cluster-yaml.md'
    : `write, for example: ${assignment(path, example)}`;
}

/** `key: value` */
export function assignment(path: SpecPath, value: unknown): string {
  const text = writeYaml(value, { flow: true }).trim();
  const key = path.at(-1);
  return typeof key === 'string' ? `${writeYaml(key).trim()}: ${text}` : text;
}

function accepts({ pattern, minLength = 0 }: JsonSchema, text: string): boolean {
  return text.length >= minLength && (pattern === undefined ? text !== '' : new RegExp(pattern).test(text));
}

/** Reads `a,b` as a list. */
function listOf(schema: JsonSchema | undefined, text: string): readonly string[] | undefined {
  const { type, items } = schema ?? {};
  if (type !== 'array' || items?.type !== 'string' || items.enum !== undefined) return undefined;
  const parts = text.split(/[\s,]+/).filter((part) => part !== '');
  const meant = parts.flatMap((part) => (accepts(items, part) ? part : (corrected(items, part) ?? [])));
  return meant.length === parts.length && parts.length > 0 ? meant : undefined;
}
