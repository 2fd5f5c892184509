// spec.networking.cilium
import * as z from 'zod';
import { fieldDocs } from './field.ts';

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
});
