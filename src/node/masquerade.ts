// nftables: how quorate replaces a table, and masquerading for pod egress.

import { isDualStack } from '../spec/network/dual-stack.ts';
import type { ClusterSpec } from '../spec/types.ts';

/** Replaces the table in one transaction. The declaration lets `delete` succeed if there is none yet. */
export function replaceTable(family: string, name: string, body: string): string {
  return `#!/usr/sbin/nft -f
# Written by quorate. Loading it again replaces the table in one transaction.
table ${family} ${name}
delete table ${family} ${name}

table ${family} ${name} {
${body}}
`;
}

/** Traffic that leaves the pod network gets the machine's address. */
export function masqueradeRules(spec: ClusterSpec): string {
  const { podSubnet, podSubnetV6, apiServiceIP } = spec.networking;
  const ipv6 = podSubnetV6 === undefined ? '' : natTable('ip6', [masquerade('ip6', podSubnetV6, 'ff00::/8')]);
  // Until kube-proxy has its rules, a SYN would leave the node, and conntrack would send its retransmissions after it.
  const awaitProxy = `ip saddr ${podSubnet} ip daddr ${apiServiceIP} drop`;
  return natTable('ip', [awaitProxy, masquerade('ip', podSubnet, '224.0.0.0/4')]) + ipv6;
}

/** nftables' names for the address families of pods and Services. */
export function tableFamilies(spec: ClusterSpec): readonly string[] {
  return isDualStack(spec) ? ['ip', 'ip6'] : ['ip'];
}

function masquerade(family: string, pods: string, multicast: string): string {
  return `${family} saddr ${pods} ${family} daddr != { ${pods}, ${multicast} } masquerade fully-random`;
}

function natTable(family: string, rules: readonly string[]): string {
  return replaceTable(
    family,
    'quorate_masquerade',
    `    chain postrouting {
        type nat hook postrouting priority srcnat; policy accept;
${rules.map((rule) => `        ${rule}`).join('\n')}
    }
`,
  );
}
