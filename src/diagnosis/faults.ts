// From the findings of checks to the faults that are reported, one step after the other. Pure.

import type { Situation, SituationId } from '../cluster/findings/finding.ts';
import type { ConditionProblem } from '../cluster/findings/views.ts';
import { machinesOf } from '../cluster/findings/where.ts';
import type { ObservedRun } from '../cluster/view/run.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { withLastErrors } from './advice/last-errors.ts';
import { withAdvice } from './advice/node-faults.ts';
import type { SuspectReport } from './advice/suspects.ts';
import { withLiveRun } from './causes/live-run.ts';
import { applyRules, RULES_AFTER_LOGS } from './causes/rules.ts';
import { withUnfinishedRuns } from './causes/unfinished-runs.ts';
import { evaluateExamination, type MachineExamination } from './examination.ts';
import type { Gathered } from './gathered.ts';
import { situationsOf } from './situations.ts';
import { remainingProblems, unexplainedProblems } from './unexplained.ts';

export interface Faults extends MachineExamination {
  /** The faults that fail a condition, and that no situation explains. */
  readonly unexplained: readonly ConditionProblem[];
  /** Broken machines for which no repair is known. */
  readonly suspects: readonly SuspectReport[];
  /** A run in progress lists the faults that it explains, and `situations` lacks them. */
  readonly run?: ObservedRun;
}

/** A step whose input was not gathered changes nothing. So gather.ts can ask early which logs and hosts to read. */
export function findFaults(spec: ClusterSpec, gathered: Gathered): Faults {
  const { observed, logs, comparisons } = gathered;
  const { situations: checked, checks } = checkedFaults(spec, gathered);
  const quoted = logs ? withLastErrors(spec, observed, checked, logs) : checked;
  const open = {
    situations: quoted,
    unexplained: unexplainedProblems(spec, observed, quoted),
    suspects: comparisons?.suspects ?? [],
  };
  const advised = comparisons ? withAdvice(spec, observed, open, comparisons.hosts) : open;
  const explained = applyRules(RULES_AFTER_LOGS, spec, gathered, advised.situations);
  const situations = withRuns(spec, gathered, explained);
  return withLiveRun(spec, observed, {
    situations,
    checks,
    unexplained: remainingProblems(advised.unexplained, situations),
    suspects: remainingSuspects(advised.suspects, situations),
  });
}

/** What checks and probes have found, with the consequences of each cause folded into it. */
function checkedFaults(spec: ClusterSpec, { observed, probes }: Gathered): MachineExamination {
  if (probes === undefined) return { situations: situationsOf(spec, observed), checks: [] };
  const { damagedMembers, probed, faults, volumes } = probes;
  const { situations, checks } = evaluateExamination(spec, { ...observed, damagedMembers }, probed, faults);
  return { situations: [...situations, ...volumes], checks };
}

function withRuns(
  spec: ClusterSpec,
  { observed, isOfRun }: Gathered,
  situations: readonly Situation[],
): readonly Situation[] {
  if (isOfRun) return situations.filter((one) => !one.isOfRun);
  return withUnfinishedRuns(spec, observed, situations);
}

/** These name a cause, so their machine needs no reboot or rebuild as a last resort. */
const KNOWN_CAUSES: readonly SituationId[] = [
  'machines-disagree',
  'replicas-failed',
  'limit-reached',
  'certificates-expired',
];

/** Leaves out the machines of a run. A suspect keeps its last resorts only while it has a symptom of its own. */
function remainingSuspects(
  suspects: readonly SuspectReport[],
  situations: readonly Situation[],
): readonly SuspectReport[] {
  const busy = situations.filter((one) => one.isOfRun).flatMap(machinesOf);
  const hasOwnSymptom = (name: string) =>
    situations.some((one) => machinesOf(one).join() === name && !KNOWN_CAUSES.includes(one.id));
  return suspects
    .filter(({ machine }) => !busy.includes(machine))
    .map((one) => (hasOwnSymptom(one.machine) ? one : { ...one, lastResorts: [] }));
}
