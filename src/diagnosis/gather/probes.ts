// Probes between machines, and of what only a machine can tell: damaged etcd data and missing volumes.
// Also finds the pods that wait for a fence.

import { probePathFaults } from '../../cluster/network/path-faults.ts';
import { findDamagedMembers } from '../../cluster/observe/damaged-members.ts';
import type { RunningInspection } from '../../cluster/observe/inspect-cluster.ts';
import { observe } from '../../cluster/observe/observe.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import { inspectionRequests } from '../../doctor/machines/connections.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { etcdMachines } from '../../spec/types.ts';
import { cutOffMembers } from '../examination.ts';
import type { Probes } from '../gathered.ts';
import { heldPods } from './held-pods.ts';
import { lostVolumes } from './volumes.ts';

/** `suspectsIn`: more machines whose paths to the control plane are probed. Throws only ABORTED. */
export async function probe(
  ctx: Context,
  fleet: Fleet,
  { observed, inspected }: RunningInspection,
  suspectsIn: (whole: Observation) => readonly string[] = () => [],
): Promise<Probes> {
  const [found, volumes, held] = await Promise.all([
    inspected.then((whole) => probeTrouble(ctx, fleet, whole, suspectsIn(whole))),
    orUnchecked(ctx, 'local volumes', lostVolumes(ctx, fleet, observed)),
    orUnchecked(ctx, 'the pods of lost nodes', heldPods(ctx, fleet, observed)),
  ]);
  return { ...found, volumes, heldPods: held };
}

async function probeTrouble(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  suspects: readonly string[],
): Promise<Omit<Probes, 'volumes'>> {
  const hasLeader = clusterView(fleet.spec, observed).leader !== undefined;
  const [probed, faults, damagedMembers] = await Promise.all([
    probePeers(ctx, fleet, observed),
    probePathFaults(ctx, fleet, observed, [...cutOffMembers(fleet.spec, observed), ...suspects]),
    hasLeader ? [] : findDamagedMembers(ctx, fleet, observed),
  ]);
  return { probed, faults, damagedMembers };
}

function orUnchecked<T>(ctx: Context, what: string, found: Promise<readonly T[]>): Promise<readonly T[]> {
  return found.catch((error: unknown) => {
    throwIfAborted(ctx);
    ctx.emit('warning', { text: `${what} were not checked: ${firstLine(messageOf(error))}`, isLeftUndone: true });
    return [];
  });
}

/** Probes connections between etcd machines if a member has no leader. */
async function probePeers(ctx: Context, fleet: Fleet, observed: Observation): Promise<Observation> {
  const { spec } = fleet;
  if (cutOffMembers(spec, observed).length === 0) return observed;
  const requests = Object.entries(inspectionRequests(spec, { onlyNew: false, diskMs: 0 }));
  const inspections = Object.fromEntries(
    requests.filter(([name]) => etcdMachines(spec).some((one) => one.name === name)),
  );
  // A machine that has not responded would cost its timeout again.
  const reached = spec.machines.filter(({ name, role }) => role !== 'worker' && observed.machines[name]?.facts);
  const probed = await observe(ctx, { ...fleet, machines: reached }, { parts: [], inspections, skipPins: true });
  return { ...observed, machines: { ...observed.machines, ...probed.machines } };
}
