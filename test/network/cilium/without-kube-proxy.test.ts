import { describeCilium } from '../../support/applications/cilium.ts';

describeCilium('Cilium without kube-proxy, by routes', {
  kubeProxyReplacement: true,
  routing: 'native',
  clusterName: 'east',
  clusterID: 7,
  extraConfig: { 'tofqdns-min-ttl': 300 },
});
