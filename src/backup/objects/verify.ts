// Compares restored objects with the backup: for the plan by a dry run, and for the result as the cluster has them.
import { httpStatus } from '../../cluster/kube/client.ts';
import { mapLimit } from '../../core/concurrency.ts';
import { addressesOf } from './addresses.ts';
import type { StoredObject } from './catalogue.ts';
import { changedFields, contentOf } from './content.ts';
import { isManagedByRestore } from './field-managers.ts';
import { isRestored, noted, type PlannedObject, type Restore, readPresent, warned } from './planned.ts';
import { finalizersOf, withoutBookkeeping } from './prepare.ts';
import { failedWebhook, refusalOf, send } from './requests.ts';

/** Paths. `normalize` leaves out what does not count. Pure. */
export function differingFields(
  saved: StoredObject,
  other: StoredObject,
  normalize: (object: StoredObject) => StoredObject = withoutBookkeeping,
): string[] {
  // The backup says which fields somebody chose.
  const { managedFields } = saved.metadata;
  const plain = (one: StoredObject): unknown =>
    JSON.parse(JSON.stringify(contentOf(normalize({ ...one, metadata: { ...one.metadata, managedFields } }))));
  const lacksFinalizer = finalizersOf(saved).some((name) => !other.metadata.finalizers?.includes(name));
  // The annotation that asks for the old address has its own note.
  const isRequest = (path: string) =>
    /(loadBalancerIPs|lbipam\.cilium\.io\/ips)$/.test(path) &&
    saved.metadata.annotations?.[path.replace('metadata.annotations.', '')] === undefined;
  return [
    ...changedFields(plain(saved), plain(other)).filter((path) => !isRequest(path)),
    ...(lacksFinalizer ? ['metadata.finalizers'] : []),
  ];
}

/** A dry run shows what admission and schemas change. The API has none in a namespace that is missing. */
export function withExpectedDifferences(
  { kube }: Restore,
  planned: readonly PlannedObject[],
): Promise<PlannedObject[]> {
  const created = planned.filter(({ action, served }) => action === 'create' && served.id === 'namespaces');
  const missing = new Set<string | undefined>(created.map(({ object }) => object.metadata.name));
  let hasFailedWebhook = false;
  return mapLimit(planned, 4, async (each) => {
    if (each.action !== 'create') return each;
    const ids = lostIds(each, each.body);
    const one = ids.length === 0 ? each : noted(each, `only its operator can restore ${ids.join(', ')}`);
    const as = (expected: StoredObject): PlannedObject => ({ ...one, differs: differingFields(one.object, expected) });
    if (hasFailedWebhook || missing.has(one.object.metadata.namespace)) return as(one.body);
    try {
      return as(await send(kube, one, { method: 'POST', body: one.body, query: { dryRun: 'All' } }));
    } catch (error) {
      const refusal = refusalOf(one, error);
      // Each further request could take half a minute.
      hasFailedWebhook ||= failedWebhook(error) !== undefined;
      // 404: its CRD is restored first.
      return httpStatus(error) === 404 ? as(one.body) : noted(as(one.body), `a dry run was refused: ${refusal}`);
    }
  });
}

/** Also finds what controllers have changed since the write. */
export function withDifferences(restore: Restore, written: readonly PlannedObject[]): Promise<PlannedObject[]> {
  return mapLimit(written, 4, async (one) => {
    // A rollout that goes on scales its older revisions down.
    if (!isRestored(one, restore) || one.revisionOf) return one;
    try {
      const present = await readPresent(restore.kube, one);
      if (present === undefined || present.metadata.deletionTimestamp !== undefined)
        return warned(one, 'it was deleted again after the restore');
      const differs = [
        ...differingFields(one.object, present),
        ...differingLinks(one, present),
        ...lostIds(one, present),
      ];
      return { ...one, differs: differs.filter((path) => one.action !== 'keep' || !one.fields?.includes(path)) };
    } catch (error) {
      return warned(one, `it could not be compared with the backup: ${refusalOf(one, error)}`);
    }
  });
}

/** A status is not restored, but some operators keep an identity only there, as Strimzi does with `clusterId`. */
function lostIds({ served, object }: PlannedObject, other: StoredObject): string[] {
  const status = (other.status ?? {}) as Record<string, unknown>;
  return Object.entries((served.isCustom && object.status) || {}).flatMap(([key, value]) =>
    /(^id|Id|ID)$/.test(key) && typeof value === 'string' && status[key] !== value ? `status.${key}` : [],
  );
}

function differingLinks({ object, served }: PlannedObject, present: StoredObject): string[] {
  const ownersOf = ({ metadata }: StoredObject) => (metadata.ownerReferences ?? []).map((one) => one.kind + one.name);
  const lacks = (of: (one: StoredObject) => readonly string[]) => of(object).some((one) => !of(present).includes(one));
  return [
    ...(lacks(ownersOf) ? ['metadata.ownerReferences'] : []),
    ...(isManagedByRestore(present) ? ['metadata.managedFields'] : []),
    ...(served.id === 'services' && lacks(addressesOf) ? ['status.loadBalancer'] : []),
  ];
}
