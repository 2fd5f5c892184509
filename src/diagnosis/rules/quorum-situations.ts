// Situations in which etcd has no leader, or more than one history.

import { adviceFor } from '../../cluster/advice/advice.ts';
import { inspectWith, repairWith } from '../../cluster/advice/next-step.ts';
import { quorum } from '../../cluster/etcd/quorum.ts';
import { describeSide, isRebootstrapped, splitSides, splitTitle } from '../../cluster/etcd/split.ts';
import { type Explanation, explainsAll, explainsOn, NEEDS_QUORUM } from '../../cluster/findings/explains.ts';
import type { Situation, SituationRule } from '../../cluster/findings/finding.ts';
import { diagnosisFor } from '../../cluster/health/diagnosis.ts';
import type { Observation } from '../../cluster/observed.ts';
import { evidenceOf, ifProven } from '../../cluster/view/evidence.ts';
import { describeRewind, finishingCommand, unfinishedRewind } from '../../cluster/view/unfinished-rewind.ts';
import { clusterView, type MemberView, standInHost } from '../../cluster/view/view.ts';
import { stalledDisk } from '../../node/facts/disk-writes.ts';
import { hasReached } from '../../node/facts/rewind-mark.ts';
import { REWIND_MARK_PATH, STAND_IN_DIR } from '../../node/paths.ts';
import { machinesWithSharedPki } from '../../pki/shared.ts';
import { type ClusterSpec, etcdMachines, type MachineSpec } from '../../spec/types.ts';
import { memberLog } from './member-situations.ts';

/** `down`: the machines that the situation reports as down. */
function explainsOutage(down: readonly string[]): readonly Explanation[] {
  return [...explainsAll(NEEDS_QUORUM), ...explainsOn(down, ['machines', 'vip'])];
}

/** Suggests discarding a side only if that side provably has none of the cluster's data. */
export const splitEtcd: SituationRule = (_spec, observed) => {
  const sides = splitSides(observed);
  if (sides === undefined) return [];
  const empty = sides.find(isRebootstrapped)?.machines;
  const does =
    empty === undefined
      ? 'stops the side that you name and moves its data aside; both sides may have writes that the other lacks, so compare them first'
      : `stops ${empty.join(', ')} and moves the new data aside; if the disk for /var/lib/etcd is just not mounted, mount it afterwards`;
  const command = `quorate recover split --discard ${empty?.join(',') ?? 'MACHINES'}`;
  const explains = explainsAll(['etcd-history', 'etcd-quorum', 'etcd-members', 'etcd-leader']);
  return [
    {
      id: 'etcd-split',
      title: splitTitle(sides),
      found: sides.map(describeSide),
      explains,
      kind: 'repair',
      does,
      command,
    },
  ];
};

/** By the marks on the machines. Until its checks, the run itself explains why the control plane is down. */
export const unfinishedRun: SituationRule = (spec, observed) => {
  const mark = unfinishedRewind(observed);
  if (mark === undefined) return [];
  const holders = Object.values(observed.machines).flatMap(({ name, facts }) => (facts?.rewind ? name : []));
  const stopped = machinesWithSharedPki(spec).map(({ name }) => name);
  const about = {
    title: `${describeRewind(mark)} was interrupted, or is still running`,
    explains: hasReached(mark, 'checks')
      ? []
      : [...explainsOutage(mark.leaving), ...explainsOn(stopped, ['services', 'vip'])],
    kind: 'repair',
    command: finishingCommand(mark),
  } as const;
  const found = `${holders.join(', ')}: ${REWIND_MARK_PATH} records it`;
  if (mark.verb !== 'restore')
    return [{ ...about, id: 'quorum-recovery-unfinished', found: [found], does: 'resumes the recovery' }];
  const does = hasReached(mark, 'api-started')
    ? 'finishes the restore, and keeps the writes since its API started'
    : 'restores the same backup again; to restore another backup instead, name that one';
  const taken = mark.backup === undefined ? [] : [`the backup was taken at ${mark.backup.takenAt}`];
  const aside = "etcd's former data is kept on the members, in before-restore-* of its data directory";
  return [{ ...about, id: 'restore-unfinished', found: [found, ...taken, aside], does }];
};

/** The stand-ins of a release that left no marks. */
export const unfinishedRecovery: SituationRule = (spec, observed) => {
  const name = standInHost(observed);
  if (name === undefined) return [];
  // A machine that still has etcd data does not count as lost.
  const isLost = (machine: MachineSpec) => observed.machines[machine.name]?.facts?.hasEtcdData !== true;
  const lost = etcdMachines(spec).flatMap((machine) =>
    machine.name === name || !isLost(machine) ? [] : [machine.name],
  );
  return [
    {
      id: 'quorum-recovery-unfinished',
      title: 'a quorum recovery was interrupted',
      found: [`${name} has stand-in etcd members in ${STAND_IN_DIR}`],
      explains: explainsOutage(lost),
      kind: 'repair',
      does: 'resumes the recovery',
      command: `quorate recover quorum --survivor ${name} --lost ${lost.join(',')}`,
    },
  ];
};

/** etcd has no leader: machines are off, their data is gone, or too few of them have data. */
export const lostQuorum: SituationRule = (spec, observed) => {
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
      explains: explainsAll(NEEDS_QUORUM),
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
  return { ...situation, title, machines, ...memberLog(observed, { name }) };
}

function runsEtcd({ machines }: Observation, name: string): boolean {
  return machines[name]?.facts?.running.includes('etcd') === true;
}

function someOff(names: readonly string[], found: readonly string[]): Situation {
  return {
    id: 'quorum-lost-machines-down',
    title: `the quorum is lost because ${names.length === 1 ? 'a machine is' : 'machines are'} switched off`,
    found,
    explains: explainsOutage(names),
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
    explains: explainsOutage(names),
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
    explains: explainsAll([...NEEDS_QUORUM, 'machines', 'vip']),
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
    explains: explainsOutage(lost),
    ...ifProven(spec, observed, losses, recover, wait),
  };
}

/** Only backups are left. */
export function totalLoss(spec: ClusterSpec, found: readonly string[]): Situation {
  return {
    id: 'all-control-planes-lost',
    title: 'no machine has any etcd data left',
    found,
    explains: explainsOutage(etcdMachines(spec).map(({ name }) => name)),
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
