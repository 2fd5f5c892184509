// nftables chains for networking.allowedSources. Nodes forward packets, so any neighbour could route through them.
import { type SourceRule, sourceEnforcerOf, sourceRules } from '../../spec/network/allowed-sources.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../../spec/types.ts';

/** Interfaces of pods and tunnels. Their packets come from the cluster or its mesh, whatever the source address. */
export const INNER_INTERFACES: readonly string[] = ['lo', 'veth*', 'cni0', 'flannel*', 'cilium_*', 'lxc*', 'cali*'];

function chain(name: string, rules: readonly string[]): string {
  return `    chain ${name} {\n${rules.map((rule) => `        ${rule}\n`).join('')}    }\n`;
}

/** Before DNAT, where a packet for a NodePort, a Service address or a hostPort still has that destination. */
export function sourceChains(spec: ClusterSpec): string {
  if (sourceEnforcerOf(spec) !== 'nftables') return '';
  const rules = sourceRules(spec);
  const check = [
    ...INNER_INTERFACES.map((name) => `iifname "${name}" accept`),
    ...rules.flatMap(acceptSources),
    'counter drop',
  ];
  const entry = [
    'type filter hook prerouting priority mangle; policy accept;',
    'ct state established,related accept',
    ...rules.map(({ family, destinations }) => `${family} daddr { ${destinations.join(', ')} } goto allowed_sources`),
  ];
  return chain('allowed_sources', check) + chain('prerouting', entry);
}

/** A rule for each network, because older versions of nft refuse a set with overlaps. */
function acceptSources({ family, sources }: SourceRule): readonly string[] {
  const addresses = sources.filter((source) => !source.includes('/'));
  const matches = [`{ ${addresses.join(', ')} }`, ...sources.filter((source) => source.includes('/'))];
  return matches.slice(addresses.length === 0 ? 1 : 0).map((match) => `${family} saddr ${match} accept`);
}

/** kube-proxy's default mark for packets that it masquerades. */
const MASQUERADE_MARK = '0x4000';

/** Without tunnels, other nodes admit only the address in cluster.yaml, and the kernel may choose another source. */
export function ownSourceChain(spec: ClusterSpec, machine: MachineSpec): string {
  const { cilium, podSubnet, podSubnetV6 } = spec.networking;
  if (cilium?.routing !== 'native' || !isNode(machine) || sourceEnforcerOf(spec) === undefined) return '';
  const rules = sourceRules(spec).flatMap(({ family }) => {
    const [pods, address] = family === 'ip' ? [podSubnet, machine.address] : [podSubnetV6, machine.address6];
    const senders = ['fib saddr type local', `meta mark & ${MASQUERADE_MARK} == ${MASQUERADE_MARK}`];
    const toPods = `${family} daddr ${pods} ${family} saddr != { ${pods}, ${address} }`;
    return senders.map((sender) => `${toPods} ${sender} snat ${family} to ${address}`);
  });
  return chain('own_source', [
    'type nat hook postrouting priority srcnat - 1; policy accept;',
    ...INNER_INTERFACES.map((name) => `oifname "${name}" accept`),
    ...rules,
  ]);
}
