// Whether etcd has a quorum, one leader and one history, and why not.

import { isPresent } from '../../../core/reading.ts';
import { stalledDisk } from '../../../node/facts/disk-writes.ts';
import { type ClusterSpec, etcdMachines, type MachineSpec } from '../../../spec/types.ts';
import { adviceFor } from '../../advice/advice.ts';
import { inspectWith, repairWith } from '../../advice/next-step.ts';
import type { Quorum } from '../../etcd/member-view.ts';
import { quorum } from '../../etcd/quorum.ts';
import { describeSide, isRebootstrapped, splitSides, splitTitle } from '../../etcd/split.ts';
import { type Condition, ok, unknown } from '../../findings/condition.ts';
import { broken, type Finding, failing, type Situation, type SituationRule } from '../../findings/finding.ts';
import type { ConditionId } from '../../findings/needs.ts';
import type { Observation } from '../../observed.ts';
import { evidenceOf, ifProven } from '../../view/evidence.ts';
import { clusterView, type MemberView } from '../../view/view.ts';
import { diagnosisFor } from '../diagnosis.ts';

export const etcdQuorum: Condition = {
  id: 'etcd-quorum',
  title: 'etcd has a quorum',
  find: (spec, observed) => {
    const { quorum: votes, leader } = clusterView(spec, observed);
    const why = isPresent(observed.etcd) ? describeVotes(votes) : 'no etcd member answers';
    const causes = leader === undefined ? lostQuorum(spec, observed) : [];
    return [
      ...(!isPresent(observed.etcd) || votes.survives < 0 ? noQuorum('etcd-quorum', why) : []),
      ...causes.map((one): Finding => ({ ...one, layer: 'quorum' })),
    ];
  },
  summarize: (spec, observed) => ok(describeVotes(clusterView(spec, observed).quorum)),
};

const describeVotes = ({ up, voters, needed }: Quorum): string => `${up} of ${voters} voters up, ${needed} needed`;

const QUORUM = 'quorum';
export const noQuorum = (fails: ConditionId, title: string): readonly Finding[] => [
  failing(fails, title, [], { subject: QUORUM }),
];
export const isLostQuorum = ({ subject }: Pick<Finding, 'subject'>): boolean => subject === QUORUM;

export const etcdLeader: Condition = {
  id: 'etcd-leader',
  title: 'etcd members agree on the leader',
  find: (spec, observed) => {
    if (!isPresent(observed.etcd)) return noQuorum('etcd-leader', 'no etcd member answers');
    const { members, leader } = clusterView(spec, observed);
    if (leader === undefined) return noQuorum('etcd-leader', 'etcd has no leader');
    const others = members.filter(({ status, follows }) => status !== undefined && follows !== leader.id);
    const texts = others.map(
      ({ name, follows }) => `${name} ${follows ? 'follows a different leader' : 'knows no leader'}`,
    );
    const machines = others.flatMap(({ machine }) => machine?.name ?? []);
    return others.length === 0 ? [] : [failing('etcd-leader', `${leader.name} leads; ${texts.join(', ')}`, machines)];
  },
  summarize: (spec, observed) => ok(clusterView(spec, observed).leader?.name ?? ''),
};

export const noSplitBrain: Condition = {
  id: 'etcd-history',
  title: 'etcd has one history',
  find: (spec, observed) => splitEtcd(spec, observed),
  summarize: (_spec, { etcd }) => (isPresent(etcd) ? ok('no member disagrees') : unknown('no etcd member responds')),
};

/** `down`: the machines that the finding reports as down. */
export function outageWithout(down: readonly string[]): Pick<Finding, 'breaks' | 'covers'> {
  return { breaks: 'etcd-quorum', covers: broken('machines', down) };
}

