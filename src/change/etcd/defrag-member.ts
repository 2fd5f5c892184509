// Defragments one member while load balancers keep clients away from its API server.

import { databaseDeadlineMs } from '../../cluster/etcd/deadline.ts';
import { readEtcd } from '../../cluster/etcd/etcdctl.ts';
import { defragment } from '../../cluster/etcd/maintenance.ts';
import { mayDisrupt } from '../../cluster/etcd/quorum.ts';
import type { ObservedEtcd } from '../../cluster/etcd/types.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec } from '../../spec/types.ts';
import { withoutBalancerTraffic } from '../load-balancers/balancer-rotation.ts';
import { handOverLeadership } from '../machine/hand-over.ts';
import type { Toolbox } from '../plan/toolbox.ts';

const SPARE_DEADLINE_MS = 60_000;

export interface DefragResult {
  readonly name: string;
  readonly id: string;
  readonly beforeBytes: number;
  readonly afterBytes: number;
  readonly durationMs: number;
}

/** Returns when the member has caught up. Call it after the quorum gate. Throws COMMAND_FAILED, WAIT_TIMED_OUT. */
export async function defragMember(ctx: Context, tools: Toolbox, machine: MachineSpec): Promise<DefragResult> {
  const remote = tools.fleet.machine(machine.name);
  // The gate allows restarting an unreachable member, but defragmenting needs a member that responds.
  await awaitSpare(ctx, tools.fleet.spec, remote);
  // A busy leader would block all writes, and then lose an election.
  await handOverLeadership(ctx, remote);
  const before = await awaitCaughtUp(ctx, tools.fleet.spec, remote);
  const work = async () => {
    const start = Date.now();
    await defragment(ctx, remote);
    const durationMs = Date.now() - start;
    return { durationMs, after: await awaitCaughtUp(ctx, tools.fleet.spec, remote) };
  };
  // With a single control plane, clients have nowhere else to go.
  const isBalanced = machine.role === 'control-plane' && controlPlanes(tools.fleet.spec).length > 1;
  const { durationMs, after } = await (isBalanced ? withoutBalancerTraffic(ctx, tools, machine.name, work) : work());
  return { name: machine.name, id: before.id, beforeBytes: before.sizeBytes, afterBytes: after.sizeBytes, durationMs };
}

/** Throws ETCD_QUORUM_AT_RISK unless the others are a quorum without this member. */
async function awaitSpare(ctx: Context, spec: ClusterSpec, remote: Machine): Promise<void> {
  const condition = `etcd has quorum without the member on ${remote.name}`;
  let reason = 'no member answers';
  try {
    await waitFor(ctx, { condition, deadlineMs: SPARE_DEADLINE_MS, intervalMs: 1_000 }, async () => {
      const decision = quorumWithoutMember(spec, await readEtcd(ctx, [remote]), remote.name);
      reason = decision.reason;
      return decision.allowed ? true : reason;
    });
  } catch (error) {
    if (!hasCode(error, 'WAIT_TIMED_OUT')) throw error;
    throw new QuorateError('ETCD_QUORUM_AT_RISK', `cannot defragment the etcd member on ${remote.name}: ${reason}`, {
      cause: error,
    });
  }
}

/** Whether the other members are a quorum without this one. Pure. */
export function quorumWithoutMember(
  spec: ClusterSpec,
  etcd: ObservedEtcd,
  machine: string,
): { allowed: boolean; reason: string } {
  const view = clusterView(spec, { etcd });
  const { member } = view.machine(machine);
  if (member?.status === undefined) return { allowed: false, reason: 'the member does not answer' };
  const voters = view.votes.voters.map((voter) => (voter.name === member.name ? { ...voter, up: true } : voter));
  return mayDisrupt({ ...view.votes, voters }, { kind: 'restart', machine: member.name, outageAccepted: true });
}

/** The member must catch up on the writes that it missed before the next member is defragmented. */
async function awaitCaughtUp(
  ctx: Context,
  spec: ClusterSpec,
  remote: Machine,
): Promise<{ id: string; sizeBytes: number }> {
  let goal: number | undefined;
  let seen: { id: string; sizeBytes: number } | undefined;
  const condition = `the etcd member of ${remote.name} answers and has caught up with the leader`;
  // It may receive a snapshot of the whole database.
  await waitFor(ctx, { condition, deadlineMs: databaseDeadlineMs(), intervalMs: 500 }, async () => {
    const { members, machine } = clusterView(spec, { etcd: await readEtcd(ctx, [remote]) });
    const own = machine(remote.name).member;
    if (own?.status === undefined) return 'the member does not answer';
    goal ??= Math.max(...members.map(({ status }) => status?.raftIndex ?? 0));
    seen = { id: own.id, sizeBytes: own.status.dbSizeBytes };
    if (own.follows === undefined) return 'the member has no leader';
    const applied = own.status.raftAppliedIndex ?? own.status.raftIndex;
    return applied >= goal ? true : `the member has applied ${applied} of ${goal}`;
  });
  if (seen === undefined)
    throw new QuorateError('ETCD_UNAVAILABLE', `the etcd member on ${remote.name} reports no status`);
  return seen;
}
