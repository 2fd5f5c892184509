// What a person has agreed to, and when they must be asked again.
import type { Observation } from '../../cluster/observed.ts';
import { hasJoined } from '../../node/facts/joined.ts';
import { volumesIn } from '../plan/affected-volumes.ts';
import type { Evidence } from '../plan/irreversible.ts';
import { stepKey } from './apply.ts';
import { irreversibleIn, type PlannedPhase, type PlanReport } from './plan.ts';

/** It gives `evidence` the names that the person has confirmed. */
export type ConfirmPlan = (plan: PlanReport, evidence: Evidence) => Promise<void>;

export interface Agreement {
  readonly confirm?: ConfirmPlan;
  readonly evidence: Evidence;
  /** The confirmation of an earlier pass covers this one, except for what cannot be taken back. */
  readonly isConfirmed?: boolean;
}

/** `observed`: what the plan was made from. Throws CONFIRMATION_NEEDED, and what `confirm` throws. */
export async function agreeTo(
  plan: PlanReport,
  observed: Observation,
  { confirm, evidence, isConfirmed }: Agreement,
): Promise<void> {
  const effects = irreversibleIn(plan);
  if (!(isConfirmed && evidence.covers(effects))) await confirm?.(plan, evidence);
  evidence.agree(effects);
  evidence.disregard([...runningMachines(observed), ...movingClaims(plan)]);
}

/** Nobody has seen these machines off. If one becomes unreachable during the run, it may only have lost its link. */
function runningMachines({ machines }: Observation): readonly string[] {
  return Object.values(machines).flatMap(({ name, facts }) => (facts !== undefined && hasJoined(facts) ? name : []));
}

function movingClaims({ phases }: PlanReport): readonly string[] {
  const volumes = volumesIn(phases.flatMap(({ steps }) => steps));
  return volumes.flatMap(({ claim, data }) => (data === 'moved' ? claim : []));
}

export function hasMore(planned: readonly PlannedPhase[], agreed: PlanReport): boolean {
  const known = new Set(agreed.phases.flatMap((phase) => phase.steps.map((step) => stepKey(phase, step))));
  return planned.some(({ phase, steps }) => steps.some((step) => !known.has(stepKey(phase, step))));
}
