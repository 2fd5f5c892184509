// Makes the storage agree with the older API's VolumeAttachments. Each write is a request to the driver's attacher.
import { etcdctl, queryAnyMember } from '../../../cluster/etcd/etcdctl.ts';
import { storedMessage, withStoredMessage } from '../../../cluster/etcd/stored-object.ts';
import type { V1PersistentVolume, V1VolumeAttachment } from '../../../cluster/kube/api-types.ts';
import { type KubeClient, unlessMissing } from '../../../cluster/kube/client.ts';
import { mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { protobufField, protobufFields, protobufNumber, withProtobufField } from '../../../core/formats/protobuf.ts';
import type { Machine } from '../../../machines/machine.ts';
import { attachmentName, csiVolumeId } from '../../volumes/held.ts';
import type { NodeVolume } from './node-volumes.ts';
import type { StoredAttachment } from './older-api.ts';

const ATTACHER_FINALIZER = 'external-attacher/';
/** On a VolumeAttachment that exists only to be deleted. */
const DETACHES = 'quorate/detaches';

type Volume = Pick<NodeVolume, 'id' | 'record'>;

export interface Storage {
  readonly attachments: readonly V1VolumeAttachment[];
  readonly volumes: readonly V1PersistentVolume[];
}

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readStorage(kube: KubeClient): Promise<Storage> {
  const [attachments, volumes] = await Promise.all([kube.list('VolumeAttachment'), kube.list('PersistentVolume')]);
  return { attachments: attachments.items, volumes: volumes.items };
}

/** Kubernetes has given the volume to this node again. */
export function isWantedOn({ attachments }: Storage, { id }: Volume, node: string): boolean {
  const name = attachmentName(id, node);
  return attachments.some(({ metadata }) => metadata?.name === name && !metadata.annotations?.[DETACHES]);
}

export function persistentVolumeOf({ volumes }: Storage, { record }: Volume): V1PersistentVolume | undefined {
  return (
    volumes.find(({ metadata }) => metadata?.name === record.specVolID) ??
    volumes.find(({ spec }) => spec?.csi?.driver === record.driverName && spec.csi.volumeHandle === record.volumeHandle)
  );
}

/** The CSI volumes that a driver has refused to attach. */
export function refusedVolumes({ attachments, volumes }: Storage): readonly Volume[] {
  const refused = attachments.filter(({ status }) => !status?.attached && status?.attachError !== undefined);
  return volumes.flatMap(({ metadata, spec }) => {
    if (spec?.csi === undefined || !refused.some((one) => one.spec.source.persistentVolumeName === metadata?.name))
      return [];
    const { driver: driverName, volumeHandle } = spec.csi;
    return { id: csiVolumeId(driverName, volumeHandle), record: { driverName, volumeHandle } };
  });
}

/**
 * An attacher detaches only when an object with its finalizer is deleted, and the API has none for this node. Throws
 * API_UNREACHABLE, KUBE_FAILED.
 */
export async function detach(kube: KubeClient, storage: Storage, volume: Volume, nodeName: string): Promise<void> {
  const name = attachmentName(volume.id, nodeName);
  const attacher = volume.record.driverName;
  const persistent = persistentVolumeOf(storage, volume);
  const finalizer = [persistent, ...storage.attachments.filter(({ spec }) => spec.attacher === attacher)]
    .flatMap((object) => object?.metadata?.finalizers ?? [])
    .find((one) => one.startsWith(ATTACHER_FINALIZER));
  // For a driver that has nothing to detach, the attacher sets no finalizer, and would remove none.
  if (persistent === undefined || finalizer === undefined) return;
  const persistentVolumeName = persistent.metadata?.name;
  const what = `detach volume ${persistentVolumeName} from ${nodeName}`;
  if (!storage.attachments.some(({ metadata }) => metadata?.name === name))
    await kube.create(what, 'VolumeAttachment', {
      apiVersion: 'storage.k8s.io/v1',
      kind: 'VolumeAttachment',
      metadata: { name, finalizers: [finalizer], annotations: { [DETACHES]: 'true' } },
      spec: { attacher, nodeName, source: { persistentVolumeName } },
    });
  await unlessMissing(kube.delete(what, 'VolumeAttachment', { name }));
}

/** status, and its fields `attached` and `attachError` (generated.proto of storage/v1). */
const [STATUS, ATTACHED, ATTACH_ERROR] = [3, 1, 3];
const WRITES_AT_ONCE = 8;

/** Its attacher had refused it before, so its pod was stuck already. */
export function hasFailed({ value }: StoredAttachment): boolean {
  const [status] = protobufFields(storedMessage(value) ?? Buffer.alloc(0), STATUS);
  return status !== undefined && !protobufNumber(status, ATTACHED) && protobufFields(status, ATTACH_ERROR).length > 0;
}

/**
 * A kubelet mounts whatever the metadata of an "attached" object points to, and an attacher skips such an object. So
 * each loses its status in etcd, before an API server runs. Throws ETCD_UNAVAILABLE.
 */
export async function resetAttachments(
  ctx: Context,
  members: readonly Machine[],
  attachments: readonly StoredAttachment[],
): Promise<void> {
  await mapLimit(attachments, WRITES_AT_ONCE, ({ key, value }) =>
    queryAnyMember(ctx, members, (member) => {
      const message = storedMessage(value);
      // An encrypted object cannot be edited. The attach-detach controller creates it again.
      if (message === undefined) return member.exec(ctx, etcdctl('del', key));
      const stdin = withStoredMessage(value, withProtobufField(message, STATUS, protobufField(ATTACHED, 0)));
      return member.exec(ctx, etcdctl('put', key), { stdin });
    }),
  );
}
