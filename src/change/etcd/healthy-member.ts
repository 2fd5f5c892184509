// Picks a healthy voter to send etcd membership changes to, and removes members.

import { isMemberAt, memberOf } from '../../cluster/etcd/members.ts';
import { removeMember } from '../../cluster/etcd/membership.ts';
import type { ObservedEtcd, ObservedMember } from '../../cluster/etcd/types.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { isUnread } from '../../core/reading.ts';
import { firstLine } from '../../core/text.ts';
import { throwIfAborted, waitFor } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import { ETCD_PEER_PORT } from '../../spec/network/ports.ts';
import type { MachineSpec } from '../../spec/types.ts';
import type { Toolbox } from '../plan/toolbox.ts';

/** An election takes seconds, on a busy host half a minute. */
const ANSWER_DEADLINE_MS = 60_000;

interface RunningEtcd {
  readonly members: ObservedEtcd['members'];
  readonly own?: ObservedMember;
  readonly via: Machine;
}

/** Waits until etcd answers. Throws WAIT_TIMED_OUT, ETCD_UNAVAILABLE. */
export async function awaitHealthyEtcd(ctx: Context, tools: Toolbox, machine: MachineSpec): Promise<RunningEtcd> {
  const { members } = await awaitEtcd(ctx, tools);
  const own = memberOf(members, machine);
  const via = voterAmong(tools, members, own?.id, machine.name);
  if (via === undefined)
    throw new QuorateError('ETCD_UNAVAILABLE', `no voting etcd member is reachable apart from ${machine.name}`);
  return { members, own, via };
}

/**
 * A machine whose member answers and votes, other than the member `except`. Throws WAIT_TIMED_OUT, ETCD_UNAVAILABLE.
 */
export async function findHealthyVoter(
  ctx: Context,
  tools: Toolbox,
  except?: string,
): Promise<{ readonly etcd: ObservedEtcd; readonly via: Machine }> {
  const etcd = await awaitEtcd(ctx, tools);
  const via = voterAmong(tools, etcd.members, except);
  if (via === undefined)
    throw new QuorateError('ETCD_UNAVAILABLE', 'no other voting etcd member is reachable on a known machine');
  return { etcd, via };
}

/**
 * Removes a member. Connections to an unreachable member are closed first: writing to a dead machine blocks the
 * leader's heartbeats for 5 s per stream (rafthttp, Transport.RemovePeer). Throws ETCD_QUORUM_AT_RISK if etcd refuses.
 */
export async function removeEtcdMember(
  ctx: Context,
  tools: Toolbox,
  members: ObservedEtcd['members'],
  { member, via }: { readonly member: ObservedMember; readonly via: Machine },
): Promise<void> {
  if (member.status === undefined) await cutStreams(ctx, tools, members, member);
  await removeMember(ctx, via, member.id);
}

/** Best effort: without INET_DIAG_DESTROY in the kernel, the removal may cost an election. */
async function cutStreams(
  ctx: Context,
  { fleet }: Toolbox,
  members: ObservedEtcd['members'],
  unreachable: ObservedMember,
): Promise<void> {
  const addresses = unreachable.peerURLs.map((url) => new URL(url).hostname);
  const others = fleet.machines.filter(({ address }) =>
    members.some((member) => member.status !== undefined && isMemberAt(member, address)),
  );
  const ports = ['(', 'sport', '=', `:${ETCD_PEER_PORT}`, 'or', 'dport', '=', `:${ETCD_PEER_PORT}`, ')'];
  await Promise.allSettled(
    others.flatMap(({ name }) =>
      addresses.map((address) =>
        fleet.machine(name).exec(ctx, ['ss', '-K', '-t', 'dst', address, ...ports], { allowFailure: true }),
      ),
    ),
  );
  throwIfAborted(ctx);
}

async function awaitEtcd(ctx: Context, tools: Toolbox): Promise<ObservedEtcd> {
  let seen: ObservedEtcd | undefined;
  await waitFor(ctx, { condition: 'etcd answers', deadlineMs: ANSWER_DEADLINE_MS, intervalMs: 1_000 }, async () => {
    const { etcd } = await tools.observe(ctx, ['etcd']);
    if (isUnread(etcd)) return firstLine(etcd.unread.message);
    seen = etcd;
    return seen !== undefined || 'no member answers';
  });
  return seen ?? { members: [], alarms: [] };
}

function voterAmong(
  { fleet }: Toolbox,
  members: ObservedEtcd['members'],
  exceptId?: string,
  exceptName?: string,
): Machine | undefined {
  const voters = members.filter(({ id, isLearner, status }) => id !== exceptId && !isLearner && status !== undefined);
  const via = fleet.machines.find(
    ({ name, address }) => name !== exceptName && voters.some((member) => isMemberAt(member, address)),
  );
  return via === undefined ? undefined : fleet.machine(via.name);
}
