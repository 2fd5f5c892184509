// The diagnosis of every command. Pure.

import { type CheckedCondition, evaluate, runChecks } from '../cluster/findings/condition.ts';
import {
  type Finding,
  failing,
  type Severity,
  type Situation,
  type SituationId,
  severityOf,
} from '../cluster/findings/finding.ts';
import { notesDuringRun } from '../cluster/findings/run-notes.ts';
import {
  bySeverity,
  type ConditionProblem,
  isSituation,
  type Note,
  notesIn,
  type PublishedSituation,
  publish,
} from '../cluster/findings/views.ts';
import { machinesOf } from '../cluster/findings/where.ts';
import { CHECKS, HEALTH_CONDITIONS } from '../cluster/health/health.ts';
import type { ObservedRun } from '../cluster/view/run.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { withLastErrors } from './advice/last-errors.ts';
import { withAdvice } from './advice/node-faults.ts';
import type { SuspectReport } from './advice/suspects.ts';
import { expiredCauses } from './causes/layers.ts';
import { withLiveRun } from './causes/live-run.ts';
import { withoutRebootNotes, withoutRepeatedRun, withUnfinishedRuns } from './causes/unfinished-runs.ts';
import type { Evidence } from './evidence.ts';
import { evaluateExamination, type MachineExamination } from './examination.ts';
import { type CauseRule, foldInTurn } from './fold.ts';
import { complaintCauses, workloadNotes } from './reports/complaints.ts';
import { disagreements } from './reports/disagreements.ts';
import { killNotes, sharedFailures } from './reports/history.ts';
import { limitCauses, limitNotes } from './reports/limits.ts';
import { fullDatabaseCauses } from './reports/stored-kinds.ts';
import { workloadsServed } from './reports/workloads.ts';
import { situationsOf } from './situations.ts';
import { remainingProblems, unexplainedProblems } from './unexplained.ts';

/** `findings` is the result. Conditions, situations, problems and notes are views of it. */
export interface Judgement extends Pick<MachineExamination, 'checks'> {
  readonly situations: readonly PublishedSituation[];
  /** The most urgent first. What follows from another finding is folded into that one. */
  readonly findings: readonly Finding[];
  /** The severity of the first finding. unknown: there is no fault, but a condition could not be decided. */
  readonly verdict: Severity | 'unknown' | 'clear';
  readonly conditions: readonly CheckedCondition[];
  /** The faults that fail a condition, and that no situation explains. */
  readonly unexplained: readonly ConditionProblem[];
  readonly notes: readonly Note[];
  /** Broken machines for which no repair is known. */
  readonly suspects: readonly SuspectReport[];
  /** A run in progress has the faults that it explains, and `findings` lacks them. */
  readonly run?: ObservedRun;
}

export type Faults = MachineExamination & Pick<Judgement, 'unexplained' | 'suspects' | 'run'>;

export function judge(spec: ClusterSpec, evidence: Evidence): Judgement {
  const { situations, checks, unexplained, suspects, run } = findFaults(spec, evidence);
  const bare = unexplained.map(({ condition, text, machines }) => failing(condition, text, machines));
  // No other fault waits for a backup.
  const isLast = ({ id }: Finding) => id === 'backups-failing';
  const isFirst = ({ layer }: Finding) => layer === 'operation';
  const findings = bySeverity([
    ...situations.filter(isFirst),
    ...situations.filter((one) => !isFirst(one) && !isLast(one)),
    ...bare,
    ...situations.filter(isLast),
    ...notesDuringRun(evidence.observed, withoutRepeatedRun(situations, milderIn(spec, evidence, situations))),
  ]);
  const others = evaluate(HEALTH_CONDITIONS, spec, evidence.observed);
  const conditions = [...others, workloadsServed(evidence, others)];
  return {
    findings,
    verdict: verdictOf(findings, conditions),
    conditions,
    situations: findings.filter(isSituation).map(publish),
    unexplained,
    notes: notesIn(findings),
    checks,
    suspects,
    ...(run && { run }),
  };
}

