// Whether the data of a deleted claim has survived, and where.
import { awaitTeardown, findKept, restoreKept } from '../../change/volumes/kept.ts';
import { missingVolumes } from '../../change/volumes/missing.ts';
import type { V1PersistentVolume } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { readNodes } from '../../cluster/observe/read-kube.ts';
import type { ObservedNode } from '../../cluster/observed-kube.ts';
import { type ClaimedVolume, isOnNode, readVolumes, toClaimedVolume } from '../../cluster/volumes/volumes.ts';
import { once } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { localPath } from '../../node/addons/local-path/local-path.ts';
import type { StoredObject } from './catalogue.ts';
import { noted, type PlannedObject, type Restore, readPresent, type VolumeLocation, warned } from './planned.ts';
import { withSpec } from './prepare.ts';

export interface Fate {
  readonly data: NonNullable<PlannedObject['data']>;
  readonly why: string;
  readonly location?: VolumeLocation;
}

export const volumeNameOf = (claim: StoredObject | undefined): string | undefined =>
  (claim?.spec as { volumeName?: string } | undefined)?.volumeName;

/** Only its teardown keeps directories. Another provisioner may have emptied one that is still there. */
const mayBeKept = (volume: ClaimedVolume | undefined): boolean => volume?.provisioner === localPath.provisioner;

export async function withVolumes(
  ctx: Context,
  restore: Restore,
  planned: readonly PlannedObject[],
): Promise<PlannedObject[]> {
  const isVolume = ({ served }: PlannedObject) => served.id === 'persistentvolumes';
  const volumes = new Map(planned.filter(isVolume).map((one) => [one.object.metadata.name, one]));
  const nodes = once(() => readNodes(restore.kube));
  const others: PlannedObject[] = [];
  for (const one of planned.filter((each) => !isVolume(each))) {
    const name = one.served.id === 'persistentvolumeclaims' ? volumeNameOf(one.object) : undefined;
    if (name === undefined) others.push(one);
    else {
      others.push(...(await planClaim(ctx, restore, one, volumes.get(name), await nodes())));
      volumes.delete(name);
    }
  }
  return [...volumes.values(), ...others];
}

async function planClaim(
  ctx: Context,
  { fleet, kube }: Restore,
  claim: PlannedObject,
  planned: PlannedObject | undefined,
  nodes: readonly ObservedNode[],
): Promise<PlannedObject[]> {
  const { metadata, spec } = (planned?.present ?? planned?.object ?? {}) as V1PersistentVolume;
  const volume = toClaimedVolume({ metadata, spec: { ...spec, claimRef: claim.object.metadata } }) as ClaimedVolume;
  const nodeOf = (wanted: string) => nodes.find(({ name }) => name === wanted);
  const machine = fleet.spec.machines.find(({ name }) => isOnNode(volume, name, nodeOf(name)));
  const location = machine && volume.path !== undefined ? { host: fleet.machine(machine.name), volume } : undefined;
  const isSame = volumeNameOf(claim.present) === volumeNameOf(claim.object);
  // The volume is listed so that a run after a kill hands it over.
  if (isSame && (planned === undefined || planned.present !== undefined))
    return [{ ...claim, location }, ...(planned ? [planned] : [])];
  const keeps = fleet.spec.storage?.keepDeleted !== undefined;
  if (keeps && location && mayBeKept(volume)) await awaitTeardown(ctx, kube, volume.name);
  const current = planned && { ...planned, present: await readPresent(kube, planned) };
  const [saved, present] = [current?.object, current?.present] as (V1PersistentVolume | undefined)[];
  const lost = lostBy(claim.object, saved, present);
  let fate: Fate;
  if (lost === undefined) fate = await retainedFate(ctx, volume, location, present !== undefined);
  else if (present === undefined && location && mayBeKept(volume))
    fate = await deletedFate(ctx, kube, location, lost, keeps);
  else fate = { data: 'gone', why: lost };
  if (!isSame) return claimAndVolume(claim, current, fate);
  // The claim exists, and waits for its old volume.
  const volumes = claimAndVolume({ ...claim, present: undefined }, current, fate).slice(1);
  return [warned({ ...claim, location: fate.location }, `it has no volume; ${fate.why}`), ...volumes];
}

