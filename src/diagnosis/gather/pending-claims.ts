// Why a pod's claim stays Pending, whatever the provisioner.

import { isOverdue, nameOf } from '../../cluster/addons/checks/check.ts';
import { describeEdit, type ObjectEdit, restoreCommand } from '../../cluster/addons/edits/edit.ts';
import { inspectWith, repairWithUp } from '../../cluster/advice/next-step.ts';
import type { Finding, Situation } from '../../cluster/findings/finding.ts';
import { reportedClaims } from '../../cluster/health/addon-checks.ts';
import type { V1PersistentVolumeClaim, V1Pod } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { collect } from '../../cluster/kube/pages.ts';
import type { Observation } from '../../cluster/observed.ts';
import { lastWarning, oneLine } from '../../cluster/pods/pod-trouble.ts';
import { claimsOf } from '../../cluster/volumes/volumes.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { shellJoin } from '../../core/text.ts';

const SHOWN = 5;
const SELECTED_NODE = 'volume.kubernetes.io/selected-node';
const PROVISIONER = 'volume.kubernetes.io/storage-provisioner';

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function pendingClaims(
  kube: KubeClient,
  observed: Observation,
  pendingPods: readonly V1Pod[],
): Promise<readonly Finding[]> {
  const reported = reportedClaims(observed);
  const isDue = (claim: V1PersistentVolumeClaim) =>
    isOverdue(observed, claim.metadata?.creationTimestamp) && !reported.includes(nameOf(claim));
  const classEdit = observed.inspection?.edits?.edits.find(
    ({ key, changed }) =>
      key.startsWith('StorageClass/') && changed.some(({ path }) => path.includes('is-default-class')),
  );
  // A claim without a pod may wait for its first consumer.
  if (pendingPods.every((pod) => claimsOf(pod).length === 0)) return [];
  const wanted = await collect(kube, 'PersistentVolumeClaim', (claim) => {
    const { namespace, name, deletionTimestamp } = claim.metadata ?? {};
    const isWaiting = claim.status?.phase === 'Pending' && !deletionTimestamp && isDue(claim);
    const pod = isWaiting && pendingPods.find((one) => claimsOf(one).includes(`${namespace}/${name}`));
    return pod ? [{ claim, pod }] : [];
  });
  return escapeControlCharacters(
    await Promise.all(wanted.slice(0, SHOWN).map((one) => findingOf(kube, one, classEdit))),
  );
}

async function findingOf(
  kube: KubeClient,
  { claim, pod }: { readonly claim: V1PersistentVolumeClaim; readonly pod: V1Pod },
  classEdit: ObjectEdit | undefined,
): Promise<Finding> {
  const { namespace = '', name = '', annotations = {} } = claim.metadata ?? {};
  const warning = await lastWarning(kube, 'PersistentVolumeClaim', claim.metadata);
  const [title, why] = [`claim ${namespace}/${name} stays Pending`, whyPending(claim, pod, warning)];
  const fault = { id: 'controller-blocked', title, fails: 'workloads', place: 'users-objects' } as const;
  if (warning === undefined && PROVISIONER in annotations && !(await isProvisioning(kube, namespace, name))) {
    const step = inspectWith('quorate kubectl get pods -A -o wide', "shows whether the provisioner's pod runs");
    const situation: Situation = { ...fault, found: [why, 'it has not reacted to the claim'], ...step };
    return situation;
  }
  if (classEdit !== undefined && claim.spec?.storageClassName === undefined) {
    const step = { ...repairWithUp('makes it the default again'), command: restoreCommand([classEdit]) };
    const situation: Situation = { ...fault, found: [why, describeEdit(classEdit)], ...step };
    return situation;
  }
  const describe = ['quorate', 'kubectl', '-n', namespace, 'describe', `pvc/${name}`, `pod/${pod.metadata?.name}`];
  return {
    id: 'application-unserved',
    severity: 'blocked',
    title: `${title}: ${why}`,
    kind: 'inspect',
    command: shellJoin(describe),
    more: 'docs/guides/storage-and-ingress.md',
  };
}

/** A provisioner says so when it begins, and a large volume can take long. */
async function isProvisioning(kube: KubeClient, namespace: string, name: string): Promise<boolean> {
  const fieldSelector = `involvedObject.kind=PersistentVolumeClaim,involvedObject.name=${name},reason=Provisioning`;
  return (await kube.list('Event', { namespace, fieldSelector, limit: 1 })).items.length > 0;
}

/** `warning`: the claim's last warning event. */
function whyPending({ metadata, spec }: V1PersistentVolumeClaim, pod: V1Pod, warning?: string): string {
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
