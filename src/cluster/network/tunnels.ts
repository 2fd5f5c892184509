// Whether nodes reach each other's pods. Probes the address that each node has in the pod network, so needs no pod.
import type { Rows } from '../../core/processes/script.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { KubeClient } from '../kube/client.ts';
import { ciliumChecks } from './cilium-tunnels.ts';
import { flannelChecks } from './flannel-tunnels.ts';
import type { ProbedConnection } from './network.ts';

/** What one node does to check its connections to others. */
export interface TunnelCheck {
  /** `ADDRESS PORT` that probe-paths.pl tries. */
  readonly targets: readonly string[];
  /** An additional command to run. */
  readonly command?: readonly string[];
  /** Reads the output of probe-paths.pl and of `command`. */
  read(records: Rows): readonly ProbedConnection[];
  /** Other nodes that may be unreachable, and need a probe. */
  suspects?(records: Rows): readonly string[];
}

export type TunnelCheckFactory = (node: string, others: readonly string[]) => TunnelCheck;

/** undefined: quorate does not know the pod network. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function tunnelChecks(
  { networking }: ClusterSpec,
  kube: KubeClient,
): Promise<TunnelCheckFactory | undefined> {
  switch (networking.cni) {
    case 'flannel':
      return flannelChecks(kube);
    case 'cilium':
      return ciliumChecks(kube);
    case 'none':
      return undefined;
  }
}
