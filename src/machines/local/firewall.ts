// Lets a cluster's machines reach other networks: an nftables table for each cluster, and exceptions in iptables.

import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import { runCommand } from '../../core/processes/command.ts';

const tableName = (bridge: string) => `quorate-${bridge}`;

/**
 * Masquerades packets that leave the subnet, and forwards them. Clamps the segment size of TCP, because the uplink's
 * MTU may be smaller than the machines' (nft(8), "tcp option maxseg size set rt mtu"). Rejects packets for the
 * `internal` subnets: until kube-proxy and the pod network run, machines send them to their default route. Packets for
 * `peers` keep their source, by which the other clusters of a mesh know them.
 */
export function natRules(
  bridge: string,
  subnet: string,
  internal: readonly string[],
  peers: readonly string[] = [],
): string {
  const table = `table ip ${tableName(bridge)}`;
  return `${table}
delete ${table}
${table} {
  chain postrouting {
    type nat hook postrouting priority srcnat; policy accept;
${peers.map((peer) => `    ip daddr ${peer} return comment "peer ${peer}"\n`).join('')}    ip saddr ${subnet} oifname != "${bridge}" masquerade
  }
  chain forward {
    type filter hook forward priority filter; policy accept;
    iifname "${bridge}" oifname != "${bridge}" ip daddr { ${internal.join(', ')} } counter reject
    iifname "${bridge}" oifname != "${bridge}" tcp flags syn tcp option maxseg size set rt mtu
    oifname "${bridge}" iifname != "${bridge}" tcp flags syn tcp option maxseg size set rt mtu
    iifname "${bridge}" accept
    oifname "${bridge}" accept
  }
}
`;
}

/** Replaces an older table in the same transaction. */
export async function ensureNat(
  ctx: Context,
  bridge: string,
  subnet: string,
  internal: readonly string[],
  peers: readonly string[] = [],
): Promise<void> {
  await runCommand(ctx, ['nft', '-f', '-'], { stdin: natRules(bridge, subnet, internal, peers) });
  // Needed even while the FORWARD policy is ACCEPT: Docker may start later.
  for (const rule of await missingRules(ctx, bridge)) await iptables(ctx, ['-I', 'FORWARD', ...rule]);
}

/** Only ensureNat writes the table, and only its peers can change. */
export async function hasNat(ctx: Context, bridge: string, peers: readonly string[] = []): Promise<boolean> {
  const { exitCode, stdout } = await runCommand(ctx, ['nft', 'list', 'table', 'ip', tableName(bridge)], {
    allowFailure: true,
  });
  if (exitCode !== 0 || (stdout.match(/(?<="peer )[^"]+/g) ?? []).join() !== peers.join()) return false;
  return !(await dropsForwarded(ctx)) || (await missingRules(ctx, bridge)).length === 0;
}

async function missingRules(ctx: Context, bridge: string): Promise<readonly (readonly string[])[]> {
  const missing = [];
  for (const rule of forwardRules(bridge))
    if ((await iptables(ctx, ['-C', 'FORWARD', ...rule])).exitCode !== 0) missing.push(rule);
  return missing;
}

/** Idempotent. */
export async function removeNat(ctx: Context, bridge: string): Promise<void> {
  const table = `table ip ${tableName(bridge)}`;
  await runCommand(ctx, ['nft', '-f', '-'], { stdin: `${table}\ndelete ${table}\n` });
  for (const rule of forwardRules(bridge)) await iptables(ctx, ['-D', 'FORWARD', ...rule]);
}

const forwardRules = (bridge: string) =>
  ['-i', '-o'].map((side) => [side, bridge, '-m', 'comment', '--comment', tableName(bridge), '-j', 'ACCEPT']);

/** Docker sets the policy of iptables' FORWARD chain to DROP, which no other table can override. */
async function dropsForwarded(ctx: Context): Promise<boolean> {
  return (await iptables(ctx, ['-S', 'FORWARD'])).stdout.startsWith('-P FORWARD DROP');
}

async function iptables(ctx: Context, args: readonly string[]): Promise<{ exitCode: number; stdout: string }> {
  try {
    return await runCommand(ctx, ['iptables', '-w', '5', ...args], { allowFailure: true });
  } catch (error) {
    if (hasCode(error, 'COMMAND_NOT_FOUND')) return { exitCode: 127, stdout: '' };
    throw error;
  }
}
