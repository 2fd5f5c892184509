// spec.networking.cilium
import * as z from 'zod';
import { fieldDocs, patternString } from './field.ts';

export const cilium = z.strictObject({
  routing: fieldDocs(
    z.enum(['tunnel', 'native']).optional(),
    'How packets reach pods on other machines. tunnel: in VXLAN on UDP port 8472, through any network. native: by routes, ' +
      'without encapsulation, for machines in one layer 2 network. Default: tunnel.',
    'tunnel',
  ),
  kubeProxyReplacement: fieldDocs(
    z.boolean().optional(),
    'true: Cilium serves Services, and there is no kube-proxy. Default: false.',
    true,
  ),
  hubble: fieldDocs(
    z.boolean().optional(),
    'Records connections for `quorate hubble`, the dashboard and the metrics. Default: true.',
    true,
  ),
  clusterName: fieldDocs(
    patternString(
      /^[a-z0-9]([-a-z0-9]{0,30}[a-z0-9])?$/,
      'is not a valid name: lower-case letters, digits and -, at most 32 characters',
    ).optional(),
    "Cilium's name for the cluster. After a change, restart all workloads. Default: default.",
    'east',
  ),
  clusterID: fieldDocs(
    z.int().min(0).max(511).optional(),
    "Cilium's ID for the cluster, 1 to 255. It needs a clusterName. After a change, restart all workloads. Default: 0, no ID.",
    7,
  ),
  extraConfig: fieldDocs(
    z.record(z.string(), z.unknown()).optional(),
    'More keys of the ConfigMap cilium-config, for agents and the operator. A change restarts the agents one node at a ' +
      'time. See docs/guides/pod-networks.md#ciliums-features.',
    { 'tofqdns-min-ttl': 300 },
  ),
});