/** Pure. */
export function claimAndVolume(
  claim: PlannedObject,
  volume: PlannedObject | undefined,
  { data, why, location }: Fate,
): PlannedObject[] {
  if (claim.present !== undefined) {
    const way = data === 'gone' ? '' : '; for the old data, delete this claim and run the command again';
    return [warned(claim, `it has another volume than in the backup; ${why}${way}`)];
  }
  const judged = (data === 'survived' ? noted : warned)({ ...claim, data, location }, why);
  // With a source, it would be a clone, or wait for one that is gone.
  const empty = { volumeName: undefined, dataSource: undefined, dataSourceRef: undefined };
  if (data === 'gone') return [{ ...judged, body: withSpec(claim.body, empty) }];
  return volume ? [judged, { ...volume, location, action: volume.present ? 'rebind' : 'create' }] : [judged];
}

/** `saved`: its volume in the backup. `present`: that volume in the cluster. Undefined: look at the storage. Pure. */
export function lostBy(
  claim: StoredObject,
  saved: V1PersistentVolume | undefined,
  present: V1PersistentVolume | undefined,
): string | undefined {
  const { name, namespace } = claim.metadata;
  const volume = `volume ${(claim.spec as { volumeName: string }).volumeName}`;
  if (present === undefined) {
    if (saved === undefined) return `${volume} is not in the backup`;
    return saved.spec?.persistentVolumeReclaimPolicy === 'Retain' ? undefined : `${volume} was deleted with its claim`;
  }
  const { claimRef, persistentVolumeReclaimPolicy: policy } = present.spec ?? {};
  if (claimRef !== undefined && (claimRef.name !== name || claimRef.namespace !== namespace))
    return `${volume} belongs to claim ${claimRef.namespace}/${claimRef.name}`;
  const isDoomed = policy !== 'Retain' && claimRef?.uid !== undefined && present.status?.phase !== 'Failed';
  return present.metadata?.deletionTimestamp !== undefined || isDoomed ? `${volume} is being deleted` : undefined;
}

async function retainedFate(
  ctx: Context,
  volume: ClaimedVolume,
  location: VolumeLocation | undefined,
  exists: boolean,
): Promise<Fate> {
  if (volume.path === undefined)
    return exists
      ? { data: 'survived', why: `volume ${volume.name} was retained` }
      : { data: 'unchecked', why: `volume ${volume.name} is created again; check that its storage still has it` };
  const found = location && (await findData(ctx, location).catch(unlessUnreachable));
  const node = location?.host.name ?? (volume.pins.join(', ') || 'its node');
  const effect = volume.isCreatedIfMissing ? '; if it is gone, the kubelet creates an empty one' : '';
  return found ?? { data: 'unchecked', why: `${volume.path} on ${node} could not be checked${effect}` };
}

async function deletedFate(
  ctx: Context,
  kube: KubeClient,
  location: VolumeLocation,
  lost: string,
  keeps: boolean,
): Promise<Fate> {
  // A node that does not answer is no reason to replace its kept data by an empty volume.
  const found = await findData(ctx, location).catch(keeps ? undefined : unlessUnreachable);
  // A killed restore has moved it back, unless a pathPattern gave its path to a later volume.
  const isTaken = async () => (await readVolumes(kube)).some(({ path }) => path === location.volume.path);
  if (found?.location && (found.location.keptPath !== undefined || !(await isTaken()))) return found;
  const { name } = location.host;
  const kept = found ? `${name} has not kept it` : `${name}, which may have kept it, is unreachable`;
  return { data: 'gone', why: `${lost}, and ${kept}` };
}

async function findData(ctx: Context, { host, volume }: VolumeLocation): Promise<Fate> {
  const { keptPath, deletedAt } = (mayBeKept(volume) && (await findKept(ctx, host, volume))) || {};
  const location = { host, volume, keptPath };
  if (keptPath !== undefined)
    return { data: 'survived', why: `${host.name} has kept its data since ${deletedAt}`, location };
  const place = `${volume.path} on ${host.name}`;
  const isMissing = (await missingVolumes(ctx, host, [volume], 'check')).length > 0;
  return isMissing
    ? { data: 'gone', why: `${place} is missing` }
    : { data: 'survived', why: `${place} is there`, location };
}

/** Throws VOLUME_DATA_GONE, MACHINE_UNREACHABLE. */
export async function moveDataBack(ctx: Context, { location }: PlannedObject): Promise<void> {
  if (location?.keptPath === undefined || (await restoreKept(ctx, location.host, location.volume)) !== 'gone') return;
  throw new QuorateError('VOLUME_DATA_GONE', `${location.host.name} has purged its data since the plan was made`);
}

export function unlessUnreachable(error: unknown): undefined {
  if (!hasCode(error, 'MACHINE_UNREACHABLE')) throw error;
  return undefined;
}
