// Interprets an observation: whether etcd has a quorum, who leads, and each machine's stage. All code that plans,
// decides or reports reads this view, so that all of it agrees. Pure.

import { QuorateError } from '../../core/errors.ts';
import { findByName, memoizeByObject } from '../../core/per-object.ts';
import { ifPresent, isPresent } from '../../core/reading.ts';
import type { PowerState } from '../../machines/machine.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { EMPTY_LAYOUT } from '../../node/facts/layout.ts';
import { STAND_IN_DIR } from '../../node/paths.ts';
import { type ClusterSpec, etcdMachines, type MachineSpec } from '../../spec/types.ts';
import { clusterBackend } from '../backend.ts';
import { countVotes, leaderId, type MemberView, type Quorum, viewMembers } from '../etcd/member-view.ts';
import { memberOf } from '../etcd/members.ts';
import type { QuorumView } from '../etcd/quorum.ts';
import type { Observation } from '../observed.ts';
import type { ObservedNode } from '../observed-kube.ts';

export type { MemberView, Quorum } from '../etcd/member-view.ts';

/**
 * running: etcd answers, so it has a quorum.
 * down: etcd is unreachable, but there are traces of a cluster.
 * new: no etcd machine has any trace of a cluster.
 * unknown: an etcd machine could not be inspected, and may hold the only copy of the data.
 */
export type ClusterLifecycle = 'new' | 'running' | 'down' | 'unknown';

/**
 * start: nothing runs on the machine, so it can start in parallel with others. join: the machine has no vote yet in a
 * running cluster. running: changes are disruptive, so they are rolled out. lost: the member has voted before, and its
 * data is gone. waiting: the state is unknown, so nothing can be done; an unreachable process may still be running.
 */
export type Stage = 'start' | 'join' | 'running' | 'lost' | 'waiting';

/** A machine of cluster.yaml, or one that is leaving the cluster. */
export interface MachineView {
  readonly state: PowerState;
  /** Present when it runs and answers. */
  readonly facts?: MachineFacts;
  /** Like `facts`, but a machine that does not exist yet gets default facts, so that a new cluster can be planned. */
  readonly planningFacts?: MachineFacts;
  readonly member?: MemberView;
  readonly node?: ObservedNode;
  /** Stage of the machine's etcd member, or of its API server if etcd runs elsewhere. */
  readonly stage: Stage;
}

/** The cluster at one moment. */
export interface ClusterView {
  readonly life: ClusterLifecycle;
  /** The cluster has served before. From then on, an empty disk means data loss. */
  readonly hasFormed: boolean;
  readonly quorum: Quorum;
  /** The votes by name, for mayDisrupt. */
  readonly votes: QuorumView;
  /** The member that others follow; absent during an election and without a quorum. */
  readonly leader?: MemberView;
  readonly members: readonly MemberView[];
  /** All etcd alarms. `member` is absent if the member has left. */
  readonly alarms: readonly { readonly alarm: string; readonly memberId: string; readonly member?: string }[];
  /** etcd machines that exist but could not be inspected. */
  readonly unseen: readonly MachineSpec[];
  /** Throws MACHINE_NOT_FOUND. */
  machine(name: string): MachineView;
  /** Followers first, the leader last, so that one election is enough. */
  leaderLast<M extends { readonly name: string }>(machines: readonly M[]): readonly M[];
}

/** The view of an observation, cached per observation. `life` says whether etcd was read. */
export function clusterView(spec: ClusterSpec, observed: Partial<Observation>): ClusterView {
  return viewsOf(observed)(spec);
}

const viewsOf = memoizeByObject((observed: Partial<Observation>) =>
  memoizeByObject((spec: ClusterSpec) => makeView(spec, observed)),
);

