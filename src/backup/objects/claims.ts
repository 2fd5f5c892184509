// Whether the data of a deleted claim has survived.
import { missingVolumes } from '../../change/volumes/missing.ts';
import type { V1PersistentVolume } from '../../cluster/kube/api-types.ts';
import { type KubeClient, unlessMissing } from '../../cluster/kube/client.ts';
import { isOnNode, toClaimedVolume } from '../../cluster/kube/volumes.ts';
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { StoredObject } from './catalogue.ts';

export interface Fate {
  /** unchecked: the volume is bound again, and a pod fails to mount it if its storage has deleted it. */
  readonly data: 'survived' | 'unchecked' | 'gone';
  readonly why: string;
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

export async function fateOf(
  ctx: Context,
  fleet: Fleet,
  kube: KubeClient,
  claim: StoredObject,
  saved: V1PersistentVolume | undefined,
): Promise<Fate> {
  const name = (claim.spec as { volumeName: string }).volumeName;
  const present = await unlessMissing(kube.get('PersistentVolume', { name }));
  const why = lostBy(claim, saved, present);
  if (why !== undefined) return { data: 'gone', why };
  const spec = { ...(present ?? saved)?.spec, claimRef: claim.metadata };
  const volume = toClaimedVolume({ metadata: { name }, spec });
  if (volume?.path === undefined) {
    const unchecked = {
      data: 'unchecked',
      why: `volume ${name} is created again; check that its storage still has it`,
    } as const;
    return present ? { data: 'survived', why: `volume ${name} was retained` } : unchecked;
  }
  const nodes = (await kube.list('Node')).items;
  const labelsOf = (wanted: string) => ({
    labels: nodes.find(({ metadata }) => metadata?.name === wanted)?.metadata?.labels ?? {},
  });
  const machine = fleet.spec.machines.find((one) => isOnNode(volume, one.name, labelsOf(one.name)));
  const place = `${volume.path} on ${machine?.name ?? (volume.pins.join(', ') || 'its node')}`;
  const missing =
    machine && (await missingVolumes(ctx, fleet.machine(machine.name), [volume], 'check').catch(unlessUnreachable));
  if (missing === undefined) {
    const effect = volume.isCreatedIfMissing ? '; if it is gone, the kubelet creates an empty one' : '';
    return { data: 'unchecked', why: `${place} could not be checked${effect}` };
  }
  return missing.length > 0
    ? { data: 'gone', why: `${place} is missing` }
    : { data: 'survived', why: `${place} is there` };
}

function unlessUnreachable(error: unknown): undefined {
  if (!hasCode(error, 'MACHINE_UNREACHABLE')) throw error;
  return undefined;
}
