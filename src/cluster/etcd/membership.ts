// etcd membership changes. Callers check the quorum gate first; etcd's strict-reconfig-check also protects the quorum.
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { lastLine } from '../../core/text.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { sleep, waitFor } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import { databaseDeadlineMs } from './deadline.ts';
import { etcdctl, parseJson, toHex } from './etcdctl.ts';

const TIMEOUT = { timeoutMs: 20_000 };

/** etcd admits a member only after five seconds of connections to all voters (server.go, HealthInterval). */
const ADMISSION_DEADLINE_MS = 60_000;
const NOT_CONNECTED_YET = /unhealthy cluster/;
/** etcd also refuses a removal for five seconds after a member has reconnected. */
const REMOVE_ATTEMPTS = 8;
const REMOVE_PAUSE_MS = 2_000;

/**
 * Adds a member without a vote. Returns the value for its --initial-cluster. Throws COMMAND_FAILED with etcd's
 * message, and WAIT_TIMED_OUT when the voters are not connected within a minute.
 */
export async function addLearner(ctx: Context, via: Machine, name: string, peerUrl: string): Promise<string> {
  const argv = etcdctl('member', 'add', name, `--peer-urls=${peerUrl}`, '--learner');
  let stdout = '';
  const condition = `etcd accepts ${name} as a learner`;
  const isFinal = (error: unknown) => !NOT_CONNECTED_YET.test(messageOf(error));
  await waitFor(ctx, { condition, deadlineMs: ADMISSION_DEADLINE_MS, intervalMs: 1_000, isFinal }, async () => {
    ({ stdout } = await via.exec(ctx, argv, TIMEOUT));
    return true;
  });
  // Printed for a shell: ETCD_INITIAL_CLUSTER="cp1=https://…,cp4=https://…"
  const cluster = /^ETCD_INITIAL_CLUSTER="([^"]+)"$/m.exec(stdout)?.[1];
  if (cluster !== undefined) return cluster;
  throw new QuorateError('ETCD_UNAVAILABLE', `etcdctl member add ${name} did not print the new member list`);
}

/** etcd's error for a learner that is behind. */
const NOT_IN_SYNC = /can only promote a learner member which is in sync with leader/;

/** false: the learner has not caught up with the leader. */
export async function promoteLearner(ctx: Context, via: Machine, id: string): Promise<boolean> {
  const result = await via.exec(ctx, etcdctl('member', 'promote', id), { ...TIMEOUT, allowFailure: true });
  if (result.exitCode === 0) return true;
  if (NOT_IN_SYNC.test(result.stderr)) return false;
  throw new QuorateError('ETCD_UNAVAILABLE', `etcd did not promote ${id}: ${lastLine(result.stderr)}`);
}

/** Throws ETCD_QUORUM_AT_RISK with etcd's message when it refuses. */
export async function removeMember(ctx: Context, via: Machine, id: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const result = await via.exec(ctx, etcdctl('member', 'remove', id), { ...TIMEOUT, allowFailure: true });
    if (result.exitCode === 0 || /member not found/i.test(result.stderr)) return;
    if (!NOT_CONNECTED_YET.test(result.stderr) || attempt >= scaled(REMOVE_ATTEMPTS))
      throw new QuorateError('ETCD_QUORUM_AT_RISK', `etcd did not remove ${id}: ${lastLine(result.stderr)}`);
    await sleep(REMOVE_PAUSE_MS, ctx);
  }
}

/** Needs a quorum. Throws COMMAND_FAILED. */
export async function updatePeerUrl(ctx: Context, via: Machine, id: string, peerUrl: string): Promise<void> {
  await via.exec(ctx, etcdctl('member', 'update', id, `--peer-urls=${peerUrl}`), TIMEOUT);
}

/** Transfers leadership, so that stopping the old leader causes no election. Only the leader accepts this request. */
export async function moveLeader(ctx: Context, leader: Machine, toId: string): Promise<void> {
  await leader.exec(ctx, etcdctl('move-leader', toId), TIMEOUT);
}

export interface MemberStatus {
  readonly id: string;
  readonly knowsLeader: boolean;
  readonly leads: boolean;
  /** 3.6.16 */
  readonly version: string;
  /** Bytes of its database. */
  readonly sizeBytes: number;
}

/** Throws COMMAND_FAILED while the member does not answer. */
export async function readMemberStatus(ctx: Context, machine: Machine): Promise<MemberStatus> {
  const argv = etcdctl('endpoint', 'status', '-w', 'json');
  const { exitCode, stdout, stderr } = await machine.exec(ctx, argv, { ...TIMEOUT, allowFailure: true });
  if (exitCode !== 0)
    throw new QuorateError('COMMAND_FAILED', `the etcd member on ${machine.name} does not answer: ${lastLine(stderr)}`);
  const [entry] =
    parseJson<{ Status: { header: { member_id: string }; leader?: string; version?: string; dbSize?: number } }[]>(
      stdout,
    );
  if (entry === undefined)
    throw new QuorateError('ETCD_UNAVAILABLE', `the etcd member on ${machine.name} returned no status`);
  const { header, leader = '0', version = '', dbSize = 0 } = entry.Status;
  const id = toHex(header.member_id);
  const leaderId = toHex(leader);
  return { id, knowsLeader: leaderId !== '0', leads: leaderId === id, version, sizeBytes: Number(dbSize) };
}

/** Timeout for reading or copying the member's whole database. An unreachable member counts as empty. */
export async function memberDeadlineMs(ctx: Context, machine: Machine): Promise<number> {
  try {
    return databaseDeadlineMs((await readMemberStatus(ctx, machine)).sizeBytes);
  } catch (error) {
    if (ctx.signal.aborted) throw error;
    return databaseDeadlineMs(0);
  }
}
