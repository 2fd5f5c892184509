// Gives a claim's volume another node. The affinity of a PersistentVolume and the volume of a claim are immutable, so
// the PersistentVolume is replaced by one of the same name. The claim is never deleted.
import type { V1Node, V1PersistentVolume } from '../../../cluster/kube/api-types.ts';
import { httpStatus, type KubeClient, unlessMissing } from '../../../cluster/kube/client.ts';
import { mergePatch } from '../../../cluster/kube/resources.ts';
import { toClaimedVolume } from '../../../cluster/volumes/volumes.ts';
import type { Context } from '../../../core/context.ts';
import { waitFor } from '../../../core/time/wait.ts';
import type { Toolbox } from '../../plan/toolbox.ts';

const PROVISIONER_NODE = 'local.path.provisioner/selected-node';
export const SELECTED_NODE = 'volume.kubernetes.io/selected-node';
const MOVED_AT = 'quorate/moved-at';
const CONFLICT = 409;
const DEADLINE_MS = 180_000;

/** Pure. */
export function replacementOf(
  { metadata = {}, spec = {} }: V1PersistentVolume,
  node: V1Node,
  path: string,
): V1PersistentVolume {
  const { name: target = '', labels: nodeLabels = {} } = node.metadata ?? {};
  const { name, labels, annotations, ownerReferences } = metadata;
  const key = spec.nodeAffinity?.required?.nodeSelectorTerms[0]?.matchExpressions?.[0]?.key ?? '';
  const pinnedBy = key in nodeLabels ? key : 'kubernetes.io/hostname';
  const matchExpressions = [{ key: pinnedBy, operator: 'In', values: [nodeLabels[pinnedBy] ?? target] }];
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: {
      name,
      labels,
      annotations: { ...annotations, [PROVISIONER_NODE]: target },
      ownerReferences,
      finalizers: metadata.finalizers,
    },
    spec: {
      ...spec,
      ...(spec.local ? { local: { ...spec.local, path } } : { hostPath: { ...spec.hostPath, path } }),
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
    },
  };
}

/** A restored API lacks a node that has joined since, until its kubelet registers again. Throws KUBE_FAILED. */
export async function readTargetNode(kube: KubeClient, name: string): Promise<V1Node> {
  return (await unlessMissing(kube.get('Node', { name }))) ?? { metadata: { name } };
}

/** Dry runs, for webhooks and policies. Throws KUBE_FAILED, API_UNREACHABLE. */
export async function tryRebind(kube: KubeClient, replacement: V1PersistentVolume): Promise<void> {
  const name = replacement.metadata?.name ?? '';
  await kube.delete(`delete volume ${name}`, 'PersistentVolume', { name }, { dryRun: ['All'] });
  // Admission comes before the check of the name.
  await kube
    .create(`create volume ${name}`, 'PersistentVolume', replacement, { query: { dryRun: 'All' } })
    .catch((error: unknown) => (httpStatus(error) === CONFLICT ? undefined : Promise.reject(error)));
}

/** Idempotent. Throws WAIT_TIMED_OUT. */
export async function rebind(
  ctx: Context,
  tools: Pick<Toolbox, 'kube'>,
  replacement: V1PersistentVolume,
): Promise<void> {
  const target = replacement.metadata?.annotations?.[PROVISIONER_NODE];
  const condition = `claim ${toClaimedVolume(replacement)?.claim} is bound on ${target}`;
  const { namespace = '', name = '', uid } = replacement.spec?.claimRef ?? {};
  await waitFor(ctx, { condition, deadlineMs: DEADLINE_MS }, async () => {
    const kube = await tools.kube(ctx);
    await replace(kube, replacement);
    const claim = await unlessMissing(kube.get('PersistentVolumeClaim', { namespace, name }));
    // The provisioner deals with the volume of a deleted claim as with any other.
    if (claim === undefined || claim.metadata?.uid !== uid) return true;
    // The controller looks at a Lost claim only when the claim changes, or after 15 s. A webhook may refuse the change.
    const annotations = { [SELECTED_NODE]: target, [MOVED_AT]: new Date().toISOString() };
    const patch = mergePatch({ metadata: { annotations } });
    const now = await kube
      .patch(`annotate claim ${name}`, 'PersistentVolumeClaim', { namespace, name }, patch)
      .catch(() => claim);
    return now.status?.phase === 'Bound' || `the claim is ${now.status?.phase}`;
  });
}

function placeOf(volume: V1PersistentVolume): string {
  const { pins, path } = toClaimedVolume(volume) ?? {};
  return `${pins?.join()} ${path}`;
}

/** Throws KUBE_FAILED, API_UNREACHABLE. */
export async function stateOf(
  kube: KubeClient,
  replacement: V1PersistentVolume,
): Promise<'old' | 'deleted' | 'replaced'> {
  const found = await unlessMissing(kube.get('PersistentVolume', { name: replacement.metadata?.name ?? '' }));
  if (found === undefined) return 'deleted';
  return placeOf(found) === placeOf(replacement) ? 'replaced' : 'old';
}

async function replace(kube: KubeClient, replacement: V1PersistentVolume): Promise<void> {
  const name = replacement.metadata?.name ?? '';
  const found = await unlessMissing(kube.get('PersistentVolume', { name }));
  if (found !== undefined) {
    if (placeOf(found) === placeOf(replacement)) return;
    const uid = found.metadata?.uid;
    // The provisioner deletes the data only of a Released volume, and this one stays Bound.
    await unlessMissing(kube.delete(`delete volume ${name}`, 'PersistentVolume', { name }, { preconditions: { uid } }));
    const release = mergePatch({ metadata: { uid, finalizers: null } });
    await unlessMissing(kube.patch(`delete volume ${name}`, 'PersistentVolume', { name }, release));
  }
  await kube.create(`create volume ${name}`, 'PersistentVolume', replacement);
}
