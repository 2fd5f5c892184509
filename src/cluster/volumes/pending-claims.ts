// Why a pod's claim stays Pending, whatever the provisioner. The cause is in the user's objects, so it is a note.
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { shellJoin } from '../../core/text.ts';
import type { Note } from '../findings/notes.ts';
import type { V1PersistentVolumeClaim, V1Pod } from '../kube/api-types.ts';
import type { KubeClient } from '../kube/client.ts';
import { lastWarning, oneLine } from '../pods/pod-trouble.ts';
import { claimsOf } from './volumes.ts';

const SHOWN = 5;
const SELECTED_NODE = 'volume.kubernetes.io/selected-node';
const PROVISIONER = 'volume.kubernetes.io/storage-provisioner';

/** `isDue`: a claim that has had its time, and that nothing else reports. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function pendingClaimNotes(
  kube: KubeClient,
  isDue: (claim: V1PersistentVolumeClaim) => boolean,
): Promise<readonly Note[]> {
  const { items } = await kube.list('PersistentVolumeClaim');
  const claims = items.filter(
    (one) => one.status?.phase === 'Pending' && !one.metadata?.deletionTimestamp && isDue(one),
  );
  const pods = claims.length === 0 ? [] : (await kube.list('Pod', { fieldSelector: 'status.phase=Pending' })).items;
  // A claim without a pod may wait for its first consumer.
  const wanted = claims.flatMap((claim) => {
    const { namespace = '', name = '' } = claim.metadata ?? {};
    const pod = pods.find((one) => claimsOf(one).includes(`${namespace}/${name}`));
    return pod === undefined ? [] : { claim, pod, namespace, name };
  });
  const notes = wanted.slice(0, SHOWN).map(async ({ claim, pod, namespace, name }): Promise<Note> => {
    const why = whyPending(claim, pod, await lastWarning(kube, 'PersistentVolumeClaim', claim.metadata));
    return {
      id: 'application-unserved',
      text: `claim ${namespace}/${name} stays Pending: ${why}`,
      fix: shellJoin(['quorate', 'kubectl', '-n', namespace, 'describe', `pvc/${name}`, `pod/${pod.metadata?.name}`]),
      fixKind: 'inspect',
      more: 'docs/guides/storage-and-ingress.md',
    };
  });
  return escapeControlCharacters(await Promise.all(notes));
}

/** `warning`: the claim's last warning event. */
export function whyPending({ metadata, spec }: V1PersistentVolumeClaim, pod: V1Pod, warning?: string): string {
  const annotations = metadata?.annotations ?? {};
  if (warning !== undefined) return oneLine(warning);
  if (spec?.volumeName) return `it cannot bind the PersistentVolume ${spec.volumeName}`;
  if (!spec?.storageClassName) return 'it has no StorageClass, and no PersistentVolume matches it';
  if (PROVISIONER in annotations) return `the provisioner ${annotations[PROVISIONER]} has made no volume`;
  if (pod.spec?.nodeName && !(SELECTED_NODE in annotations))
    return `pod ${pod.metadata?.name} sets nodeName, so the scheduler asks for no volume; use a nodeSelector instead`;
  const unscheduled = pod.status?.conditions?.find(({ type }) => type === 'PodScheduled')?.message;
  return `pod ${pod.metadata?.name} has no node: ${oneLine(unscheduled ?? 'no scheduler has tried it')}`;
}
