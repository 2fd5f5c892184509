// Queries etcd members one by one when there is no quorum.

import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import type { ExecResult } from '../../core/processes/command.ts';
import { isSharing, sharedValue } from '../../core/sharing.ts';
import { prefetchIfLate } from '../../core/time/late.ts';
import type { Machine } from '../../machines/machine.ts';
import { peerURL } from '../../node/control-plane/etcd.ts';
import { scriptArgv } from '../../node/scripts/script.ts';
import { type EndpointStatus, etcdctl, isAtAny, parseJson, toHex, toStatus } from './etcdctl.ts';
import peerMembers from './peer-members.sh';
import type { ObservedEtcd, ObservedMember } from './types.ts';

export interface Survivor {
  readonly machine: string;
  /** Member ID, hexadecimal. */
  readonly id: string;
  /** The leader, according to this member. */
  readonly leader?: SurvivingMember;
  /** The etcd process responds, with or without a quorum. */
  readonly answers: boolean;
  /** There is a quorum. */
  readonly hasLeader: boolean;
  readonly raftTerm: number;
  /** The last log entry that it has applied. */
  readonly raftIndex: number;
  /** This member's member list; empty if it is not running. */
  readonly members: readonly SurvivingMember[];
  readonly status?: ObservedMember['status'];
}

export interface SurvivingMember {
  readonly id: string;
  readonly name: string;
  readonly peerURLs: readonly string[];
  readonly isLearner: boolean;
}

const TIMEOUT = { timeoutMs: 15_000, allowFailure: true } as const;

/** Queries only this machine's member. Returns `answers: false` instead of throwing if it is unreachable. */
export async function readSurvivor(ctx: Context, machine: Machine): Promise<Survivor> {
  const unreachable = {
    machine: machine.name,
    id: '0',
    answers: false,
    hasLeader: false,
    raftTerm: 0,
    raftIndex: 0,
    members: [],
  };
  const [status, list] = await prefetchIfLate(
    Promise.all([
      askStatus(ctx, machine),
      ask(ctx, machine, etcdctl('member', 'list', '--consistency=s', '-w', 'json')),
    ]),
    async () => isSharing(ctx) && askPeerPort(ctx, machine),
  );
  if (status === undefined || list === undefined) return unreachable;
  if (status.exitCode !== 0 || list.exitCode !== 0) return { ...unreachable, members: await askPeerPort(ctx, machine) };
  const [entry] = parseJson<EndpointStatus[]>(status.stdout);
  const { members = [] } = parseJson<{ members?: (ListedMember & { ID: string })[] }>(list.stdout);
  const own = entry?.Status;
  const leaderId = toHex(own?.leader ?? '0');
  const known = members.map((member) => toSurviving(member.ID, member));
  const leader = known.find(({ id }) => id === leaderId);
  return {
    machine: machine.name,
    id: toHex(own?.header?.member_id ?? '0'),
    leader,
    answers: own !== undefined,
    hasLeader: leaderId !== '0',
    raftTerm: Number(own?.raftTerm ?? 0),
    raftIndex: Number(own?.raftAppliedIndex ?? 0),
    members: known,
    ...(own === undefined ? {} : { status: toStatus(own) }),
  };
}

/** Undefined if the command did not run to its end. While sharing, a request that has failed is not sent again. */
function ask(ctx: Context, machine: Machine, argv: readonly string[]): Promise<ExecResult | undefined> {
  const run = async (own: Context): Promise<ExecResult | undefined> => {
    try {
      return await machine.exec(own, argv, TIMEOUT);
    } catch (error) {
      if (!hasCode(error, 'MACHINE_UNREACHABLE', 'COMMAND_TIMED_OUT', 'COMMAND_NOT_FOUND')) throw error;
      return undefined;
    }
  };
  return sharedValue(ctx, `member ${machine.name} ${argv.join(' ')}`, run, (result) => result?.exitCode === 0);
}

function askStatus(ctx: Context, machine: Machine): Promise<ExecResult | undefined> {
  return ask(ctx, machine, etcdctl('endpoint', 'status', '-w', 'json'));
}

/** Whether the member serves a client on its own machine. */
export async function respondsLocally(ctx: Context, machine: Machine): Promise<boolean> {
  return (await askStatus(ctx, machine))?.exitCode === 0;
}

/** True if members say that they have no leader, or if only a minority runs. Timeouts alone prove neither. */
export function confirmLostQuorum(survivors: readonly Survivor[]): boolean {
  if (survivors.some(({ answers }) => answers)) return !survivors.some(({ hasLeader }) => hasLeader);
  const running = survivors.filter(({ members }) => members.length > 0);
  return running.some(({ members }) => 2 * running.length <= members.filter(({ isLearner }) => !isLearner).length);
}

/** True if no member has a leader, and each lists too few voters for an election besides those at `addresses`. */
export function cannotElectWithout(survivors: readonly Survivor[], addresses: readonly string[]): boolean {
  const isGone = ({ peerURLs }: SurvivingMember) => peerURLs.some((url) => isAtAny(url, addresses));
  const lists = survivors.map(({ members }) => members.filter(({ isLearner }) => !isLearner));
  return confirmLostQuorum(survivors) && lists.every((voters) => 2 * voters.filter(isGone).length >= voters.length);
}

/** A restarted member serves no clients until it has a quorum, but its peer port serves the member list. */
async function askPeerPort(ctx: Context, machine: Machine): Promise<readonly SurvivingMember[]> {
  const argv = scriptArgv(peerMembers, [peerURL(machine)]);
  const { exitCode, stdout = '' } = (await ask(ctx, machine, argv)) ?? {};
  if (exitCode !== 0 || !stdout.startsWith('[')) return [];
  return parseJson<(ListedMember & { id: string })[]>(stdout).map((member) => toSurviving(member.id, member));
}

type ListedMember = Partial<Omit<SurvivingMember, 'id'>>;

function toSurviving(id: string, { name = '', peerURLs = [], isLearner = false }: ListedMember): SurvivingMember {
  return { id: toHex(id), name, peerURLs, isLearner };
}

/** etcd's state without a quorum, from the members that still respond; undefined if none does. Alarms are unknown. */
export async function readSurvivors(ctx: Context, machines: readonly Machine[]): Promise<ObservedEtcd | undefined> {
  const survivors = await Promise.all(machines.map((machine) => readSurvivor(ctx, machine)));
  const [best] = survivors
    .filter(({ answers }) => answers)
    .sort((a, b) => b.raftTerm - a.raftTerm || b.raftIndex - a.raftIndex);
  if (best === undefined) return undefined;
  const members = best.members.map((member): ObservedMember => {
    const status = survivors.find(({ id }) => id === member.id)?.status;
    return { ...member, clientURLs: [], ...(status === undefined ? { error: 'does not answer' } : { status }) };
  });
  return { members, alarms: [] };
}
