import type { KubeClient } from './client.ts';
import { toNode } from './read.ts';
import type { ObservedNode } from './types.ts';

/** One Node object. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readNode(kube: KubeClient, name: string): Promise<ObservedNode> {
  return toNode(await kube.get('Node', { name }));
}
