import { keysAgainstFilter } from '../network/allowed-sources.ts';
import { formatCidr, parseCidr, parseIPv4 } from '../network/cidr.ts';
import { canonicalIPv6, parseCidr6 } from '../network/dual-stack.ts';
import { MEMBERLIST_PORT, SECOND_VXLAN_PORT } from '../network/ports.ts';
import { wantsShortTcpTimeouts } from '../network/tcp-timeouts.ts';
import { invalid, type SpecFinding, type SpecPath, warning } from '../problem.ts';
import { isMap } from '../yaml/values.ts';
import type { SpecView } from './view.ts';

const CILIUM: SpecPath = ['spec', 'networking', 'cilium'];

/** Reports settings for a component that the cluster does not run. */
export function* checkPodNetwork({ spec }: SpecView): Iterable<SpecFinding> {
  const { cni = 'flannel', cilium } = spec.networking ?? {};
  const network = cni === 'none' ? 'your own' : cni;
  if (cni !== 'cilium' && spec.security?.networkPolicy?.default === 'deny') {
    const message = `spec.security.networkPolicy needs Cilium, and the pod network is ${network}`;
    const fix = 'write: networking: { cni: cilium }, or remove this setting';
    yield invalid(['spec', 'security', 'networkPolicy'], message, fix, { at: 'key' });
  }
  if (cilium === undefined) return;
  if (cni !== 'cilium') {
    const message = `spec.networking.cilium has no effect: the pod network is ${network}`;
    yield invalid(CILIUM, message, 'write: cni: cilium, or remove these settings', { at: 'key' });
  } else if (cilium?.kubeProxyReplacement === true && spec.kubeProxy !== undefined) {
    const message = 'spec.kubeProxy has no effect: Cilium serves Services, and there is no kube-proxy';
    const fix = 'remove it, or write: kubeProxyReplacement: false';
    yield invalid(['spec', 'kubeProxy'], message, fix, { at: 'key' });
  }
}

export function* checkAllowedSources({ spec }: SpecView): Iterable<SpecFinding> {
  const { allowedSources, cilium } = spec.networking ?? {};
  for (const [index, written] of (allowedSources ?? []).entries()) {
    if (typeof written !== 'string') continue;
    const meant = networkOf(written);
    if (meant === written) continue;
    const fix = meant === undefined ? 'write a network as ADDRESS/LENGTH' : `write: ${meant}`;
    yield invalid(
      ['spec', 'networking', 'allowedSources', index],
      `"${written}" is not the address of a network with its prefix length`,
      fix,
    );
  }
  if (cilium?.kubeProxyReplacement !== true || !isMap(cilium.extraConfig) || allowedSources?.includes('0.0.0.0/0'))
    return;
  for (const key of keysAgainstFilter(cilium.extraConfig)) {
    const message = `with ${key}, quorate cannot close pod IPs to other networks`;
    const fix = 'remove it, or write below spec.networking: allowedSources: [0.0.0.0/0, "::/0"]';
    yield warning([...CILIUM, 'extraConfig', key], message, fix, { at: 'key' });
  }
}

/** In its usual spelling, without host bits. */
function networkOf(text: string): string | undefined {
  if (parseIPv4(text) !== undefined) return `${text}/32`;
  if (canonicalIPv6(text) !== undefined) return `${canonicalIPv6(text)}/128`;
  const ipv4 = parseCidr(text);
  return ipv4 ? formatCidr(ipv4) : /\/\d+$/.test(text) ? parseCidr6(text)?.network : undefined;
}

const RESERVED_UDP_PORTS: Readonly<Record<number, string>> = {
  [MEMBERLIST_PORT]: 'MetalLB',
  [SECOND_VXLAN_PORT]: 'a migration from flannel to Cilium',
};

export function* checkVxlanPort({ spec }: SpecView): Iterable<SpecFinding> {
  const { cni, cilium, vxlanPort } = spec.networking ?? {};
  if (typeof vxlanPort !== 'number') return;
  const path = ['spec', 'networking', 'vxlanPort'];
  const user = RESERVED_UDP_PORTS[vxlanPort];
  if (cni === 'none' || cilium?.routing === 'native') {
    const why = cni === 'none' ? 'the pod network is your own' : 'native routing has no tunnels';
    yield invalid(path, `spec.networking.vxlanPort has no effect: ${why}`, 'remove it', { at: 'key' });
  } else if (user !== undefined) {
    yield invalid(path, `UDP port ${vxlanPort} is reserved for ${user}`, 'write: vxlanPort: 8423');
  }
}

/** Names the parts of a fast failover that the file asks for, and that the pod network cannot have. */
export function* checkFailoverLimits({ spec, omitted }: SpecView): Iterable<SpecFinding> {
  if ('applicationFailover' in omitted && spec.tcpTimeouts === undefined) return;
  const path = ['spec', 'networking', 'cni'];
  const guide = 'docs/guides/connections.md#with-another-pod-network';
  if (spec.networking?.cilium?.kubeProxyReplacement === true && spec.applicationFailover === 'fast') {
    const message =
      "with Cilium's kubeProxyReplacement, a new connection to a dead node's pod is not retried at another endpoint, and an operator can lose its lease when its API server loses power";
    yield warning(path, message, `keep kube-proxy in a new cluster, or let clients retry (${guide})`);
  } else if (spec.networking?.cni === 'none' && wantsShortTcpTimeouts(spec)) {
    const message =
      "with your own pod network, connections to a dead node's pods are not closed, and hang for 15 minutes or more";
    yield warning(path, message, `give clients timeouts of their own (${guide}), and write: tcpTimeouts: kernel`);
  }
}
