import { describeCilium } from '../../support/applications/cilium.ts';

describeCilium('Cilium beside kube-proxy, through tunnels', {});
