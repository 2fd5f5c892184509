// etcd's members, one by one, and their alarms.

import { ifPresent, isPresent } from '../../../core/reading.ts';
import { count } from '../../../core/terminal/format.ts';
import { FORMED_PATH } from '../../../node/paths.ts';
import { type ClusterSpec, etcdMachines, type MachineSpec } from '../../../spec/types.ts';
import { adviceFor, ifManaged } from '../../advice/advice.ts';
import { inspectWith, onMachine, repairWith, repairWithUp } from '../../advice/next-step.ts';
import { restartComponent } from '../../advice/restart.ts';
import { type Condition, ok } from '../../findings/condition.ts';
import { broken, type Finding, failing, type Situation, type SituationRule } from '../../findings/finding.ts';
import { hasJustStarted, isRecent } from '../../findings/starting.ts';
import type { Observation } from '../../observed.ts';
import { evidenceOf, FIND_MACHINE, ifProven } from '../../view/evidence.ts';
import { type WrongPeerUrl, wrongPeerUrls } from '../../view/peer-urls.ts';
import { clusterView, type MemberView } from '../../view/view.ts';
import { diagnosisFor } from '../diagnosis.ts';
import { brokenPods } from '../layers/static-pods.ts';
import { observedDeadVoters } from './dead-voters.ts';
import { memberLog, noQuorum } from './quorum.ts';

export const etcdMembers: Condition = {
  id: 'etcd-members',
  title: 'every etcd member is a healthy voter',
  find: (spec, observed) => {
    const rules = [observedDeadVoters, brokenPods(['etcd']), lostMembers, removedMembers, stuckLearners, noSpace];
    return [...unhealthyMembers(spec, observed), ...rules.flatMap((rule) => rule(spec, observed))];
  },
  summarize: (spec, observed) => ok(count(clusterView(spec, observed).members.length, 'member')),
};

function unhealthyMembers(spec: ClusterSpec, observed: Observation): readonly Finding[] {
  if (!isPresent(observed.etcd)) return noQuorum('etcd-members', 'no etcd member answers');
  const { members, alarms, machine } = clusterView(spec, observed);
  return [
    ...etcdMachines(spec).flatMap(({ name }) =>
      machine(name).member ? [] : failing('etcd-members', `${name} is not an etcd member`, [name]),
    ),
    ...members.flatMap(failuresOf),
    ...alarms.map(({ alarm, memberId, member }) => {
      const machines = members.flatMap((one) => (one.id === memberId && one.machine ? one.machine.name : []));
      return failing('etcd-members', `alarm ${alarm} on ${member ?? `member ${memberId}`}`, machines, {
        subject: alarm,
      });
    }),
  ];
}

/** A member without a machine in cluster.yaml is known by its name alone. */
function failuresOf({ name, machine, isLearner, status }: MemberView): readonly Finding[] {
  const failure = (title: string, subject = machine ? undefined : name) =>
    failing('etcd-members', title, machine ? [machine.name] : [], { subject });
  return [
    ...(status === undefined ? [failure(`${name} does not answer`)] : []),
    ...(isLearner ? [failure(`${name} is a learner`)] : []),
    // Every member repeats the alarms of all members: `memberID:1 alarm:NOSPACE`.
    ...(status?.errors ?? []).map((error) => failure(`${name}: ${error}`, /alarm: ?(\w+)/.exec(error)?.[1])),
  ];
}

/** A member that is down while its machine is up, or whose data differs from the others. */
const lostMembers: SituationRule = (spec, observed) =>
  etcdMachines(spec).flatMap((machine): readonly Situation[] => {
    const { name, role } = machine;
    const { facts, member } = clusterView(spec, observed).machine(name);
    if (facts === undefined || member === undefined || member.isLearner) return [];
    const misplaced = wrongPeerUrls(spec, observed).find((one) => one.machine === machine);
    if (misplaced !== undefined) return [wrongPeerUrl(spec, misplaced)];
    // `up` starts the member for the first time.
    if (!facts.hasEtcdData && member.clientURLs.length === 0) return [stoppedMember(spec, observed, name)];
    const evidence = evidenceOf(spec, observed, { what: 'member', machine: name });
    // It has no layer: lost data is no consequence of a stopped service.
    if (evidence !== undefined) return [damagedMember(spec, observed, machine, evidence)];
    if (member.status !== undefined) return [];
    if (diagnosisFor(spec).isMemberStopped(spec, machine, facts)) return [stoppedMember(spec, observed, name)];
    // After a power cut, damaged data shows at the first start.
    const isExiting = ifPresent(observed.kube)?.staticPods[`etcd-${name}`]?.waiting === 'CrashLoopBackOff';
    const unit = role === 'etcd' ? 'quorate-network.service' : undefined;
    if (!isExiting && hasJustStarted(observed, name, unit)) return [];
    return [silentMember(observed, machine)];
  });

/** Its peers cannot reach the member. */
function wrongPeerUrl(spec: ClusterSpec, wrong: WrongPeerUrl): Situation {
  const { machine, member, wanted } = wrong;
  const { name, role } = machine;
  const correct = repairWithUp(`sets the URL to ${wanted}, and keeps the data`);
  const compare = inspectWith('quorate etcd members', `shows the peer URLs; compare that of ${name} with its flags`);
  return {
    id: 'machines-disagree',
    where: name,
    title: `the etcd member of ${name} has a wrong peer URL${member.hasName ? '' : ', and has never started'}`,
    found: [
      `member ${member.id} is listed at ${member.peerURLs.join(', ')}, ${wanted ? `instead of ${wanted}` : `which ${name} does not advertise`}`,
    ],
    breaks: 'etcd-members',
    layer: 'static-pods',
    // A member that has never started has nothing to lose.
    ...(member.hasName
      ? wanted
        ? ifManaged(spec, 'etcd', correct)
        : compare
      : ifManaged(spec, role, adviceFor(spec).replaceMember(name))),
  };
}

