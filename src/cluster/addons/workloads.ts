// The Deployments and DaemonSets that a cluster needs: quorate's add-ons, or the owner's DNS, proxy and pod network.

import { isOurs } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { MANAGED_SELECTOR } from '../kube/addons.ts';
import type { V1ObjectMeta } from '../kube/api-types.ts';
import type { KubeClient } from '../kube/client.ts';
import type { KubeState } from '../observed-kube.ts';

/** Upstream's names, which Helm may prefix with a release name. */
const OWNERS_DAEMON_SETS =
  /(^|-)(kube-proxy|node-?local-?dns|coredns|calico-node|canal|cilium|flannel(-ds(-\w+)?)?|weave-net|kube-router|antrea-agent|kube-ovn-cni|kindnet)$/;
const OWNERS_DEPLOYMENTS = /(^|-)(coredns|kube-dns|cilium-operator|calico-kube-controllers|calico-typha)$/;

interface Listed {
  readonly metadata?: V1ObjectMeta;
}

/** Without `spec`, only quorate's add-ons. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readWorkloads(kube: KubeClient, spec?: ClusterSpec): Promise<KubeState['workloads']> {
  const isLabelled = spec === undefined || isOurs(spec, 'dns');
  const labelled = { labelSelector: MANAGED_SELECTOR };
  const [deployments, daemonSets] = await Promise.all([
    kube.list('Deployment', isLabelled ? labelled : { namespace: 'kube-system' }),
    kube.list('DaemonSet', isLabelled ? labelled : {}),
  ]);
  const name = ({ metadata }: Listed) => ({ namespace: metadata?.namespace ?? '', name: metadata?.name ?? '' });
  const needed = (pattern: RegExp) => (item: Listed) => isLabelled || pattern.test(name(item).name);
  return [
    ...daemonSets.items.filter(needed(OWNERS_DAEMON_SETS)).map((item) => ({
      kind: 'DaemonSet' as const,
      ...name(item),
      desired: item.status?.desiredNumberScheduled ?? 0,
      ready: item.status?.numberReady ?? 0,
    })),
    ...deployments.items.filter(needed(OWNERS_DEPLOYMENTS)).map((item) => ({
      kind: 'Deployment' as const,
      ...name(item),
      desired: item.spec?.replicas ?? 1,
      ready: item.status?.readyReplicas ?? 0,
    })),
    // Owners disable a DaemonSet with a selector that matches no node, and flannel had one for each architecture.
  ].filter(({ kind, desired }) => isLabelled || kind === 'Deployment' || desired > 0);
}
