// Whether the data of a deleted claim has survived, and where.
import { awaitTeardown } from '../../change/volumes/kept.ts';
import { hasOtherHome, isLocalPathVolume, type Located, locateVolumes } from '../../change/volumes/locate.ts';
import { missingVolumes } from '../../change/volumes/missing.ts';
import { readTargetNode, replacementOf, SELECTED_NODE } from '../../change/volumes/move/rebind.ts';
import { obstacleOf, olderCopyTexts, placeOf } from '../../change/volumes/newest.ts';
import { clearLeftovers, putInPlace } from '../../change/volumes/put-in-place.ts';
import type { V1PersistentVolume } from '../../cluster/kube/api-types.ts';
import { readNodes } from '../../cluster/observe/read-kube.ts';
import type { ObservedNode } from '../../cluster/observed-kube.ts';
import { type ClaimedVolume, isOnNode, toClaimedVolume } from '../../cluster/volumes/volumes.ts';
import { once } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { findByName } from '../../core/per-object.ts';
import type { Machine } from '../../machines/machine.ts';
import type { StoredObject } from './catalogue.ts';
import { noted, type PlannedObject, type Restore, readPresent, type VolumeLocation, warned } from './planned.ts';
import { withAnnotations, withSpec } from './prepare.ts';

export interface Fate {
  readonly data: NonNullable<PlannedObject['data']>;
  readonly why: string;
  readonly location?: VolumeLocation;
}

export const volumeNameOf = (claim: StoredObject | undefined): string | undefined =>
  (claim?.spec as { volumeName?: string } | undefined)?.volumeName;

const hasOldVolume = ({ present, object }: PlannedObject): boolean => volumeNameOf(present) === volumeNameOf(object);

/** A claim of the backup, and its PersistentVolume. */
interface Binding {
  readonly claim: PlannedObject;
  readonly planned: PlannedObject | undefined;
  readonly volume: ClaimedVolume;
  /** The machine that the PersistentVolume names, for a local volume. */
  readonly host: Machine | undefined;
  /** The cluster has both, as in the backup. */
  readonly isIntact: boolean;
}

export async function withVolumes(
  ctx: Context,
  restore: Restore,
  planned: readonly PlannedObject[],
): Promise<PlannedObject[]> {
  const { fleet, kube } = restore;
  const isVolume = ({ served }: PlannedObject) => served.id === 'persistentvolumes';
  const volumes = new Map(planned.filter(isVolume).map((one) => [one.object.metadata.name, one]));
  const nodes = once(() => readNodes(kube));
  const bindings = new Map<PlannedObject, Binding>();
  for (const one of planned) {
    const name = one.served.id === 'persistentvolumeclaims' ? volumeNameOf(one.object) : undefined;
    if (name === undefined) continue;
    bindings.set(one, await bindingOf(ctx, restore, one, volumes.get(name), await nodes()));
    volumes.delete(name);
  }
  const wanted = [...bindings.values()].flatMap(({ isIntact, volume }) =>
    !isIntact && isLocalPathVolume(volume) ? volume : [],
  );
  const located = wanted.length === 0 ? [] : (await locateVolumes(ctx, fleet, kube, wanted)).volumes;
  const others: PlannedObject[] = [];
  for (const one of planned.filter((each) => !isVolume(each))) {
    const binding = bindings.get(one);
    const own = located.find(({ volume }) => volume === binding?.volume);
    others.push(...(binding === undefined ? [one] : await planClaim(ctx, restore, binding, own)));
  }
  return [...volumes.values(), ...others];
}

async function bindingOf(
  ctx: Context,
  { fleet, kube }: Restore,
  claim: PlannedObject,
  planned: PlannedObject | undefined,
  nodes: readonly ObservedNode[],
): Promise<Binding> {
  const { metadata, spec } = (planned?.present ?? planned?.object ?? {}) as V1PersistentVolume;
  const volume = toClaimedVolume({ metadata, spec: { ...spec, claimRef: claim.object.metadata } }) as ClaimedVolume;
  const machine = fleet.spec.machines.find(({ name }) => isOnNode(volume, name, findByName(nodes, name)));
  const host = machine && volume.path !== undefined ? fleet.machine(machine.name) : undefined;
  if (hasOldVolume(claim) && (planned === undefined || planned.present !== undefined))
    return { claim, planned, volume, host, isIntact: true };
  const keeps = fleet.spec.storage?.keepDeleted !== undefined;
  if (keeps && isLocalPathVolume(volume) && (host || !planned?.present)) await awaitTeardown(ctx, kube, volume.name);
  const current = planned && { ...planned, present: await readPresent(kube, planned) };
  return { claim, planned: current, volume, host, isIntact: false };
}

