// Fixes for an invalid value: the same value in a spelling that the field accepts, or else the field's rule.
import { writeYaml } from '../../core/formats/yaml.ts';
import { schemaAt } from '../json-schema.ts';
import type { SpecPath } from '../problem.ts';
import { isMap } from '../yaml/values.ts';
import { sameValue } from './same-value.ts';

/** `written` is a value without quotes as in the file: YAML reads 1.30 as 1.3. */
export function typeFix(path: SpecPath, value: unknown, written?: string): string {
  const schema = schemaAt(path);
  if (value === null)
    return schema?.type === 'string' && sameValue(path, '') === ''
      ? `write: ${assignment(path, '')}`
      : exampleFix(path);
  if (schema?.type === 'string' && typeof value !== 'object') {
    const text = written ?? String(value);
    const isSame = sameValue(path, text) === text;
    return isSame ? `put it in quotes: ${assignment(path, text)}` : formatFix(path, text);
  }
  // The map is not repeated, because it can hold a password.
  if (schema?.type === 'array' && isMap(value) && schema.items?.type === 'object')
    return 'make it the first item of a list: put "- " before its first field, and indent the others to match';
  const pairs = schema?.type === 'object' ? parseKeyValuePairs(value) : undefined;
  const meant = sameValue(path, value, written);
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
  const same = sameValue(path, value);
  return same === undefined || same === value ? formFix(path, value) : `write: ${assignment(path, same)}`;
}

/** The rule of a field. An example shows only the form, so it is no line that could be pasted. */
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
  const isItem = typeof path.at(-1) === 'number';
  const example = examples[0] ?? (isItem ? [schemaAt(path.slice(0, -1))?.examples?.[0]].flat()[0] : undefined);
  if (example === undefined || value === '') return exampleFix(path);
  return `write your value in a form such as ${assignment([], example)}`;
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
