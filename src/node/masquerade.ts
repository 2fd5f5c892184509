// nftables: how quorate replaces a table, and masquerading for pod egress.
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
  const pods = spec.networking.podSubnet;
  return replaceTable(
    'ip',
    'quorate_masquerade',
    `    chain postrouting {
        type nat hook postrouting priority srcnat; policy accept;
        ip saddr ${pods} ip daddr != { ${pods}, 224.0.0.0/4 } masquerade fully-random
    }
`,
  );
}
