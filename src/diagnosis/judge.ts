// The diagnosis of every command: the faults, then the milder findings, then the views that commands print. Pure.

import { type CheckedCondition, evaluate, runChecks } from '../cluster/findings/condition.ts';
import { type Finding, failing, type Severity, type Situation, severityOf } from '../cluster/findings/finding.ts';
import { notesDuringRun } from '../cluster/findings/run-notes.ts';
import {
  bySeverity,
  isSituation,
  type Note,
  notesIn,
  type PublishedSituation,
  publish,
} from '../cluster/findings/views.ts';
import { machinesOf, scopeOf } from '../cluster/findings/where.ts';
import { CHECKS, HEALTH_CONDITIONS } from '../cluster/health/health.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { withoutRepeatedRuns } from './causes/unfinished-runs.ts';
import { type Faults, findFaults } from './faults.ts';
import type { Gathered } from './gathered.ts';
import { workloadNotes } from './reports/complaints.ts';
import { killNotes } from './reports/history.ts';
import { limitNotes } from './reports/limits.ts';
import { workloadsServed } from './reports/workloads.ts';

/** `findings` is the result. Conditions, situations, problems and notes are views of it. */
export interface Judgement extends Omit<Faults, 'situations'> {
  readonly situations: readonly PublishedSituation[];
  /** The most urgent first. What follows from another finding is folded into that one. */
  readonly findings: readonly Finding[];
  /** The severity of the first finding. unknown: there is no fault, but a condition could not be decided. */
  readonly verdict: Severity | 'unknown' | 'clear';
  readonly conditions: readonly CheckedCondition[];
  readonly notes: readonly Note[];
}

export function judgeCluster(spec: ClusterSpec, gathered: Gathered): Judgement {
  const faults = findFaults(spec, gathered);
  const { checks, unexplained, suspects, run } = faults;
  const findings = bySeverity([...inPrintOrder(faults), ...milderFindings(spec, gathered, faults.situations)]);
  const others = evaluate(HEALTH_CONDITIONS, spec, gathered.observed);
  const conditions = [...others, workloadsServed(gathered, others)];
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

/** An unfinished operation is first, whatever a rule has put before it. No other fault waits for a backup. */
function inPrintOrder({ situations, unexplained }: Faults): readonly Finding[] {
  const bare = unexplained.map(({ condition, text, machines }) => failing(condition, text, machines));
  const rank = ({ layer, id }: Finding) => (layer === 'operation' ? 0 : id === 'backups-failing' ? 2 : 1);
  return [...situations, ...bare].toSorted((a, b) => rank(a) - rank(b));
}

function verdictOf([first]: readonly Finding[], conditions: readonly CheckedCondition[]): Judgement['verdict'] {
  const worst = first === undefined ? 'clear' : severityOf(first);
  if (worst === 'fault' || conditions.some(({ state }) => state === 'failed')) return 'fault';
  return conditions.some(({ unchecked }) => unchecked) ? 'unknown' : worst;
}

function milderFindings(spec: ClusterSpec, gathered: Gathered, situations: readonly Situation[]): readonly Finding[] {
  const { observed, reports, probes, comparisons, found = [] } = gathered;
  const reported = reports && [
    ...workloadNotes(observed, reports),
    ...(reports.claims ?? []).filter((one) => !isSituation(one)),
    ...limitNotes(spec, observed, reports),
  ];
  // On a machine with a fault, a hazard such as a firewall rule may be that very fault.
  const troubled = situations.filter((one) => severityOf(one) === 'fault').flatMap(machinesOf);
  const hazards = (comparisons?.hazards ?? []).filter((one) => !scopeOf(one).some((name) => troubled.includes(name)));
  const all = [
    ...(reported ?? []),
    ...hazards,
    ...found,
    ...runChecks(CHECKS, spec, observed).filter((one) => severityOf(one) !== 'fault'),
    ...(probes?.heldPods ?? []),
    ...(reports ? killNotes(spec, observed, reports, situations) : []),
  ];
  return notesDuringRun(observed, withoutRepeatedRuns(spec, observed, situations, all));
}

/** `undecided`: the conditions that could not be decided, but only if none has failed. */
export function openConditions(
  conditions: readonly CheckedCondition[],
): Record<'failed' | 'undecided', readonly CheckedCondition[]> {
  const failed = conditions.filter(({ state }) => state === 'failed');
  return { failed, undecided: failed.length > 0 ? [] : conditions.filter(({ unchecked }) => unchecked) };
}

/** Whether `diagnose` would read more than this judgement had: logs, host settings and paths. */
export function mayFindMore({ situations, unexplained }: Pick<Judgement, 'situations' | 'unexplained'>): boolean {
  return unexplained.length > 0 || situations.some(({ kind }) => kind === 'inspect');
}
