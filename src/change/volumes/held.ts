// Which volumes a node still has although no pod there needs them. Pure, so a resumed run needs no record.
import { createHash } from 'node:crypto';
import type { V1Node, V1PersistentVolume, V1Pod, V1Volume, V1VolumeAttachment } from '../../cluster/kube/api-types.ts';
import { hasEnded, isDaemonSetPod, podName } from '../../cluster/pods/pods.ts';
import { claimOf } from '../../cluster/volumes/volumes.ts';

const CSI_PREFIX = 'kubernetes.io/csi/';
/** The kubelet lists the CSI drivers that have registered here. */
const DRIVERS_ANNOTATION = 'csi.volume.kubernetes.io/nodeid';
/** Sources in a pod that Kubernetes hands to a CSI driver, under a handle that the pod does not show. */
const MIGRATED = [
  'awsElasticBlockStore',
  'azureDisk',
  'cinder',
  'gcePersistentDisk',
  'portworxVolume',
  'vsphereVolume',
] as const;

export interface NodeStorage {
  readonly node: V1Node;
  readonly pods: readonly V1Pod[];
  readonly attachments: readonly V1VolumeAttachment[];
  /** IDs that the machine reports. */
  readonly staged: readonly string[];
}

export interface HeldVolume {
  readonly node: string;
  /** The PersistentVolume's name if there is one. */
  readonly name: string;
  readonly state: 'mounted' | 'staged' | 'attached';
  readonly volume?: V1PersistentVolume;
  readonly attachment?: V1VolumeAttachment;
}

/** What one source knows of a volume. */
interface Sign extends Omit<HeldVolume, 'node' | 'name'> {
  readonly id: string;
}

/** As in a Node's volumesInUse. */
export function csiVolumeId(driver: string, handle: string): string {
  return `${CSI_PREFIX}${driver}^${handle}`;
}

function idOf({ iscsi, fc, csi }: V1Volume | V1PersistentVolume['spec'] = {}): string | undefined {
  if (iscsi) return `kubernetes.io/iscsi/${iscsi.targetPortal}:${iscsi.iqn}:${iscsi.lun}`;
  if (fc?.targetWWNs?.length) return `kubernetes.io/fc/[${fc.targetWWNs.join(' ')}]:${fc.lun}`;
  if (fc) return `kubernetes.io/fc/[${fc.wwids?.join(' ')}]`;
  return csi && 'volumeHandle' in csi ? csiVolumeId(csi.driver, csi.volumeHandle) : undefined;
}

/** Links an ID to its PersistentVolume also where that has an in-tree source (getAttachmentName in pkg/volume/csi). */
export function attachmentName(id: string, node: string): string {
  const [driver, ...handle] = id.slice(CSI_PREFIX.length).split('^');
  const key = `${handle.join('^')}${driver}${node}`;
  return `csi-${createHash('sha256').update(key).digest('hex')}`;
}

export function hasCsiDriver({ metadata, status }: V1Node): boolean {
  const ids = [...(status?.volumesInUse ?? []), ...(status?.volumesAttached ?? []).map(({ name }) => name)];
  return metadata?.annotations?.[DRIVERS_ANNOTATION] !== undefined || ids.some((id) => id.startsWith(CSI_PREFIX));
}

function claimIn(pod: V1Pod, { name, persistentVolumeClaim: claim, ephemeral }: V1Volume): string | undefined {
  if (ephemeral) return `${podName(pod)}-${name}`;
  return claim && `${pod.metadata?.namespace}/${claim.claimName}`;
}

function stays(pod: V1Pod): boolean {
  return !hasEnded(pod) && (pod.metadata?.deletionTimestamp === undefined || isDaemonSetPod(pod));
}

/** A pod's phase ends before its unmounts. After them, the kubelet deletes it without a grace period. */
function isUnmounting(pod: V1Pod): boolean {
  return !stays(pod) && (pod.metadata?.deletionGracePeriodSeconds ?? 0) > 0;
}

/** Whether the node may still have the volume of a claim. If not, heldVolumes needs no PersistentVolumes. */
export function mayHoldClaims({ node, pods, attachments, staged }: NodeStorage): boolean {
  const hasClaim = (pod: V1Pod) => pod.spec?.volumes?.some((source) => claimIn(pod, source));
  const signs = attachments.length + staged.length + (node.status?.volumesInUse?.length ?? 0);
  return signs > 0 || pods.filter(isUnmounting).some(hasClaim);
}

