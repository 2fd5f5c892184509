// The diagnosis of every command. Pure.

import type { ConditionProblem } from '../cluster/health/condition.ts';
import { machinesOf } from '../cluster/health/finding.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { withLastErrors } from './advice/last-errors.ts';
import { withAdvice } from './advice/node-faults.ts';
import type { SuspectReport } from './advice/suspects.ts';
import { withUnfinishedRuns } from './causes/unfinished-runs.ts';
import type { Evidence } from './evidence.ts';
import type { MachineExamination } from './rules/examination.ts';
import { evaluateExamination } from './rules/examination.ts';
import { situationsOf } from './rules/situations.ts';
import { remainingProblems, unexplainedProblems } from './unexplained.ts';

export interface Judgement extends MachineExamination {
  /** The problems of failed health conditions that no situation explains. */
  readonly unexplained: readonly ConditionProblem[];
  /** Broken machines for which no repair is known. */
  readonly suspects: readonly SuspectReport[];
}

export function judge(spec: ClusterSpec, evidence: Evidence): Judgement {
  const { observed, reboots, comparisons, isOfRun } = evidence;
  const found = symptomsIn(spec, evidence);
  const advised = comparisons
    ? withAdvice(spec, observed, { ...found, suspects: comparisons.suspects }, comparisons.hosts)
    : found;
  const situations = isOfRun
    ? advised.situations.filter((one) => !one.isOfRun)
    : reboots
      ? withUnfinishedRuns(spec, observed, reboots, advised.situations)
      : advised.situations;
  const busy = situations.filter((one) => one.isOfRun).flatMap(machinesOf);
  return {
    situations,
    checks: found.checks,
    unexplained: remainingProblems(advised.unexplained, situations),
    suspects: advised.suspects.filter(({ machine }) => !busy.includes(machine)),
  };
}

function symptomsIn(spec: ClusterSpec, { observed, probes, logs }: Evidence): Judgement {
  const examined = probes
    ? evaluateExamination(spec, { ...observed, damagedMembers: probes.damagedMembers }, probes.probed, probes.faults)
    : { situations: situationsOf(spec, observed), checks: [] };
  const found = [...examined.situations, ...(probes?.volumes ?? [])];
  const situations = logs ? withLastErrors(spec, observed, found, logs) : found;
  const unexplained = unexplainedProblems(spec, observed, situations);
  return { situations, checks: examined.checks, unexplained, suspects: [] };
}
