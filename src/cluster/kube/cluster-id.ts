import type { V1Namespace } from '@kubernetes/client-node';
import type { Context } from '../../core/context.ts';
import type { KubeClient } from './client.ts';
import { getJson } from './get.ts';

/** The UID of the namespace kube-system, which a restore keeps. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readClusterId(ctx: Context, kube: KubeClient): Promise<string> {
  const path = '/api/v1/namespaces/kube-system';
  return (await getJson<V1Namespace>(ctx, kube, 'read the namespace kube-system', path)).body.metadata?.uid ?? '';
}