function makeView(spec: ClusterSpec, observed: Partial<Observation>): ClusterView {
  const { machines: seen = {}, leaving = [] } = observed;
  const [etcd = { members: [], alarms: [] }, kube] = [ifPresent(observed.etcd), ifPresent(observed.kube)];
  const machines = [...spec.machines, ...leaving.filter(({ name }) => findByName(spec.machines, name) === undefined)];
  const backend = clusterBackend(spec);
  const members = viewMembers(backend.placeMembers(spec, etcd, seen), machines);
  const leader = members.find(({ id }) => id === leaderId(etcd));
  const quorum = countVotes(members, etcdMachines(spec).length);
  const unseen = etcdMachines(spec).filter(({ name }) => {
    const machine = seen[name];
    return machine !== undefined && machine.facts === undefined && machine.state !== 'absent';
  });
  const hasFormed = backend.hasFormed(spec, seen);
  const hasData = Object.values(seen).some(({ facts }) => facts?.hasEtcdData);
  const withoutEtcd = hasData || hasFormed ? 'down' : unseen.length > 0 ? 'unknown' : 'new';
  const life = isPresent(observed.etcd) ? 'running' : withoutEtcd;

  const view = (machine: MachineSpec): MachineView => {
    const { state = 'unreachable', facts } = seen[machine.name] ?? {};
    const planningFacts = facts ?? (state === 'absent' ? bareFacts(machine) : undefined);
    const own = members.filter((one) => (one.machine ?? machine) === machine);
    const member = memberOf(own, machine) ?? memberOf(members, machine);
    const node = findByName(kube?.nodes, machine.name);
    const about = { state, facts, planningFacts, member, node };
    const stage = runsEtcd(spec, machine) ? memberStage(about, life, hasFormed) : serverStage(about);
    return { ...about, stage };
  };
  const views = new Map(machines.map((machine) => [machine.name, view(machine)]));
  const leads = ({ name }: { readonly name: string }) =>
    leader !== undefined && views.get(name)?.member?.id === leader.id;

  return {
    life,
    hasFormed,
    quorum,
    votes: {
      voters: members.filter(({ isLearner }) => !isLearner).map(({ name, isUp }) => ({ name, up: isUp })),
      learners: members.filter(({ isLearner }) => isLearner).map(({ name }) => name),
      // A node is cordoned before its machine is taken down.
      plannedDown: (kube?.nodes ?? []).filter(({ schedulable }) => !schedulable).map(({ name }) => name),
    },
    leader,
    members,
    alarms: etcd.alarms.map(({ alarm, memberId }) => {
      const member = members.find(({ id }) => id === memberId);
      return { alarm, memberId, ...(member === undefined ? {} : { member: member.name }) };
    }),
    unseen,
    machine: (name) => {
      const found = views.get(name);
      if (found !== undefined) return found;
      throw new QuorateError('MACHINE_NOT_FOUND', `cluster ${spec.name} has no machine "${name}"`);
    },
    leaderLast: (some) => [...some.filter((machine) => !leads(machine)), ...some.filter(leads)],
  };
}

/** Whether the machine has an etcd member. */
export function runsEtcd({ etcd }: ClusterSpec, machine: Pick<MachineSpec, 'role' | 'etcd'>): boolean {
  return machine.etcd === true || machine.role === (etcd.topology === 'external' ? 'etcd' : 'control-plane');
}

type Seen = Omit<MachineView, 'stage'>;

function memberStage({ state, facts, member }: Seen, life: ClusterLifecycle, hasFormed: boolean): Stage {
  if (facts === undefined && state !== 'absent') return 'waiting';
  const hasData = facts?.hasEtcdData === true;
  const isRunning = facts?.running.includes('etcd') === true;
  if (life === 'new') return 'start';
  if (life === 'unknown') return 'waiting';
  if (life === 'down') return !isRunning && (hasData || !hasFormed) ? 'start' : 'waiting';
  if (member === undefined || member.isLearner) return 'join';
  if (member.status !== undefined) return 'running';
  // A member without client URLs was only configured, never started: the cluster's first start was interrupted.
  if (!hasData) return member.clientURLs.length === 0 ? 'start' : 'lost';
  return isRunning ? 'running' : 'start';
}

function serverStage({ state, facts }: Seen): Stage {
  if (facts === undefined && state !== 'absent') return 'waiting';
  return facts?.running.includes('kube-apiserver') ? 'running' : 'start';
}

function bareFacts(machine: MachineSpec): MachineFacts {
  return {
    hostname: machine.name,
    os: { id: 'debian', versionId: '12', name: 'Debian GNU/Linux 12 (bookworm)' },
    kernel: '',
    arch: 'amd64',
    machineId: '',
    bootId: '',
    cpus: 1,
    memoryBytes: 0,
    disks: [],
    cgroup: 'v2',
    hasCapSysResource: true,
    nofileHard: 1_048_576,
    interface: 'host0',
    addresses: [machine.address],
    clockSkewMs: 0,
    files: {},
    units: {},
    certificates: {},
    embeddedCas: {},
    images: [],
    pinnedImages: [],
    binaries: {},
    backends: {},
    packages: [],
    layout: EMPTY_LAYOUT,
    hasEtcdData: false,
    running: [],
  };
}

/** The machine that runs stand-ins for lost members during an unfinished quorum recovery (ADR 0013). */
export function standInHost({ machines }: Pick<Observation, 'machines'>): string | undefined {
  return Object.values(machines).find(({ facts }) =>
    Object.keys(facts?.files ?? {}).some((path) => path.startsWith(`${STAND_IN_DIR}/`)),
  )?.name;
}
