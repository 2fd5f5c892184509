// Defragments one member with the script of the weekly timer.

import { LARGE_REQUEST_OPTIONS } from '../../cluster/etcd/deadline.ts';
import { readEtcd } from '../../cluster/etcd/etcdctl.ts';
import { mayDisrupt } from '../../cluster/etcd/quorum.ts';
import type { ObservedEtcd } from '../../cluster/etcd/types.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import { defragmentScript } from '../../node/jobs/defragmentation.ts';
import { runScript } from '../../node/scripts/script.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import type { Toolbox } from '../plan/toolbox.ts';

const SPARE_DEADLINE_MS = 60_000;

export interface DefragResult {
  readonly name: string;
  readonly id: string;
  readonly beforeBytes: number;
  readonly afterBytes: number;
  readonly durationMs: number;
}

/** Returns when the member has caught up. Call it after the quorum gate. Throws COMMAND_FAILED, ETCD_UNAVAILABLE. */
export async function defragMember(ctx: Context, tools: Toolbox, machine: MachineSpec): Promise<DefragResult> {
  const { spec } = tools.fleet;
  const remote = tools.fleet.machine(machine.name);
  // The gate allows restarting an unreachable member, but defragmenting needs a member that responds.
  await awaitSpare(ctx, spec, remote);
  const before = await readMember(ctx, spec, remote);
  // The script may wait that long for the rewrite, and again until the member has caught up.
  const options = { timeoutMs: 2 * LARGE_REQUEST_OPTIONS.timeoutMs };
  const { stdout } = await runScript(ctx, remote, defragmentScript(spec), [machine.name], options);
  const after = await readMember(ctx, spec, remote);
  const sizes = { beforeBytes: before.sizeBytes, afterBytes: after.sizeBytes };
  return { name: machine.name, id: before.id, ...sizes, durationMs: Number(stdout) };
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

async function readMember(
  ctx: Context,
  spec: ClusterSpec,
  remote: Machine,
): Promise<{ id: string; sizeBytes: number }> {
  const { member } = clusterView(spec, { etcd: await readEtcd(ctx, [remote]) }).machine(remote.name);
  if (member?.status === undefined)
    throw new QuorateError('ETCD_UNAVAILABLE', `the etcd member on ${remote.name} reports no status`);
  return { id: member.id, sizeBytes: member.status.dbSizeBytes };
}
