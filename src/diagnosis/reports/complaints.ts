// One finding for each cause that controllers complain of. What only blocks a workload is a note. Pure.

import { kubectl } from '../../cluster/admission/admission-fix.ts';
import { allOf, inspectWith, type NextStep } from '../../cluster/advice/next-step.ts';
import type { Finding, Situation } from '../../cluster/findings/finding.ts';
import type { Observation } from '../../cluster/observed.ts';
import { ifPresent } from '../../core/reading.ts';
import { count } from '../../core/terminal/format.ts';
import { abbreviateNames } from '../../core/text.ts';
import { isAboveMachines } from '../causes/api-objects.ts';
import type { Cause } from '../fold.ts';
import type { Complaint, ObjectName, Reports } from './types.ts';

const SHOWN = 3;
/** A complaint about one of these kinds means that a pod, claim or Service is waiting. */
const WORKLOAD_KINDS = [
  'Pod',
  'PersistentVolumeClaim',
  'Service',
  'Endpoints',
  'ReplicaSet',
  'StatefulSet',
  'DaemonSet',
  'Deployment',
  'Job',
  'CronJob',
];

interface Group {
  readonly first: Complaint;
  readonly all: readonly Complaint[];
}

function groupsOf(complaints: readonly Complaint[]): readonly Group[] {
  const keyOf = ({ culprit, reporter, reason }: Complaint) => culprit?.object ?? `${reporter} ${reason}`;
  return [...Map.groupBy(complaints, keyOf).values()].flatMap((all) => {
    // The most telling complaint comes first: Endpoints repeat their EndpointSlices, and a log line names no object.
    const rank = ({ subject, isOfWorkload }: Complaint) =>
      isOfWorkload ? 3 : subject === undefined ? 2 : subject.kind === 'Endpoints' ? 1 : 0;
    const sorted = all.toSorted((a, b) => rank(a) - rank(b));
    return sorted[0] ? { first: sorted[0], all: sorted } : [];
  });
}

const nameOf = ({ kind, namespace, name }: ObjectName): string => `${kind} ${namespace ? `${namespace}/` : ''}${name}`;

function subjectsOf({ all }: Group): readonly string[] {
  return [...new Set(all.flatMap(({ subject }) => (subject && subject.kind !== 'Endpoints' ? nameOf(subject) : [])))];
}

function stepOf({ culprit, subject }: Complaint): NextStep {
  if (culprit !== undefined)
    return {
      kind: culprit.kind,
      command: culprit.command,
      does: culprit.does,
      ...(culprit.command === 'quorate up' && { needsUp: true }),
    };
  const { kind = '', namespace, name = '' } = subject ?? {};
  return inspectWith(
    kubectl(...(namespace ? ['-n', namespace] : []), 'describe', `${kind.toLowerCase()}/${name}`),
    'shows its state and its events',
  );
}

function findingOf(group: Group): Situation {
  const { culprit, reporter } = group.first;
  const subjects = subjectsOf(group);
  // The controller manager's log repeats its controllers' events, so log lines count only if there is no event.
  const direct = group.all.filter(({ subject, isOfWorkload }) => !isOfWorkload && (subject || !group.first.subject));
  const repairs = direct.map(stepOf).filter(({ kind }) => kind === 'repair');
  const said = [...Map.groupBy(direct, (one) => one.reporter)].map(([who, [one]]) => `${who} says: ${one?.message}`);
  return {
    id: 'controller-blocked',
    title: `${reporter} cannot do its work${culprit ? `: ${culprit.object} ${culprit.state}` : ''}`,
    found: [...said.slice(0, SHOWN), ...(subjects.length > 0 ? [`affected: ${abbreviateNames(subjects)}`] : [])],
    place: 'users-objects',
    ...(direct.some(({ subject }) => WORKLOAD_KINDS.includes(subject?.kind ?? '')) && { fails: 'workloads' }),
    ...stepOf(group.first),
    // Each repair exempts only one controller from the rule, so several controllers need all their repairs.
    ...(repairs.length > 1 && allOf(repairs)),
  };
}

/** All causes that block a controller, including those that another finding already reports. */
export function complaintFindings({ complaints }: Reports): readonly Situation[] {
  return groupsOf(complaints).flatMap((group) => (group.first.isOfWorkload ? [] : findingOf(group)));
}

/** Findings about machines stay first: a webhook is also down when its node is. */
export function complaintCauses(
  observed: Observation,
  { complaints }: Reports,
  situations: readonly Situation[],
): readonly Cause[] {
  const hasOwnObjects = situations.some(({ place }) => place === 'missing-objects' || place === 'edited-objects');
  const addons = (ifPresent(observed.kube)?.workloads ?? []).map(({ name }) => name);
  const open = withoutKnownBlockers(observed, complaints).filter(
    ({ reporter }) => !(hasOwnObjects && addons.includes(reporter)),
  );
  return groupsOf(open)
    .filter(({ first }) => !first.isOfWorkload)
    .map((group) => {
      const { culprit, reporter } = group.first;
      const symptoms = situations.filter(
        ({ id, kind, log }) =>
          kind === 'inspect' && id === 'no-leader-elected' && log && 'pod' in log && log.pod === reporter,
      );
      const precedes = (one: Situation) =>
        symptoms.includes(one) ||
        (culprit?.kind === 'repair' && one.kind === 'inspect' && isAboveMachines(one) && one.layer !== 'pod-network');
      return { finding: findingOf(group), symptoms, precedes };
    });
}

/** Drops complaints about a webhook or policy that the dry-run writes already report, so that it gets one finding. */
function withoutKnownBlockers({ inspection }: Observation, complaints: readonly Complaint[]): readonly Complaint[] {
  const blockers = [
    ...(inspection?.blockedWrites ?? []).flatMap(({ by }) => by),
    ...(inspection?.refusal?.by ? [inspection.refusal.by] : []),
  ];
  const known = blockers.map(({ resource, name }) => `${resource}/${name}`);
  return complaints.filter(({ culprit }) => !culprit?.blockers?.some((one) => known.includes(one)));
}

export function workloadNotes(observed: Observation, { complaints }: Reports): readonly Finding[] {
  const more = 'docs/runbooks/controller-blocked.md';
  const blocked = groupsOf(withoutKnownBlockers(observed, complaints)).filter(({ first }) => first.isOfWorkload);
  const notes = blocked.slice(0, SHOWN).map((group): Finding => {
    const { culprit, reporter, message } = group.first;
    const { command, kind } = stepOf(group.first);
    const title = `${abbreviateNames(subjectsOf(group))}: ${culprit ? `${culprit.object} ${culprit.state}; ` : ''}${reporter} says: ${message}`;
    return { id: 'workload-blocked', severity: 'blocked', title, command, kind, more };
  });
  const rest = blocked.length - notes.length;
  const title = `${count(rest, 'more cause')} of blocked workloads`;
  const command = kubectl('get', 'events', '-A', '--field-selector', 'type=Warning');
  return [
    ...notes,
    ...(rest > 0
      ? [{ id: 'workload-blocked', severity: 'blocked', title, command, kind: 'inspect', more } as const]
      : []),
  ];
}