/** Suggests discarding a side only if that side provably has none of the cluster's data. */
const splitEtcd: SituationRule = (_spec, observed) => {
  const sides = splitSides(observed);
  if (sides === undefined) return [];
  const empty = sides.find(isRebootstrapped)?.machines;
  const does =
    empty === undefined
      ? 'stops the side that you name and moves its data aside; both sides may have writes that the other lacks, so compare them first'
      : `stops ${empty.join(', ')} and moves the new data aside; if the disk for /var/lib/etcd is just not mounted, mount it afterwards`;
  const command = `quorate recover split --discard ${empty?.join(',') ?? 'MACHINES'}`;
  return [
    {
      id: 'etcd-split',
      title: splitTitle(sides),
      found: sides.map(describeSide),
      layer: 'cluster',
      fails: 'etcd-history',
      breaks: 'etcd-history',
      detail: `${splitTitle(sides)}: ${sides.map(describeSide).join(' | ')}`,
      kind: 'repair',
      does,
      command,
    },
  ];
};

/** etcd has no leader: machines are off, their data is gone, or too few of them have data. */
const lostQuorum: SituationRule = (spec, observed) => {
  const carriers = etcdMachines(spec);
  const needed = quorum(carriers.length);
  const survivors = clusterView(spec, observed)
    .members.flatMap(({ status, machine }) => (status && machine ? [{ ...status, name: machine.name }] : []))
    .sort((a, b) => b.raftTerm - a.raftTerm || indexOf(b) - indexOf(a));
  const answering = survivors.map(({ name }) => name);
  const off = carriers.filter(({ name }) => observed.machines[name]?.state === 'stopped');
  const { damagedMembers = [] } = observed;
  const holding = carriers.filter(
    ({ name }) => observed.machines[name]?.facts?.hasEtcdData && !damagedMembers.includes(name),
  );
  const unresponsive = carriers.filter(({ name }) => observed.machines[name]?.state === 'unreachable');
  const found = carriers.map((machine) => `${machine.name}: ${stateOf(observed, machine, answering)}`);
  const names = (machines: readonly MachineSpec[]) => machines.map(({ name }) => name);
  if (spec.machines.every(({ name }) => observed.machines[name]?.state === 'stopped')) return [allOff(found)];
  // Machines that are off may hold the newest data.
  if (off.length > 0) return [someOff(names(off), found)];
  const isLost = ({ name }: MachineSpec) => evidenceOf(spec, observed, { what: 'member', machine: name }) !== undefined;
  if (holding.length === 0 && carriers.every(isLost)) return [withDamage(observed, totalLoss(spec, found))];
  // A member that has restarted responds to no client until it has a quorum.
  const [best] = [...answering, ...names(holding).filter((name) => runsEtcd(observed, name))];
  const lost = names(carriers).filter((name) => !names(holding).includes(name));
  if (best !== undefined && holding.length < needed)
    return [withDamage(observed, permanentQuorumLoss(spec, observed, best, lost, found))];
  if (holding.length < needed && unresponsive.length > 0) return [unreachable(names(unresponsive), found)];
  return [
    {
      id: 'etcd-silent',
      title: 'etcd reports no quorum, although its machines have data',
      found,
      breaks: 'etcd-quorum',
      ...diagnosisFor(spec).startMembers(observed, names(holding)),
    },
  ];
};

/** Names the damaged members, and has the log of the first one quoted. */
function withDamage(observed: Observation, situation: Situation): Situation {
  const { damagedMembers: machines = [] } = observed;
  const [name] = machines;
  if (name === undefined) return situation;
  const title = `the quorum is lost, and the etcd data of ${machines.join(' and ')} is damaged`;
  return { ...situation, title, ...memberLog(observed, { name }), where: { machine: name, machines } };
}

function runsEtcd({ machines }: Observation, name: string): boolean {
  return machines[name]?.facts?.running.includes('etcd') === true;
}