/** Each volume once, with the earliest of its states. */
export function heldVolumes(storage: NodeStorage, volumes: readonly V1PersistentVolume[]): readonly HeldVolume[] {
  const node = storage.node.metadata?.name ?? '';
  const isNeeded = neededBy(storage.pods.filter(stays), volumes);
  const signs = [
    ...storage.pods.filter(isUnmounting).flatMap((pod) => signsOfPod(pod, volumes)),
    ...signsOfNode(storage, volumes).filter((sign) => !isNeeded(sign)),
  ];
  return signs
    .map(({ id, ...sign }) => ({ ...sign, node, name: sign.volume?.metadata?.name ?? id }))
    .filter(({ name }, index, all) => all.findIndex((one) => one.name === name) === index);
}

/** The only sign of NFS and of inline CSI volumes. The host unmounts its own disks when it shuts down. */
function signsOfPod(pod: V1Pod, volumes: readonly V1PersistentVolume[]): readonly Sign[] {
  return (pod.spec?.volumes ?? []).flatMap((source): Sign[] => {
    const claim = claimIn(pod, source);
    const volume = claim
      ? volumes.find((one) => claimOf(one) === claim && one.status?.phase !== 'Released')
      : undefined;
    const isRemote = volume ? !volume.spec?.local && !volume.spec?.hostPath : (source.nfs ?? source.csi);
    return isRemote ? [{ id: `${source.name} of pod ${podName(pod)}`, state: 'mounted', volume }] : [];
  });
}

/** volumesAttached is of no use: a volume leaves it before its detachment begins. */
function signsOfNode({ node, attachments, staged }: NodeStorage, volumes: readonly V1PersistentVolume[]): Sign[] {
  const withId = (id: string) => volumes.find(({ spec }) => idOf(spec) === id);
  const attachedBy = ({ spec }: V1VolumeAttachment) =>
    volumes.find(({ metadata }) => metadata?.name === spec.source.persistentVolumeName);
  const inUse = (node.status?.volumesInUse ?? []).map((id): Sign => {
    const name = attachmentName(id, node.metadata?.name ?? '');
    const attachment = attachments.find(({ metadata }) => metadata?.name === name);
    return { id, state: 'mounted', attachment, volume: (attachment && attachedBy(attachment)) ?? withId(id) };
  });
  const attached = attachments.map((attachment): Sign => {
    const volume = attachedBy(attachment);
    const id = idOf(volume?.spec ?? attachment.spec.source.inlineVolumeSpec) ?? '';
    return { id, state: 'attached', attachment, volume };
  });
  const others = [...staged.map((id): Sign => ({ id, state: 'staged', volume: withId(id) })), ...attached];
  // Nothing cleans up after a PersistentVolume that has been deleted.
  return [...inUse, ...others.filter((sign) => sign.volume !== undefined || isInline(sign))];
}

function isInline({ attachment }: Sign): boolean {
  return attachment?.spec.source.inlineVolumeSpec !== undefined;
}

function neededBy(pods: readonly V1Pod[], volumes: readonly V1PersistentVolume[]): (sign: Sign) => boolean {
  const sources = pods.flatMap(({ spec }) => spec?.volumes ?? []);
  const claims = new Set(pods.flatMap((pod) => pod.spec?.volumes?.flatMap((one) => claimIn(pod, one) ?? []) ?? []));
  const claimed = volumes.filter((volume) => claims.has(claimOf(volume) ?? ''));
  // Several PersistentVolumes may have one handle.
  const ids = new Set([...sources, ...claimed.map(({ spec }) => spec)].map((source) => idOf(source)));
  const hasMigrated = sources.some((source) => MIGRATED.some((kind) => source[kind] !== undefined));
  const hasFlex = [...sources, ...claimed.map(({ spec }) => spec)].some((source) => source?.flexVolume);
  return (sign) =>
    ids.has(sign.id) ||
    claimed.some((volume) => volume === sign.volume) ||
    (hasMigrated && isInline(sign)) ||
    (hasFlex && sign.state === 'mounted' && !sign.id.startsWith('kubernetes.io/'));
}
