import type { KubeClient } from '../kube/client.ts';
import type { ObservedNode } from '../observed-kube.ts';
import { toNode } from './read-kube.ts';

/** One Node object. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readNode(kube: KubeClient, name: string): Promise<ObservedNode> {
  return toNode(await kube.get('Node', { name }));
}