/** `evidence`: of evidenceOf. */
export function damagedMember(
  spec: ClusterSpec,
  observed: Observation,
  { name, role }: MachineSpec,
  evidence: string,
): Situation {
  const { facts, member } = clusterView(spec, observed).machine(name);
  return {
    id: 'etcd-member-lost',
    title: `the etcd member of ${name} is lost`,
    found: [
      `member ${member?.id} of ${name} ${evidence}`,
      ...(facts?.hasEtcdData ? [] : ['if its disk is just not mounted, mount it instead']),
    ],
    breaks: 'etcd-members',
    covers: member?.alarms.includes('CORRUPT') ? broken('etcd-members', undefined, 'CORRUPT') : [],
    ...ifManaged(spec, role, adviceFor(spec).replaceMember(name)),
    where: name,
  };
}

/** Damaged data makes etcd exit, and its log says so. A member that stays up may be waiting for its disk. */
function silentMember(observed: Observation, machine: MachineSpec): Situation {
  const { name } = machine;
  const facts = observed.machines[name]?.facts;
  const startedMs = facts?.startedMs?.etcd;
  const about = {
    id: 'etcd-member-lost',
    layer: 'static-pods',
    breaks: 'etcd-members',
    ...memberLog(observed, machine),
  } as const;
  if (startedMs === undefined || isRecent(observed, startedMs)) {
    const log =
      about.log && 'unit' in about.log
        ? onMachine(name, 'journalctl', '-u', about.log.unit, '-n', '50', '--no-pager')
        : `quorate machine logs ${name} --component etcd`;
    return {
      ...about,
      title: `the etcd member of ${name} is down`,
      found: ['it has its data, and does not respond'],
      ...inspectWith(log, 'shows why; quorate diagnose advises a new member only if this log shows damaged data'),
    };
  }
  const restart = restartComponent(name, 'etcd', 'restarts it');
  return {
    ...about,
    // Behind a broken path it only seems to hang.
    isUnlisted: true,
    title: `etcd hangs on ${name}`,
    found: ['its process runs and has its data, but does not respond'],
    ...inspectWith(
      onMachine(name, 'ps', '-C', 'etcd', '-o', 'pid,stat,pcpu,rss,etime'),
      `shows whether it is busy, waits for its disk (D) or is stopped (T); ${restart.command} ${restart.does}`,
    ),
  };
}

function stoppedMember(spec: ClusterSpec, observed: Observation, name: string): Situation {
  return {
    id: 'etcd-member-lost',
    title: `the etcd member of ${name} is stopped`,
    layer: 'static-pods',
    found: [`nothing on ${name} starts etcd`],
    breaks: 'etcd-members',
    ...diagnosisFor(spec).startMembers(observed, [name]),
    where: name,
  };
}

/** A member that was removed by hand, or discarded in a split. Its machine no longer serves. */
const removedMembers: SituationRule = (spec, observed) =>
  etcdMachines(spec).flatMap((machine) => {
    const { facts, member } = clusterView(spec, observed).machine(machine.name);
    if (member !== undefined || !(facts?.hasEtcdData || facts?.files[FORMED_PATH])) return [];
    return [
      {
        id: 'etcd-member-lost',
        title: `${machine.name} is not an etcd member`,
        found: [`${machine.name} ${facts.hasEtcdData ? 'has etcd data, but ' : ''}was removed from the member list`],
        breaks: 'etcd-members',
        where: { seenOn: [machine.name] },
        ...ifManaged(spec, machine.role, adviceFor(spec).rejoinMember(machine.name)),
      },
    ];
  });

const stuckLearners: SituationRule = (spec, observed) =>
  clusterView(spec, observed)
    .members.filter(({ isLearner }) => isLearner)
    .map(({ machine, ...member }) => {
      const who = member.name;
      const remove = repairWith(
        `quorate etcd member remove ${member.id}`,
        'removes the learner: it belongs to no machine in cluster.yaml',
      );
      const step = machine
        ? ifProven(
            spec,
            observed,
            [{ what: 'member', machine: machine.name }],
            adviceFor(spec).replaceMember(machine.name),
            FIND_MACHINE,
          )
        : remove;
      return {
        id: 'etcd-stuck-learner',
        title: `${who} is a learner that has not been promoted`,
        found: [
          `member ${member.id} (${member.peerURLs.join(', ')}) replicates data but has no vote`,
          'a run in progress promotes the learner by itself',
        ],
        breaks: 'etcd-members',
        subject: machine ? undefined : who,
        // A broken path or a full disk would stop the next learner too.
        ...(machine && { where: machine.name }),
        ...(step.kind === 'repair' ? ifManaged(spec, machine?.role ?? 'etcd', step) : step),
      };
    });

const noSpace: SituationRule = (spec, observed) => {
  const full = clusterView(spec, observed).alarms.filter(({ alarm }) => alarm === 'NOSPACE');
  if (full.length === 0) return [];
  return [
    {
      id: 'etcd-nospace',
      title: 'etcd has run out of space and refuses writes',
      found: full.map(({ memberId, member }) => `alarm NOSPACE on ${member ?? memberId}`),
      // Leases are renewed by writes.
      breaks: 'leases',
      covers: broken('etcd-members', undefined, 'NOSPACE'),
      kind: 'repair',
      does: 'compacts, defragments one member at a time, disarms the alarm and tests a write',
      command: 'quorate etcd alarms clear',
    },
  ];
};
