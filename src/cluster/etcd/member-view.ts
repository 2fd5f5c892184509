// etcd members: who votes, who leads, and how many may still fail. Only this file decides whether a voter is up. Pure.

import type { MachineSpec } from '../../spec/types.ts';
import { isMemberAt } from './members.ts';
import { failureTolerance, quorum } from './quorum.ts';
import type { ObservedEtcd, ObservedMember } from './types.ts';

/** An etcd member. */
export interface MemberView extends ObservedMember {
  /** The member's name. Before its first start: its machine's name, or else its ID. */
  readonly name: string;
  /** False if the member has never started. */
  readonly hasName: boolean;
  /** The machine that runs it. */
  readonly machine?: MachineSpec;
  readonly role: 'leader' | 'follower' | 'learner' | 'down';
  /** The member's vote counts: it responds, knows a leader and is not corrupt. */
  readonly isUp: boolean;
  /** ID of the leader according to this member; absent if it knows none. */
  readonly follows?: string;
  /** The member's alarms: NOSPACE, CORRUPT. */
  readonly alarms: readonly string[];
}

/** The votes in etcd. */
export interface Quorum {
  readonly voters: number;
  readonly up: number;
  /** Votes for a majority. */
  readonly needed: number;
  /** How many more voters may fail now; negative: the quorum is lost by that many. */
  readonly survives: number;
  /** How many may fail when all voters are up. */
  readonly designed: number;
}

/** Derives each member's role and state from all responses. `machines`: candidates to match members to. */
export function viewMembers(etcd: ObservedEtcd, machines: readonly MachineSpec[]): readonly MemberView[] {
  const leader = leaderId(etcd);
  return etcd.members.map((member) => {
    const { id, name, isLearner, status } = member;
    const machine = machineOf(member, machines);
    const alarms = etcd.alarms.filter(({ memberId }) => memberId === id).map(({ alarm }) => alarm);
    const follows = status === undefined || status.leaderId === '0' ? undefined : status.leaderId;
    return {
      ...member,
      name: name || (machine?.name ?? id),
      hasName: name !== '',
      ...(machine === undefined ? {} : { machine }),
      role: status === undefined ? 'down' : isLearner ? 'learner' : id === leader ? 'leader' : 'follower',
      // If there is no leader at all, the responding members can still elect one.
      isUp: status !== undefined && !alarms.includes('CORRUPT') && (follows !== undefined || leader === undefined),
      ...(follows === undefined ? {} : { follows }),
      alarms,
    };
  });
}

/** A member with a wrong peer URL still has its machine's name, and has published its client URL. */
function machineOf(member: ObservedMember, machines: readonly MachineSpec[]): MachineSpec | undefined {
  const isServing = ({ name, address }: MachineSpec) =>
    name === member.name && isMemberAt({ peerURLs: member.clientURLs }, address);
  return machines.find(isServing) ?? machines.find(({ address }) => isMemberAt(member, address));
}

/** The leader of the newest term: a partitioned member still reports the previous leader. */
export function leaderId({ members }: ObservedEtcd): string | undefined {
  const led = members.flatMap(({ status }) => (status === undefined || status.leaderId === '0' ? [] : [status]));
  return led.toSorted((a, b) => b.raftTerm - a.raftTerm)[0]?.leaderId;
}

/** Counts the votes. `planned`: the number of voters to assume if etcd is unreachable. */
export function countVotes(members: readonly MemberView[], planned: number): Quorum {
  const all = members.filter(({ isLearner }) => !isLearner);
  const voters = all.length || planned;
  const up = all.filter(({ isUp }) => isUp).length;
  const needed = quorum(voters);
  const isLed = members.some(({ follows }) => follows !== undefined);
  return {
    voters,
    up,
    needed,
    survives: isLed ? up - needed : Math.min(-1, up - needed),
    designed: failureTolerance(voters),
  };
}
