// The diagnosis of every command. Pure.

import type { ConditionProblem } from '../cluster/findings/condition.ts';
import type { Situation, SituationId } from '../cluster/findings/finding.ts';
import { machinesOf } from '../cluster/findings/finding.ts';
import type { Note } from '../cluster/findings/notes.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { withLastErrors } from './advice/last-errors.ts';
import { withAdvice } from './advice/node-faults.ts';
import type { SuspectReport } from './advice/suspects.ts';
import { expiredCauses } from './causes/layers.ts';
import { withUnfinishedRuns } from './causes/unfinished-runs.ts';
import type { Evidence } from './evidence.ts';
import type { CauseRule } from './fold.ts';
import { foldInTurn } from './fold.ts';
import { complaintCauses, workloadNotes } from './reports/complaints.ts';
import { disagreements } from './reports/disagreements.ts';
import { killNotes, sharedFailures } from './reports/history.ts';
import { limitCauses, limitNotes } from './reports/limits.ts';
import { fullDatabaseCauses } from './reports/stored-kinds.ts';
import type { MachineExamination } from './rules/examination.ts';
import { evaluateExamination } from './rules/examination.ts';
import { situationsOf } from './rules/situations.ts';
import { remainingProblems, unexplainedProblems } from './unexplained.ts';

export interface Judgement extends MachineExamination {
  /** The problems of failed health conditions that no situation explains. */
  readonly unexplained: readonly ConditionProblem[];
  /** Broken machines for which no repair is known. */
  readonly suspects: readonly SuspectReport[];
  /** Blocked workloads, and limits that are close. */
  readonly notes: readonly Note[];
}

export function judge(spec: ClusterSpec, evidence: Evidence): Judgement {
  const { observed, reports, reboots, comparisons, isOfRun } = evidence;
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
    notes: reports
      ? [
          ...killNotes(spec, observed, reports, situations),
          ...limitNotes(spec, observed, reports),
          ...workloadNotes(observed, reports),
        ]
      : [],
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
    (all) => sharedFailures(spec, observed, reports, all),
  ];
  return foldInTurn(situations, causes);
}

/** Whether `diagnose` would read more than this judgement had: logs, host settings and paths. */
export function mayFindMore({ situations, unexplained }: Pick<Judgement, 'situations' | 'unexplained'>): boolean {
  return unexplained.length > 0 || situations.some(({ kind }) => kind === 'inspect');
}

function symptomsIn(spec: ClusterSpec, { observed, probes, logs }: Evidence): Judgement {
  const examined = probes
    ? evaluateExamination(spec, { ...observed, damagedMembers: probes.damagedMembers }, probes.probed, probes.faults)
    : { situations: situationsOf(spec, observed), checks: [] };
  const found = [...examined.situations, ...(probes?.volumes ?? [])];
  const situations = logs ? withLastErrors(spec, observed, found, logs) : found;
  const unexplained = unexplainedProblems(spec, observed, situations);
  return { situations, checks: examined.checks, unexplained, suspects: [], notes: [] };
}