async function planClaim(
  ctx: Context,
  restore: Restore,
  binding: Binding,
  located: Located | undefined,
): Promise<PlannedObject[]> {
  const { planned, volume, host, isIntact } = binding;
  const location = host && { host, directory: volume.path ?? '' };
  // The volume is listed so that a run after a kill hands it over.
  if (isIntact) return [{ ...binding.claim, location }, ...(planned ? [planned] : [])];
  const [saved, present] = [planned?.object, planned?.present] as (V1PersistentVolume | undefined)[];
  const lost = lostBy(binding.claim.object, saved, present);
  const isReplaced = binding.claim.present !== undefined && !hasOldVolume(binding.claim);
  // Another provisioner may have emptied a directory that is still there.
  const mayHaveData = lost === undefined || (present === undefined && located !== undefined);
  const fate: Fate = mayHaveData
    ? ((located && localFate(restore, located, lost, isReplaced)) ??
      (await retainedFate(ctx, volume, location, Boolean(present))))
    : { data: 'gone', why: lost };
  const [claim, current] = await atHome(restore, binding, fate);
  if (claim.present === undefined || isReplaced) return claimAndVolume(claim, current, fate);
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
  const node = location?.host.name ?? (volume.pins.join(', ') || 'its node');
  const place = `${volume.path} on ${node}`;
  const missing = location && (await missingVolumes(ctx, location.host, [volume], 'check').catch(unlessUnreachable));
  if (missing?.length) return { data: 'gone', why: `${place} is missing` };
  if (missing) return { data: 'survived', why: `${place} is there`, location };
  const effect = volume.isCreatedIfMissing ? '; if it is gone, the kubelet creates an empty one' : '';
  return { data: 'unchecked', why: `${place} could not be checked${effect}` };
}

/**
 * For a volume of local-path-provisioner. `lost`: what has become of its PersistentVolume. Undefined if a retained
 * volume is only on a node that is down, or has left. Throws MACHINE_UNREACHABLE, VOLUME_DISPUTED.
 */
function localFate(
  { fleet }: Restore,
  located: Located,
  lost: string | undefined,
  isReplaced: boolean,
): Fate | undefined {
  const { volume, verdict, copies, pinnedTo } = located;
  if (verdict.kind === 'found') {
    const { machine, directory, state, deletedAt } = verdict.newest;
    const location = { host: fleet.machine(machine), directory, located };
    const why =
      state === 'kept' ? `${machine} has kept its data since ${deletedAt}` : `${placeOf(verdict.newest)} is there`;
    return { data: 'survived', why, location };
  }
  const isDown = verdict.kind === 'unknown' && verdict.unseen.some(({ machine }) => machine === pinnedTo);
  if (lost === undefined && copies.length === 0 && (isDown || pinnedTo === undefined)) return undefined;
  if (verdict.kind === 'gone') {
    const why =
      lost === undefined
        ? `${volume.path} on ${pinnedTo} is missing, and no other node has it`
        : `${lost}, and no node has kept it`;
    return { data: 'gone', why: [why, ...olderCopyTexts(copies)].join('; ') };
  }
  const { why, fix } = obstacleOf(verdict);
  // The claim stays with its new volume anyway.
  if (isReplaced) return { data: 'unchecked', why };
  throw new QuorateError(
    verdict.kind === 'unknown' ? 'MACHINE_UNREACHABLE' : 'VOLUME_DISPUTED',
    `nothing was changed, because claim ${volume.claim} cannot be restored: ${why}`,
    { hint: `${fix}; then run the same command again` },
  );
}

/** The claim and the PersistentVolume as they are after the volume's moves since the backup. */
async function atHome(
  { kube }: Restore,
  { claim, planned }: Binding,
  { location }: Fate,
): Promise<readonly [PlannedObject, PlannedObject | undefined]> {
  const located = location?.located;
  if (planned === undefined || planned.present !== undefined || !located?.home || !hasOtherHome(located))
    return [claim, planned];
  const { machine, path } = located.home;
  const node = await readTargetNode(kube, machine);
  const moved = (volume: StoredObject): StoredObject => {
    const { metadata, spec } = replacementOf(volume as V1PersistentVolume, node, path);
    return withAnnotations({ ...volume, spec }, metadata?.annotations);
  };
  const selecting = (one: StoredObject): StoredObject => {
    const { annotations = {} } = one.metadata;
    return SELECTED_NODE in annotations ? withAnnotations(one, { ...annotations, [SELECTED_NODE]: machine }) : one;
  };
  return [
    { ...claim, object: selecting(claim.object), body: selecting(claim.body) },
    noted({ ...planned, object: moved(planned.object), body: moved(planned.body) }, `it has moved to ${machine}`),
  ];
}

/** Throws VOLUME_DATA_GONE, VOLUME_NOT_MOVED, COMMAND_FAILED, MACHINE_UNREACHABLE. */
export async function moveDataBack(ctx: Context, { fleet }: Restore, { location }: PlannedObject): Promise<void> {
  if (location?.located === undefined) return;
  await putInPlace(ctx, fleet, location.located);
  await clearLeftovers(ctx, fleet, location.located);
}

export function unlessUnreachable(error: unknown): undefined {
  if (!hasCode(error, 'MACHINE_UNREACHABLE')) throw error;
  return undefined;
}
