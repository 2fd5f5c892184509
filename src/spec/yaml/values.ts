// Values of a YAML file whose types are not checked yet.
import type { SpecPath } from '../problem.ts';

export type Fields = Readonly<Record<string, unknown>>;

export function isMap(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function isScalar(value: unknown): value is string | number | boolean {
  return ['string', 'number', 'boolean'].includes(typeof value);
}

/** Only own keys: a label can be called "constructor". */
export function ownValue(value: unknown, path: SpecPath): unknown {
  return path.reduce<unknown>(
    (parent, key) =>
      typeof parent === 'object' && parent !== null && Object.hasOwn(parent, key) ? (parent as Fields)[key] : undefined,
    value,
  );
}

/** `{ a: { b: value } }` for the path a.b. */
export function nestAtPath([key = '', ...rest]: SpecPath, value: unknown): Fields {
  return { [key]: rest.length === 0 ? value : nestAtPath(rest, value) };
}

/** Maps are merged at every depth, other values replaced. null sets nothing, as in Kubernetes' own files. */
export function deepMerge(own: Fields, ...others: readonly (Fields | undefined)[]): Fields {
  const result: Record<string, unknown> = { ...own };
  for (const other of others) {
    for (const [key, value] of Object.entries(other ?? {})) {
      const before = result[key];
      if (value !== null) result[key] = isMap(before) && isMap(value) ? deepMerge(before, value) : value;
    }
  }
  return result;
}
