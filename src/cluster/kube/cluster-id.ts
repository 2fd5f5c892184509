import type { KubeClient } from './client.ts';

/** The UID of the namespace kube-system, which a restore keeps. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readClusterId(kube: KubeClient): Promise<string> {
  return (await kube.get('Namespace', { name: 'kube-system' })).metadata?.uid ?? '';
}
