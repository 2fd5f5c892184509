// The running pods that lose connections when the cluster starts to deny by default.

import { exemptNamespaces } from '../../node/addons/catalogue.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { V1Pod } from '../kube/api-types.ts';
import type { KubeClient } from '../kube/client.ts';
import { listKind } from '../kube/objects.ts';
import { hasPodNetworkIp } from '../pods/pods.ts';
import { type IsolatingPolicy, readIsolatingPolicies } from './hubble/isolation.ts';

export interface UnisolatedPods {
  readonly namespace: string;
  /** What no policy covers: `ingress`, `egress`, or `ingress and egress`. */
  readonly side: string;
  readonly names: readonly string[];
}

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readUnisolatedPods(kube: KubeClient, spec: ClusterSpec): Promise<readonly UnisolatedPods[]> {
  const [pods, policies] = await Promise.all([listKind<V1Pod>(kube, ['v1', 'Pod']), readIsolatingPolicies(kube)]);
  return unisolatedPods(spec, pods, policies);
}

export function unisolatedPods(
  spec: ClusterSpec,
  pods: readonly V1Pod[],
  policies: readonly IsolatingPolicy[],
): readonly UnisolatedPods[] {
  const exempt = exemptNamespaces(spec);
  const groups = new Map<string, UnisolatedPods>();
  for (const { metadata: { namespace = '', name = '', labels = {} } = {} } of pods.filter(hasPodNetworkIp)) {
    const closed = policies.flatMap(({ closes, selects }) => (selects(namespace, labels) ? closes : []));
    const side = (['ingress', 'egress'] as const).filter((each) => !closed.includes(each)).join(' and ');
    if (side === '' || exempt.includes(namespace)) continue;
    const key = `${namespace} ${side}`;
    groups.set(key, { namespace, side, names: [...(groups.get(key)?.names ?? []), name] });
  }
  return [...groups.values()];
}
