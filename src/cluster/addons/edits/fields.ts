// The fields in which two versions of an object differ, and who wrote them. Pure.
import { isMap } from '../../../spec/yaml/values.ts';
import type { V1ObjectMeta } from '../../kube/api-types.ts';

/** The key of a map, or an item of a list with its name or index. */
type Segment = string | { readonly label: string; readonly item: unknown };
export type FieldPath = readonly Segment[];

export interface FieldDifference {
  readonly path: FieldPath;
  readonly wanted: unknown;
  readonly actual: unknown;
}

type NamedItem = { readonly name: string };

export function differences(wanted: unknown, actual: unknown, path: FieldPath = []): readonly FieldDifference[] {
  if (isMap(wanted) && isMap(actual))
    return Object.keys({ ...wanted, ...actual }).flatMap((key) =>
      differences(wanted[key], actual[key], [...path, key]),
    );
  if (hasNames(wanted) && hasNames(actual)) {
    const names = new Set([...wanted, ...actual].map(({ name }) => name));
    return [...names].flatMap((label) => {
      const [ours, item] = [wanted, actual].map((list) => list.find(({ name }) => name === label));
      return differences(ours, item, [...path, { label, item }]);
    });
  }
  if (Array.isArray(wanted) && Array.isArray(actual) && wanted.length === actual.length)
    return actual.flatMap((item, index) => differences(wanted[index], item, [...path, { label: `${index}`, item }]));
  return (wanted ?? undefined) === (actual ?? undefined) ? [] : [{ path, wanted: wanted ?? undefined, actual }];
}

function hasNames(list: unknown): list is readonly NamedItem[] {
  if (!Array.isArray(list) || !list.every((item) => typeof item?.name === 'string')) return false;
  return new Set(list.map(({ name }) => name)).size === list.length;
}

/** `spec.template.spec.containers[coredns].image` */
export function pathText(path: FieldPath): string {
  return path
    .map((segment) => (typeof segment === 'string' ? `.${segment}` : `[${segment.label}]`))
    .join('')
    .slice(1);
}

/** The API server records no manager for a field that was removed. */
export function managersOf({ managedFields = [] }: V1ObjectMeta, path: FieldPath): readonly string[] {
  return managedFields.flatMap(({ manager, fieldsV1 }) => (manager && covers(fieldsV1, path) ? manager : []));
}

/** `fields` is in the format FieldsV1, where an atomic map or list has no children. */
function covers(fields: unknown, [segment, ...rest]: FieldPath): boolean {
  if (!isMap(fields)) return false;
  if (segment === undefined || Object.keys(fields).length === 0) return true;
  if (typeof segment === 'string') return covers(fields[`f:${segment}`], rest);
  return Object.entries(fields).some(([key, children]) => isKeyOf(key, segment.item) && covers(children, rest));
}

function isKeyOf(key: string, item: unknown): boolean {
  if (!/^[kv]:/.test(key)) return false;
  return differences(JSON.parse(key.slice(2)), item).every(({ wanted }) => wanted === undefined);
}
