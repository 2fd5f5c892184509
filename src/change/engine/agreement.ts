// What a person has agreed to, and when they must be asked again.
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

/** Throws CONFIRMATION_NEEDED, and what `confirm` throws. */
export async function agreeTo(plan: PlanReport, { confirm, evidence, isConfirmed }: Agreement): Promise<void> {
  const effects = irreversibleIn(plan);
  if (!(isConfirmed && evidence.covers(effects))) await confirm?.(plan, evidence);
  evidence.agree(effects);
}

export function hasMore(planned: readonly PlannedPhase[], agreed: PlanReport): boolean {
  const known = new Set(agreed.phases.flatMap((phase) => phase.steps.map((step) => stepKey(phase, step))));
  return planned.some(({ phase, steps }) => steps.some((step) => !known.has(stepKey(phase, step))));
}
