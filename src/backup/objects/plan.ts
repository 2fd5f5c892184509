// Compares objects of a backup with the cluster, and decides what happens to each.
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { shellQuote } from '../../core/text.ts';
import { withoutRevoked } from './access.ts';
import { withAddresses } from './addresses.ts';
import { type StoredObject, titleOf } from './catalogue.ts';
import { withVolumes } from './claims.ts';
import { withDatabases } from './cloudnative-pg.ts';
import { isRestored, type PlannedObject, type Restore, readPresent } from './planned.ts';
import { prepared, rankOf } from './prepare.ts';
import { withRevisions } from './revisions.ts';
import type { Selected } from './select.ts';
import { suspended, withoutRerun, withStaleUids, withToken } from './side-effects.ts';
import { preProvisioned, withSnapshots } from './snapshots.ts';
import { differingFields, withExpectedDifferences } from './verify.ts';

/** Replacing these would detach data, start work, or drop fields of objects that nobody asked for. */
const NEVER_OVERWRITTEN = /^(PersistentVolume(Claim)?|VolumeSnapshot(Content)?|Job|CustomResourceDefinition)$/;

/** In the order of creation. Throws STILL_TERMINATING. */
export async function planObjects(
  ctx: Context,
  restore: Restore,
  selected: readonly Selected[],
): Promise<PlannedObject[]> {
  const { kube, overwrite } = restore;
  let planned = await mapLimit([...selected, ...selected.flatMap(preProvisioned)], 4, async (one) => {
    const compared = compare(one, await readPresent(kube, one), overwrite);
    return isStillSuspended(compared, restore) ? suspended(compared) : withToken(kube, compared);
  });
  planned = withRevisions(await withoutRevoked(ctx, restore, planned));
  refuseTerminating(planned);
  planned = await withVolumes(ctx, restore, withSnapshots(planned));
  planned = await withDatabases(ctx, planned, restore.confirmed);
  planned = await withAddresses(kube, planned);
  planned = await withExpectedDifferences(restore, withStaleUids(planned));
  return planned.sort((a, b) => rankOf(a.object) - rankOf(b.object));
}

/** The run that suspended it may have been killed before it said so. */
function isStillSuspended(one: PlannedObject, restore: Restore): boolean {
  const [was, is] = [one.object, one.present].map((job) => (job?.spec as { suspend?: boolean } | undefined)?.suspend);
  return one.served.id === 'jobs.batch' && is === true && !was && isRestored(one, restore);
}

/** Pure. */
export function compare(selected: Selected, present: StoredObject | undefined, overwrite: boolean): PlannedObject {
  const { object, served, isNeeded } = selected;
  const body = { ...prepared(object), ...(served.isCustom && !served.hasStatus && { status: object.status }) };
  if (present === undefined) return withoutRerun({ ...selected, body, action: 'create' });
  const fields = NEVER_OVERWRITTEN.test(object.kind) || isNeeded ? [] : differingFields(object, present, prepared);
  // Kubernetes creates this account, empty, with the namespace.
  const isBare =
    object.kind === 'ServiceAccount' && object.metadata.name === 'default' && !present.metadata.managedFields?.length;
  const action = fields.length > 0 && (overwrite || isBare) ? 'overwrite' : 'keep';
  return { ...selected, body, present, fields, action };
}

/** What was terminating in the backup too is not restored, and the fate of stored data is judged with its user. */
function isInTheWay({ kind, metadata }: StoredObject): boolean {
  if (/^(Namespace|PersistentVolumeClaim)$/.test(kind)) return true;
  return metadata.deletionTimestamp === undefined && !/^(PersistentVolume|VolumeSnapshotContent)$/.test(kind);
}

function refuseTerminating(planned: readonly PlannedObject[]): void {
  const { object, served } =
    planned.find(({ present, object }) => present?.metadata.deletionTimestamp && isInTheWay(object)) ?? {};
  if (object === undefined || served === undefined) return;
  const { name, namespace } = object.metadata;
  const target = `${namespace ? `-n ${namespace} ` : ''}${shellQuote(`${served.id}/${name}`)}`;
  throw new QuorateError('STILL_TERMINATING', `${titleOf(object)} is still being deleted`, {
    hint: `run the same command after: quorate kubectl wait --for=delete ${target}`,
  });
}