function someOff(names: readonly string[], found: readonly string[]): Situation {
  return {
    id: 'quorum-lost-machines-down',
    title: `the quorum is lost because ${names.length === 1 ? 'a machine is' : 'machines are'} switched off`,
    found,
    ...outageWithout(names),
    kind: 'repair',
    does: 'boots the machines; etcd recovers as soon as a majority is back, and no data is lost',
    command: `quorate machine start ${names.join(' ')}`,
  };
}

/** The disks of unreachable machines cannot be inspected, so no advice may treat their data as lost. */
function unreachable(names: readonly string[], found: readonly string[]): Situation {
  return {
    id: 'quorum-lost-machines-down',
    title: `the state of etcd is unknown because ${names.join(', ')} ${names.length === 1 ? 'is' : 'are'} unreachable`,
    found,
    ...outageWithout(names),
    kind: 'inspect',
    does: 'shows why; bring them back. If they are permanently lost, see docs/runbooks/quorum-lost-for-good.md',
    command: 'quorate doctor',
  };
}

/** The last entry of the log that a member has applied. */
function indexOf({ raftAppliedIndex, raftIndex }: NonNullable<MemberView['status']>): number {
  return raftAppliedIndex ?? raftIndex;
}

/** For example after the host of local machines has rebooted. */
function allOff(found: readonly string[]): Situation {
  return {
    id: 'quorum-lost-machines-down',
    title: 'all machines are switched off',
    found,
    breaks: 'etcd-quorum',
    covers: broken('machines'),
    kind: 'repair',
    does: 'boots all machines with their existing data',
    command: 'quorate machine start',
  };
}

function permanentQuorumLoss(
  spec: ClusterSpec,
  observed: Observation,
  survivor: string,
  lost: readonly string[],
  found: readonly string[],
): Situation {
  const recover = repairWith(
    `quorate recover quorum --survivor ${survivor} --lost ${lost.join(',')}`,
    `stops what is left of the lost members, makes the survivor a single-member cluster with every write on its disk, and ${adviceFor(spec).newMembers}`,
  );
  const wait = inspectWith('quorate doctor', 'shows why they are unreachable; once they are back, etcd recovers');
  const losses = lost.map((machine) => ({ what: 'member', machine }) as const);
  return {
    id: 'quorum-lost-for-good',
    title: 'the quorum is lost, and the remaining members are not a majority',
    found,
    ...outageWithout(lost),
    ...ifProven(spec, observed, losses, recover, wait),
  };
}

/** Only backups are left. */
export function totalLoss(spec: ClusterSpec, found: readonly string[]): Situation {
  return {
    id: 'all-control-planes-lost',
    title: 'no machine has any etcd data left',
    found,
    ...outageWithout(etcdMachines(spec).map(({ name }) => name)),
    kind: 'repair',
    does: `restores the newest backup on the machines of cluster.yaml, ${adviceFor(spec).restoreTargets}; later writes are lost. If a disk for /var/lib/etcd is just not mounted, mount it instead`,
    command: 'quorate restore latest',
  };
}

function stateOf(observed: Observation, { name }: MachineSpec, answering: readonly string[]): string {
  const seen = observed.machines[name];
  if (seen?.state === 'absent') return 'does not exist';
  if (seen?.state === 'stopped') return 'is switched off';
  if (stalledDisk(seen?.diskWrites)) return 'has a disk that takes no writes';
  if (seen?.facts === undefined) return 'is unreachable';
  if (!seen.facts.hasEtcdData) return 'has no etcd data';
  if (observed.damagedMembers?.includes(name)) return 'has damaged data; its member keeps exiting';
  return answering.includes(name) ? 'its member answers, without a leader' : 'has data; its member does not answer';
}

export function memberLog(
  { machines }: Observation,
  { name }: Pick<MachineSpec, 'name'>,
): Pick<Situation, 'where' | 'log'> {
  const unit = machines[name]?.facts?.layout.components.etcd?.unit;
  return { where: name, log: unit === undefined ? { pod: 'etcd' } : { unit } };
}
