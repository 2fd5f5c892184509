import { httpStatus, type KubeClient } from './client.ts';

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
  const { library } = kube;
  // In a merge patch (RFC 7386) null removes a field.
  const body = { metadata: { annotations: { [CORDONED_BY_ANNOTATION]: mark } }, spec: { unschedulable } };
  await kube.request(what, () =>
    kube
      .api(library.CoreV1Api)
      .patchNode({ name, body }, library.setHeaderOptions('Content-Type', library.PatchStrategy.MergePatch)),
  );
}

/** A Node that is already gone is fine. Throws KUBE_FAILED, API_UNREACHABLE. */
export async function deleteNode(kube: KubeClient, node: string): Promise<void> {
  try {
    await kube.request(`delete node ${node}`, () => kube.api(kube.library.CoreV1Api).deleteNode({ name: node }));
  } catch (error) {
    if (httpStatus(error) !== 404) throw error;
  }
}
