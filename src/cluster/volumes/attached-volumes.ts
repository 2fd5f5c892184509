// Volumes that follow their pod: where the API has them attached, and which pods use them.
import type { V1PersistentVolume, V1Pod, V1VolumeAttachment } from '../kube/api-types.ts';
import type { KubeClient } from '../kube/client.ts';
import { hasEnded, livePods } from '../pods/pods.ts';
import { claimOf, claimsOf } from './volumes.ts';

export interface AttachedVolumes {
  readonly attachments: readonly V1VolumeAttachment[];
  readonly volumes: readonly V1PersistentVolume[];
  readonly pods: readonly V1Pod[];
}

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readAttachedVolumes(kube: KubeClient): Promise<AttachedVolumes> {
  const [attachments, volumes, pods] = await Promise.all([
    kube.list('VolumeAttachment'),
    kube.list('PersistentVolume'),
    livePods(kube),
  ]);
  return { attachments: attachments.items, volumes: volumes.items, pods };
}

/** Only one node may use it at a time. */
export function isExclusive({ spec }: V1PersistentVolume): boolean {
  return !spec?.accessModes?.some((mode) => mode === 'ReadWriteMany' || mode === 'ReadOnlyMany');
}

export function usersOf(volume: V1PersistentVolume, pods: readonly V1Pod[]): readonly V1Pod[] {
  const claim = claimOf(volume);
  return pods.filter((pod) => !hasEnded(pod) && claimsOf(pod).some((one) => one === claim));
}
