// Compares one object with its shipped version. The API server decides, because it knows defaults and merge rules.
import type { KubeObject } from '../../../node/object.ts';
import { DIGEST_ANNOTATION } from '../../kube/addons.ts';
import type { KubernetesObject } from '../../kube/api-types.ts';
import type { KubeClient } from '../../kube/client.ts';
import { FIELD_MANAGER } from '../../kube/objects.ts';
import type { EditedField, ObjectEdit } from './edit.ts';
import { differences, type FieldDifference, managersOf, pathText } from './fields.ts';
import { tryApply, tryReplace } from './write.ts';

export type Comparison = Pick<ObjectEdit, 'changed' | 'added' | 'method'>;

const AUTOMATIC_MANAGERS = [FIELD_MANAGER, 'kube-controller-manager', 'kube-apiserver'];
/** Other strings, such as arguments and data, may hold secrets. */
const PUBLIC_STRINGS = /^metadata\.labels\.|^roleRef\.|^spec\.(selector|addresses)\b|^spec\..*\]\.image$/;

/** True if a person or a tool has written more than the status. */
export function hasEditor(object: KubernetesObject): boolean {
  return editorsOf(object).length > 0;
}

/** Their entries of managedFields, which have the time of their last write. */
export function editorsOf({ metadata }: KubernetesObject): readonly object[] {
  return (metadata?.managedFields ?? []).filter(
    ({ manager = '', subresource }) => !AUTOMATIC_MANAGERS.includes(manager) && subresource !== 'status',
  );
}

/** `wanted` is complete and stamped. Throws the errors of KubeClient. */
export async function compareObject(kube: KubeClient, wanted: KubeObject, live: KubernetesObject): Promise<Comparison> {
  const against = (other: KubernetesObject) => differences(contentOf(other, wanted), contentOf(live, wanted));
  const managers = ({ path }: FieldDifference) => managersOf(live.metadata ?? {}, path);
  const isByEditor = (one: FieldDifference) => managers(one).some((name) => !AUTOMATIC_MANAGERS.includes(name));
  const describe = (one: FieldDifference) => fieldOf(one, managers(one));
  // The API omits empty values. They keep their manager, unless somebody has removed them.
  const isOwn = (one: FieldDifference) =>
    managers(one).length > 0 && managers(one).every((name) => name === FIELD_MANAGER);
  const local = against(wanted).filter((one) => one.wanted !== undefined && !isOwn(one));
  // Managers alone prove nothing: removing a field adds none.
  if (local.length === 0 && !hasEditor(live)) return { changed: [], added: [], method: 'apply' };
  if (isOutdated(wanted, live))
    return { changed: local.filter(isByEditor).map(describe), added: [], method: 'pending' };

  const applied = await tryApply(kube, wanted);
  const replaced = await tryReplace(kube, wanted, live);
  if (applied === undefined) {
    const changed = (replaced === undefined ? local : against(replaced)).map(describe);
    return { changed, added: [], method: replaced === undefined ? 'recreate' : 'replace' };
  }
  const changed = against(applied).filter((one) => !isOwn(one));
  const added = differences(contentOf(replaced ?? applied, wanted), contentOf(applied, wanted)).filter(isByEditor);
  return { changed: changed.map(describe), added: added.map(describe), method: 'apply' };
}

/** The object comes from another release or another cluster.yaml. */
export function isOutdated(wanted: KubeObject, { metadata }: KubernetesObject): boolean {
  const digest = metadata?.annotations?.[DIGEST_ANNOTATION];
  return digest !== undefined && digest !== wanted.metadata.annotations?.[DIGEST_ANNOTATION];
}

/** Without the status, and without metadata that quorate does not set. */
function contentOf(object: KubernetesObject & { readonly status?: unknown }, wanted: KubeObject): object {
  const { apiVersion: _version, kind: _kind, status: _status, metadata, ...content } = object;
  const shipped = (field: 'labels' | 'annotations') =>
    Object.fromEntries(Object.keys(wanted.metadata[field] ?? {}).map((key) => [key, metadata?.[field]?.[key]]));
  return { ...content, metadata: { labels: shipped('labels'), annotations: shipped('annotations') } };
}

function fieldOf(difference: FieldDifference, managers: readonly string[]): EditedField {
  const manager = managers.findLast((name) => name !== FIELD_MANAGER);
  return { path: pathText(difference.path), change: changeOf(difference), ...(manager && { manager }) };
}

function changeOf({ path, wanted, actual }: FieldDifference): string {
  if (actual === undefined || actual === null) return 'was removed';
  if (wanted === undefined) return 'was added';
  const isShown = (value: unknown) =>
    typeof value === 'string' ? PUBLIC_STRINGS.test(pathText(path)) : typeof value !== 'object';
  return isShown(wanted) && isShown(actual) ? `is ${actual} instead of ${wanted}` : 'differs';
}