function verdictOf([first]: readonly Finding[], conditions: readonly CheckedCondition[]): Judgement['verdict'] {
  const worst = first === undefined ? 'clear' : severityOf(first);
  if (worst === 'fault' || conditions.some(({ state }) => state === 'failed')) return 'fault';
  return conditions.some(({ unchecked }) => unchecked) ? 'unknown' : worst;
}

function milderIn(spec: ClusterSpec, evidence: Evidence, situations: readonly Situation[]): readonly Finding[] {
  const { observed, reports, reboots = new Map(), found = [] } = evidence;
  const reported = reports && [
    ...workloadNotes(observed, reports),
    ...(reports.claims ?? []).filter((one) => !isSituation(one)),
    ...limitNotes(spec, observed, reports),
  ];
  const kills = reports ? killNotes(spec, observed, reports, situations) : [];
  return withoutRebootNotes(reboots, [
    ...(reported ?? []),
    ...found,
    ...runChecks(CHECKS, spec, observed).filter((one) => severityOf(one) !== 'fault'),
    ...(evidence.probes?.heldPods ?? []),
    ...kills,
  ]);
}

export function findFaults(spec: ClusterSpec, evidence: Evidence): Faults {
  return withLiveRun(spec, evidence.observed, faultsIn(spec, evidence));
}

function faultsIn(spec: ClusterSpec, evidence: Evidence): Faults {
  const { observed, reboots, comparisons, isOfRun } = evidence;
  const found = symptomsIn(spec, evidence);
  const advised = comparisons
    ? withAdvice(spec, observed, { ...found, suspects: comparisons.suspects }, comparisons.hosts)
    : found;
  const reported = withReports(spec, evidence, advised.situations);
  const situations = isOfRun
    ? reported.filter((one) => !one.isOfRun)
    : reboots
      ? withUnfinishedRuns(spec, observed, reboots, reported)
      : reported;
  const busy = situations.filter((one) => one.isOfRun).flatMap(machinesOf);
  const unexplained = remainingProblems(advised.unexplained, situations);
  // A reboot or a rebuild is offered only for a symptom that is still the machine's own.
  const isAlone = (name: string) =>
    situations.some((one) => machinesOf(one).join() === name && !REPORTED.includes(one.id));
  return {
    situations,
    checks: found.checks,
    unexplained,
    suspects: advised.suspects
      .filter(({ machine }) => !busy.includes(machine))
      .map((one) => (isAlone(one.machine) ? one : { ...one, lastResorts: [] })),
  };
}

const REPORTED: readonly SituationId[] = [
  'machines-disagree',
  'replicas-failed',
  'limit-reached',
  'certificates-expired',
];

/** Later causes rank below earlier ones, unless they precede them. */
function withReports(
  spec: ClusterSpec,
  { observed, reports }: Evidence,
  situations: readonly Situation[],
): readonly Situation[] {
  const causes: readonly CauseRule[] = [
    expiredCauses,
    (all) => disagreements(spec, observed, all),
    (all) => fullDatabaseCauses(reports?.stored, all),
    (all) => (reports ? limitCauses(spec, observed, reports, all) : []),
    (all) => (reports ? complaintCauses(observed, reports, all) : []),
    () => (reports?.claims ?? []).filter(isSituation).map((finding) => ({ finding })),
    (all) => sharedFailures(spec, observed, reports, all),
  ];
  return foldInTurn(situations, causes);
}

/** Whether `diagnose` would read more than this judgement had: logs, host settings and paths. */
export function mayFindMore({ situations, unexplained }: Pick<Judgement, 'situations' | 'unexplained'>): boolean {
  return unexplained.length > 0 || situations.some(({ kind }) => kind === 'inspect');
}

function symptomsIn(spec: ClusterSpec, { observed, probes, logs }: Evidence): Faults {
  const examined = probes
    ? evaluateExamination(spec, { ...observed, damagedMembers: probes.damagedMembers }, probes.probed, probes.faults)
    : { situations: situationsOf(spec, observed), checks: [] };
  const found = [...examined.situations, ...(probes?.volumes ?? [])];
  const situations = logs ? withLastErrors(spec, observed, found, logs) : found;
  const unexplained = unexplainedProblems(spec, observed, situations);
  return { situations, checks: examined.checks, unexplained, suspects: [] };
}
