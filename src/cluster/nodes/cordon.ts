import { type KubeClient, unlessMissing } from '../kube/client.ts';
import { mergePatch } from '../kube/resources.ts';

/** Marks nodes that quorate has cordoned, with the reason. Nodes cordoned by people do not have it. */
export const CORDONED_BY_ANNOTATION = 'quorate/cordoned-by';

/** The value for nodes cordoned for a change. quorate may uncordon them. */
export const CORDON_MARK = 'change';

/** Without `mark` the node counts as cordoned by its owner. Throws KUBE_FAILED, API_UNREACHABLE. */
export async function cordonNode(kube: KubeClient, node: string, mark?: string): Promise<void> {
  await setSchedulable(kube, `cordon node ${node}`, node, true, mark);
}

/** Callers decide whether a node that its owner cordoned may be uncordoned. Throws KUBE_FAILED, API_UNREACHABLE. */
export async function uncordonNode(kube: KubeClient, node: string): Promise<void> {
  await setSchedulable(kube, `uncordon node ${node}`, node, null);
}

async function setSchedulable(
  kube: KubeClient,
  what: string,
  name: string,
  unschedulable: true | null,
  mark: string | null = null,
): Promise<void> {
  const body = { metadata: { annotations: { [CORDONED_BY_ANNOTATION]: mark } }, spec: { unschedulable } };
  await kube.patch(what, 'Node', { name }, mergePatch(body));
}

/** A Node that is already gone is fine. Throws KUBE_FAILED, API_UNREACHABLE. */
export async function deleteNode(kube: KubeClient, node: string): Promise<void> {
  await unlessMissing(kube.delete(`delete node ${node}`, 'Node', { name: node }));
}
