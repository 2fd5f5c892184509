// One policy for the whole cluster, because NetworkPolicies would miss namespaces that are created later.
import type { ClusterSpec } from '../../../spec/types.ts';
import type { KubeObject } from '../../object.ts';

/** Cilium gives every pod this label. */
export const NAMESPACE_LABEL = 'io.kubernetes.pod.namespace';
/** Drills create it, and test policies of their own there. */
export const DRILL_NAMESPACE = 'quorate-drill';

export function deniesByDefault({ security }: ClusterSpec): boolean {
  return security?.networkPolicy?.default === 'deny';
}

export const DEFAULT_DENY_NAME = 'quorate-default-deny';

export function defaultDenyPolicy(exempt: readonly string[]): KubeObject {
  return {
    apiVersion: 'cilium.io/v2',
    kind: 'CiliumClusterwideNetworkPolicy',
    metadata: { name: DEFAULT_DENY_NAME },
    spec: {
      endpointSelector: {
        matchExpressions: [
          // Cilium's health checks have endpoints without a namespace.
          { key: NAMESPACE_LABEL, operator: 'Exists' },
          { key: NAMESPACE_LABEL, operator: 'NotIn', values: exempt },
        ],
      },
      // Unlike in a NetworkPolicy, an empty rule allows nothing.
      ingress: [{}],
      egress: [
        {
          toEndpoints: [{ matchLabels: { [NAMESPACE_LABEL]: 'kube-system', 'k8s-app': 'kube-dns' } }],
          toPorts: [{ ports: [{ port: '53', protocol: 'ANY' }] }],
        },
      ],
    },
  };
}
