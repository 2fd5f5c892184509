// Refuses to move a copy of a host while its original runs. Both would vote, or run one Node's pods, under one name.

import type { Observation } from '../../cluster/observed.ts';
import { hasMoved, type Move, type MovingHost } from '../../cluster/view/moved-hosts.ts';
import { runsEtcd } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { findByName } from '../../core/per-object.ts';
import { isPresent } from '../../core/reading.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { readHeartbeat, watchLease } from '../fencing/signs-of-life.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { isStopped } from './host.ts';
import { type Original, probeOldAddresses } from './old-addresses.ts';

type Tools = Pick<Toolbox, 'fleet' | 'probe' | 'kube'>;

/**
 * A copy that runs looks like its original, so this finds more once the moved hosts have stopped. Leases count only if
 * `observed` has the API. Throws ETCD_QUORUM_AT_RISK, MACHINE_UNFIT, COMMAND_FAILED.
 */
export async function refuseRunningOriginals(
  ctx: Context,
  tools: Tools,
  observed: Observation,
  move: Move,
): Promise<void> {
  const found = await probeOldAddresses(ctx, tools, move);
  const originals = found.length > 0 ? found : await watchLeases(ctx, tools, observed, move);
  if (originals.length > 0) throw refusal(tools.fleet.spec, originals);
}

/** Finds an original behind any firewall, as long as it reaches the API. */
async function watchLeases(ctx: Context, tools: Tools, { kube }: Observation, move: Move): Promise<Original[]> {
  if (!isPresent(kube)) return [];
  const stopped = move.hosts.flatMap((host) => {
    const node = findByName(kube.nodes, host.machine.name);
    return node !== undefined && hasMoved(host) && isStopped(host.facts) ? { host, node } : [];
  });
  if (stopped.length === 0) return [];
  const client = await tools.kube(ctx);
  const watched = stopped.map(async ({ host, node }) => {
    const isRenewed = await watchLease(ctx, client, node, await readHeartbeat(client, node.name));
    const sign = 'another kubelet renews its Lease';
    return isRenewed ? [{ host, address: host.former.join(' or '), sign }] : [];
  });
  return (await Promise.all(watched)).flat();
}

function refusal(spec: ClusterSpec, all: readonly Original[]): QuorateError {
  const originals = all.filter((one) => all.find(({ host }) => host === one.host) === one);
  const nameOf = ({ machine }: MovingHost) => machine.name;
  const addresses = originals.map(({ address }) => address);
  const hasMember = originals.some(({ host }) => runsEtcd(spec, host.machine));
  const risk = hasMember
    ? 'two copies of its etcd members could form two quorums'
    : 'two hosts would run the pods of one Node';
  const lines = originals.map(({ host, sign }) => `  the original of ${nameOf(host)}: ${sign}`);
  const kept = originals.map(({ host, address }) => `${address} for ${nameOf(host)}`).join(' and ');
  const again = `copy their disks again ${hasMember ? 'because they have newer writes' : 'if they have local volumes'}`;
  return new QuorateError(
    hasMember ? 'ETCD_QUORUM_AT_RISK' : 'MACHINE_UNFIT',
    [`this cluster still runs at ${addresses.join(', ')}: ${risk}`, ...lines].join('\n'),
    {
      hint: `shut the original hosts down for good, and ${again}; or shut the copies down, and keep ${kept} in cluster.yaml; then: quorate up`,
      data: { addresses, machines: originals.map(({ host }) => nameOf(host)) },
    },
  );
}
