// Builds the data for `quorate etcd status` and `quorate etcd members`. Pure.

import { QUOTA_BACKEND_BYTES } from '../../node/control-plane/etcd.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { peerAddress } from '../etcd/members.ts';
import { describeQuorum } from '../etcd/quorum.ts';
import { fragmentation } from '../etcd/space.ts';
import type { ObservedEtcd } from '../etcd/types.ts';
import { isQuorumUnknown } from '../view/unknown-quorum.ts';
import { clusterView, type MemberView } from '../view/view.ts';

export interface EtcdReport {
  readonly cluster: string;
  readonly quorum: {
    readonly voters: number;
    readonly up: number;
    readonly needed: number;
    /** How many more voters may fail now; negative: quorum is lost by that many. */
    readonly survives: number;
    /** Too few voters respond, but one follows a leader, so the others may be running. */
    readonly isUnknown?: true;
    /** `3 voters, quorum 2, tolerates 1 failure`. */
    readonly text: string;
  };
  readonly members: readonly EtcdMemberRow[];
  readonly alarms: readonly EtcdAlarm[];
}

/** Most fields are absent while the member is down. Sizes in bytes, shares from 0 to 1. */
export interface EtcdMemberRow {
  readonly name: string;
  readonly id: string;
  /** The member's machine in cluster.yaml, if there is one. */
  readonly machine?: string;
  readonly role: 'leader' | 'follower' | 'learner' | 'down';
  readonly isLearner: boolean;
  readonly version?: string;
  readonly dbSizeBytes?: number;
  readonly dbInUseBytes?: number;
  /** Unused share of its database file. */
  readonly fragmentation?: number;
  readonly quotaBytes?: number;
  /** Used share of the member's quota. At 1, etcd raises the NOSPACE alarm. */
  readonly quotaUsed?: number;
  readonly raftTerm?: number;
  readonly raftIndex?: number;
  /** Leader log entries that the member has not applied. Members are polled in turn, so a few are normal. */
  readonly appliedLag?: number;
  readonly errors: readonly string[];
}

export interface EtcdAlarm {
  readonly alarm: string;
  readonly memberId: string;
  /** Absent when the member has left. */
  readonly member?: string;
}

export interface EtcdMember {
  readonly name: string;
  readonly id: string;
  readonly peerURLs: readonly string[];
  readonly clientURLs: readonly string[];
  readonly isLearner: boolean;
  /** False if the member has never started. */
  readonly hasStarted: boolean;
  /** The machine in cluster.yaml with the member's address, if there is one. */
  readonly machine?: string;
  /** Set if the member is down, and a foreign process has its port. */
  readonly conflict?: string;
}

export function etcdReport(spec: ClusterSpec, etcd: ObservedEtcd): EtcdReport {
  const view = clusterView(spec, { etcd });
  const { quorum, members, alarms } = view;
  const silent = members.filter(({ isLearner, role }) => !isLearner && role === 'down');
  const isUnknown = isQuorumUnknown(view, silent.length);
  const { voters, up, needed, survives } = quorum;
  const newest = Math.max(0, ...members.map(({ status }) => status?.raftIndex ?? 0));
  return {
    cluster: spec.name,
    quorum: { voters, up, needed, survives, ...(isUnknown && { isUnknown }), text: describeQuorum(voters) },
    members: sorted(members.map((member) => memberRow(member, newest))),
    alarms,
  };
}

export function memberList(spec: ClusterSpec, etcd: ObservedEtcd): readonly EtcdMember[] {
  return sorted(
    clusterView(spec, { etcd }).members.map((member) => {
      const { peerURLs, clientURLs, conflict } = member;
      return {
        ...identityOf(member),
        peerURLs,
        clientURLs,
        hasStarted: clientURLs.length > 0,
        ...(conflict && { conflict }),
      };
    }),
  );
}

function sorted<M extends { readonly name: string }>(members: readonly M[]): readonly M[] {
  return [...members].sort((a, b) => a.name.localeCompare(b.name));
}

function identityOf(member: MemberView): Pick<EtcdMember, 'name' | 'id' | 'machine' | 'isLearner'> {
  const { name, hasName, id, machine, isLearner } = member;
  return {
    name: hasName ? (member.ownName ?? name) : `(never started, ${peerAddress(member)})`,
    id,
    isLearner,
    ...(machine === undefined ? {} : { machine: machine.name }),
  };
}

function memberRow(member: MemberView, newest: number): EtcdMemberRow {
  const { role, status, follows } = member;
  const about = { ...identityOf(member), role };
  if (status === undefined) return { ...about, errors: [member.conflict ?? member.error ?? 'does not answer'] };
  const { version, dbSizeBytes, dbInUseBytes, raftTerm, raftIndex } = status;
  // etcd before 3.6 does not report its quota. quorate gives every member the same quota.
  const quotaBytes = status.quotaBytes ?? QUOTA_BACKEND_BYTES;
  return {
    ...about,
    version,
    dbSizeBytes,
    dbInUseBytes,
    fragmentation: fragmentation(status),
    quotaBytes,
    quotaUsed: dbSizeBytes / quotaBytes,
    raftTerm,
    raftIndex,
    appliedLag: Math.max(0, newest - (status.raftAppliedIndex ?? raftIndex)),
    errors: [...status.errors, ...(follows === undefined ? ['it knows no leader'] : [])],
  };
}
