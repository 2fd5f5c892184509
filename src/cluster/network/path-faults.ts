// Paths on which connections open, and then carry nothing useful. Probed only around machines that seem broken.
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { renderScript, scriptArgv } from '../../node/scripts/script.ts';
import { ETCD_PEER_PORT, KUBELET_PORT } from '../../spec/network/ports.ts';
import { apiServerPortOf } from '../../spec/owners.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../../spec/types.ts';
import { type EndpointStatus, endpointStatusArgv, parseJson, toHex } from '../etcd/etcdctl.ts';
import { respondsLocally } from '../etcd/survivors.ts';
import type { Observation } from '../observed.ts';
import { clusterView, runsEtcd } from '../view/view.ts';
import { PROBE_CONCURRENCY } from './network.ts';
import probeSizes from './probe-sizes.sh';

export interface PathFault {
  /** Machine names. */
  readonly from: string;
  readonly to: string;
  /** Absent: the etcd member of `to` responds on its own machine, and not to `from`. */
  readonly sizes?: { readonly port: number; readonly arrives: number; readonly isLost: number };
}

/** Bytes of payload. The last fills a jumbo frame. */
const SIZES = [16, 500, 1_200, 1_440, 16_000];
/** Of the workers that seem healthy, a few are enough to tell which end is at fault. */
const OTHER_WORKERS = 3;
export const SIZES_SCRIPT: string = renderScript(probeSizes, { SIZES: SIZES.join(' ') });

/** Between each suspect and the control plane, in both directions. Throws only ABORTED. */
export async function probePathFaults(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  suspects: readonly string[],
): Promise<readonly PathFault[]> {
  const { spec } = fleet;
  const all = spec.machines.filter(({ name }) => observed.machines[name]?.facts !== undefined);
  const spare = all.filter(({ name, role }) => role === 'worker' && !suspects.includes(name)).slice(OTHER_WORKERS);
  const reached = all.filter((machine) => !spare.includes(machine));
  const isAsked = (...ends: readonly MachineSpec[]) => ends.some(({ name }) => suspects.includes(name));
  const [bySize, byMember] = await Promise.all([
    mapLimit(reached, PROBE_CONCURRENCY, async (from) => {
      const targets = reached.flatMap((to) => {
        const port = to !== from && isAsked(from, to) ? portBetween(spec, from, to) : undefined;
        return port === undefined ? [] : { to, port };
      });
      if (targets.length === 0) return [];
      const addresses = targets.map(({ to, port }) => `${to.address} ${port}`);
      const output = await run(ctx, fleet, from, scriptArgv(SIZES_SCRIPT, addresses));
      return targets.flatMap(({ to, port }) => sizeFault(from, to, port, output) ?? []);
    }),
    unheardMembers(ctx, fleet, observed, suspects),
  ]);
  return [...bySize.flat(), ...byMember];
}

function portBetween(spec: ClusterSpec, from: MachineSpec, to: MachineSpec): number | undefined {
  if (runsEtcd(spec, from) && runsEtcd(spec, to)) return ETCD_PEER_PORT;
  if (to.role === 'control-plane') return apiServerPortOf(spec);
  return from.role === 'control-plane' && isNode(to) ? KUBELET_PORT : undefined;
}

/** If nothing arrives, the server may be down. Virtual links pass the largest size unsegmented, whatever their MTU. */
export function sizeFault(from: MachineSpec, to: MachineSpec, port: number, output: string): PathFault | undefined {
  const lines = output.split('\n');
  const at = SIZES.findIndex((size) => !lines.includes(`${to.address} ${port} ${size}`));
  const [arrives, isLost] = [SIZES[at - 1], SIZES[at]];
  const isProven = lines.includes(`${to.address} ${port} ${isLost} lost`);
  return arrives && isLost && isProven ? { from: from.name, to: to.name, sizes: { port, arrives, isLost } } : undefined;
}

/** Every etcd machine asks the suspects and its own member at the same time, so that a restart fools nobody. */
async function unheardMembers(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  suspects: readonly string[],
): Promise<readonly PathFault[]> {
  const members = clusterView(fleet.spec, observed).members.flatMap(({ id, machine, clientURLs: [url], status }) =>
    machine && url && observed.machines[machine.name]?.facts?.running.includes('etcd')
      ? { id, machine, url, isSilent: status === undefined && suspects.includes(machine.name) }
      : [],
  );
  const silent = members.filter(({ isSilent }) => isSilent);
  // A member that does not respond on its own machine says nothing about a path.
  const responds = await Promise.all(
    silent.map(({ machine }) => respondsLocally(ctx, fleet.machine(machine.name)).catch(() => throwIfAborted(ctx))),
  );
  if (!responds.includes(true)) return [];
  const heard = await Promise.all(
    members.map(async ({ machine, url }) => {
      const urls = new Set([url, ...silent.map((one) => one.url)]);
      const output = await run(ctx, fleet, machine, endpointStatusArgv([...urls]));
      const statuses = output.startsWith('[') ? parseJson<EndpointStatus[]>(output) : [];
      return statuses.map(({ Status }) => toHex(Status.header?.member_id ?? '0'));
    }),
  );
  const working = members.filter(({ id }, at) => heard[at]?.includes(id));
  return working.flatMap((from) =>
    working
      .filter((to) => to.isSilent && !heard[members.indexOf(from)]?.includes(to.id))
      .map((to) => ({ from: from.machine.name, to: to.machine.name })),
  );
}

async function run(ctx: Context, fleet: Fleet, { name }: MachineSpec, argv: readonly string[]): Promise<string> {
  const options = { timeoutMs: 30_000, allowFailure: true };
  const result = await fleet
    .machine(name)
    .exec(ctx, argv, options)
    .catch(() => throwIfAborted(ctx));
  return result?.stdout ?? '';
}
