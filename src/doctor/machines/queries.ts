// DNS and ARP queries from the machines. They can take seconds and only cause warnings, so `up` sends none.
import { PROBE_CONCURRENCY } from '../../cluster/network/network.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { runScript } from '../../node/scripts/script.ts';
import { dnsServersToQuery } from './dns.ts';
import { virtualIpToQuery } from './owner.ts';
import queryArp from './query-arp.sh';
import queryDns from './query-dns.sh';
import { type MachineCheckInput, type QueryResults, reachableMachines } from './types.ts';

/** Throws only ABORTED. */
export async function withQueries(
  ctx: Context,
  fleet: Pick<Fleet, 'machine'>,
  input: MachineCheckInput,
): Promise<MachineCheckInput> {
  const entries = await mapLimit(reachableMachines(input), PROBE_CONCURRENCY, async (seen) => {
    const machine = fleet.machine(seen.machine.name);
    const [dns, arp] = await Promise.all([
      query(ctx, machine, queryDns, dnsServersToQuery(seen)),
      query(ctx, machine, queryArp, virtualIpToQuery(input, seen)),
    ]);
    return [seen.machine.name, { dns, arp }] as const;
  });
  return { ...input, queries: Object.fromEntries(entries) };
}

async function query(
  ctx: Context,
  machine: Machine,
  script: string,
  addresses: readonly string[],
): Promise<QueryResults> {
  const entries = await Promise.all(
    addresses.map(async (address) => {
      const options = { timeoutMs: 30_000 };
      const result = await runScript(ctx, machine, script, [address], options).catch(() => throwIfAborted(ctx));
      const word = result ? result.stdout.trim() : '';
      return word === 'responds' || word === 'silent' ? [[address, word] as const] : [];
    }),
  );
  return Object.fromEntries(entries.flat());
}
