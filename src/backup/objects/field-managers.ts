// Who owns which field, for server-side apply. Pure.
// The API gives every field to the manager that creates the object. A second request hands them back.
import type { V1ObjectMeta } from '../../cluster/kube/api-types.ts';
import { FIELD_MANAGER } from '../../cluster/kube/objects.ts';
import { RESTORE_MANAGER } from '../../node/addons/addon.ts';
import type { StoredObject } from './catalogue.ts';
import { RESTORED } from './content.ts';

type Entry = NonNullable<V1ObjectMeta['managedFields']>[number];
interface FieldSet {
  readonly [key: string]: FieldSet | undefined;
}

function owns({ fieldsV1 }: Entry, path: readonly string[]): boolean {
  return path.reduce<FieldSet | undefined>((set, key) => set?.[key], fieldsV1 as FieldSet) !== undefined;
}

/** Earlier releases restored as `quorate`. */
function isOfRestore(entry: Entry): boolean {
  const isEarlier = entry.manager === FIELD_MANAGER && owns(entry, ['f:metadata', 'f:annotations', `f:${RESTORED}`]);
  return isEarlier || entry.manager === RESTORE_MANAGER;
}

/** Whether a client wrote this field of the spec, as opposed to an allocator or the scheduler. */
export function isChosen({ metadata }: StoredObject, ...path: readonly string[]): boolean {
  return (metadata.managedFields ?? []).some((entry) => owns(entry, ['f:spec', ...path]));
}

export const isManagedByRestore = ({ metadata }: StoredObject): boolean =>
  (metadata.managedFields ?? []).some(isOfRestore);

export const authorsOf = ({ metadata }: StoredObject): Entry[] =>
  (metadata.managedFields ?? []).filter((entry) => entry.subresource !== 'status' && !isOfRestore(entry));

function union(a: FieldSet = {}, b: FieldSet = {}): FieldSet {
  return Object.fromEntries(Object.keys({ ...a, ...b }).map((key) => [key, union(a[key], b[key])]));
}

/** The managers of the backup, and those that have written since the restore. */
export function restoredManagers(saved: StoredObject, present: StoredObject): Entry[] {
  const entries = new Map<string, Entry>();
  for (const entry of [...authorsOf(saved), ...(present.metadata.managedFields ?? [])]) {
    if (isOfRestore(entry)) continue;
    const { manager, operation, subresource, apiVersion } = entry;
    const key = JSON.stringify([manager, operation, subresource, operation === 'Update' && apiVersion]);
    entries.set(key, { ...entry, fieldsV1: union(entries.get(key)?.fieldsV1 as FieldSet, entry.fieldsV1 as FieldSet) });
  }
  // One empty entry clears the list.
  return entries.size === 0 ? [{}] : [...entries.values()];
}
