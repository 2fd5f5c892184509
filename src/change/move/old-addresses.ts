// Looks for the original of a host that was copied instead of moved. Both would vote under one name.

import { runProbe } from '../../cluster/failover/probe.ts';
import type { Move } from '../../cluster/moved-hosts.ts';
import { readServingFacts } from '../../cluster/observe/served.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { hostPort } from '../../core/host-port.ts';
import type { Machine } from '../../machines/machine.ts';
import { certificatesIn, isIssuedBy } from '../../pki/inspect.ts';
import { certificatePath } from '../../pki/names.ts';
import { API_SERVER_PORT, ETCD_CLIENT_PORT } from '../../spec/ports.ts';
import type { Toolbox } from '../toolbox.ts';

/** The original's firewall opens etcd only to members that have not moved, and the peer port may be redirected. */
const PORTS = [ETCD_CLIENT_PORT, API_SERVER_PORT];

/** Probes from every member, and from this host. Throws ETCD_QUORUM_AT_RISK, COMMAND_FAILED. */
export async function refuseRunningOriginals(
  ctx: Context,
  tools: Pick<Toolbox, 'fleet' | 'probe'>,
  { hosts, others, members }: Move,
): Promise<void> {
  const held = new Set([...hosts, ...others].flatMap(({ facts }) => facts.addresses));
  const old = members.flatMap(({ former }) => former).filter((address) => !held.has(address));
  if (old.length === 0) return;
  const found = await Promise.all([
    ...old.map(async (address) => {
      // Any HTTP status has come from a server that the cluster's CA has certified.
      const { ready, status } = await tools.probe(ctx, address);
      return ready || status !== undefined ? [address] : [];
    }),
    ...members.map(({ machine, facts }) => {
      const cas = ['ca', 'etcd/ca'].flatMap((name) => certificatesIn(facts.certificates[certificatePath(name)] ?? ''));
      return addressesServing(ctx, tools.fleet.machine(machine.name), old, cas);
    }),
  ]);
  const addresses = [...new Set(found.flat())];
  if (addresses.length === 0) return;
  const text = `this cluster still runs at ${addresses.join(', ')}: two copies of its etcd members could form two quorums`;
  throw new QuorateError('ETCD_QUORUM_AT_RISK', text, {
    hint: 'shut the original hosts down for good, and copy their disks again, because they have newer writes; then: quorate up',
    data: { addresses },
  });
}

/** The addresses that present a certificate of one of the CAs. Other people's hosts may have them by now. */
async function addressesServing(
  ctx: Context,
  from: Machine,
  addresses: readonly string[],
  cas: readonly string[],
): Promise<readonly string[]> {
  const places = addresses.flatMap((name) =>
    PORTS.map((port) => ({ name, probe: `${name} ${port}`, target: hostPort(name, port) })),
  );
  const probes = places.map(({ probe }) => probe);
  const answers = await runProbe(ctx, from, probes);
  if (probes.some((probe) => !answers.has(probe))) {
    throw new QuorateError('COMMAND_FAILED', `${from.name} could not probe the old addresses of the etcd members`, {
      hint: 'check the host: quorate doctor; then: quorate up',
    });
  }
  const open = places.filter(({ probe }) => answers.get(probe) === 'reached');
  if (open.length === 0) return [];
  const { presented } = await readServingFacts(ctx, from, open);
  return open.flatMap(({ name, target }) => {
    const pem = presented[target];
    return pem !== undefined && cas.some((ca) => isIssuedBy(pem, ca)) ? name : [];
  });
}
