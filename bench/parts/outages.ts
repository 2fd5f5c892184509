// What clients notice when a control plane reboots, loses a process, or loses power.
import { COMPONENT_LEASES, machineOfHolder } from '../../src/cluster/kube/elections.ts';
import type { Context } from '../../src/core/context.ts';
import { sleep, waitFor } from '../../src/core/time/wait.ts';
import { apiClient } from '../../src/drills/probes/api.ts';
import type { Fleet } from '../../src/machines/fleet.ts';
import { API_SERVER_PORT } from '../../src/spec/network/ports.ts';
import type { MachineSpec } from '../../src/spec/types.ts';
import { type Api, openApi, readLease } from '../api.ts';
import { watchFinish } from '../finish-line.ts';
import { providerOf } from '../machines.ts';
import { type Figures, say } from '../report.ts';
import { findPlanes, gatherLeases, moveEtcdLeader, type Planes } from '../roles.ts';
import type { Tool } from '../tool.ts';
import { whileWriting } from '../writers.ts';

/** Longer than the health checks of both load balancers need. */
const AFTERMATH_MS = 8_000;

/** Leaves the cluster highly available. */
export async function measureOutages(ctx: Context, fleet: Fleet, tool: Tool): Promise<Figures> {
  const api = await openApi(ctx, fleet);
  const during = async (title: string, victim: MachineSpec, event: () => Promise<unknown>): Promise<Figures> => {
    await watchFinish(ctx, fleet);
    say(`  ${title}: ${victim.name}`);
    const { fresh, kept } = await whileWriting(ctx, api, { intervalMs: 50, server: victim.address }, async () => {
      await event();
      await sleep(AFTERMATH_MS, ctx);
    });
    return {
      [`${title}: new connections, s`]: fresh.gapMs / 1000,
      [`${title}: kept connection, s`]: kept.gapMs / 1000,
      [`${title}: failed requests`]: fresh.failed + kept.failed,
    };
  };
  const kill = (title: string, victim: MachineSpec, program: string) =>
    during(title, victim, () => fleet.machine(victim.name).exec(ctx, ['pkill', '-KILL', '-x', program]));

  const planes = await findPlanes(ctx, fleet);
  await gatherLeases(ctx, api, planes);
  await moveEtcdLeader(ctx, fleet, planes.holder);
  let leases: Figures = {};
  const reboot = await during('planned reboot', planes.holder, async () => {
    const gaps = COMPONENT_LEASES.map(async (name) => [
      `planned reboot: no leading ${name}, s`,
      (await leaseGapMs(ctx, api, planes, name)) / 1000,
    ]);
    const [rows] = await Promise.all([Promise.all(gaps), tool.reboot(ctx, fleet, planes.holder)]);
    leases = Object.fromEntries(rows);
  });

  const server = await kill('API server killed', planes.others[0], 'kube-apiserver');
  await moveEtcdLeader(ctx, fleet, planes.others[1]);
  const etcd = await kill('etcd leader killed', planes.others[1], 'etcd');

  await watchFinish(ctx, fleet);
  const { holder, others } = await findPlanes(ctx, fleet);
  await moveEtcdLeader(ctx, fleet, others[0]);
  const power = await during('virtual IP loses power', holder, () => providerOf(fleet).kill(ctx, fleet.spec, holder));
  await providerOf(fleet).start(ctx, fleet.spec, holder);
  await watchFinish(ctx, fleet);
  return { ...power, ...server, ...etcd, ...reboot, ...leases };
}

/** From the holder's last renewal until the next leader acquires the lease. All machines share one clock. */
async function leaseGapMs(ctx: Context, api: Api, { holder, others }: Planes, name: string): Promise<number> {
  const client = apiClient(api.identity, others[0].address, API_SERVER_PORT, 'reused');
  try {
    let last = await readLease(client, name);
    if (machineOfHolder(last.holderIdentity) !== holder.name) throw new Error(`${holder.name} does not hold ${name}`);
    let next = last;
    await waitFor(ctx, { condition: `${name} has a new leader`, deadlineMs: 300_000, intervalMs: 200 }, async () => {
      next = await readLease(client, name);
      if (next.holderIdentity === last.holderIdentity) last = next;
      return (next !== last && Boolean(next.holderIdentity)) || 'no other process holds its lease';
    });
    return Date.parse(next.acquireTime ?? '') - Date.parse(last.renewTime ?? '');
  } finally {
    client.close();
  }
}
