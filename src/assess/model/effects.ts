// The model's own form of its results: fixes are objects here, and IDs in the findings.
import type { Fix, Impact, Outcome, Risk } from '../findings.ts';
import { OUTCOMES } from '../findings.ts';
import type { RecordedBudget, RecordedPod, RecordedWebhook } from '../recording.ts';
import type { Workload } from './cluster.ts';

/** A patch in the terms of the recording, so that it can be simulated. */
export type Edit =
  | { readonly workload: Workload; readonly pod: Partial<RecordedPod>; readonly spreadOver?: string }
  | { readonly budget: RecordedBudget; readonly to: RecordedBudget }
  | { readonly webhook: RecordedWebhook; readonly to: RecordedWebhook };

export interface Remedy extends Omit<Fix, 'failures' | 'simulated'> {
  readonly edit?: Edit;
}

export interface Effect extends Omit<Impact, 'fixes'> {
  readonly remedies: readonly Remedy[];
}

export interface Weakness extends Omit<Risk, 'fixes'> {
  readonly remedies: readonly Remedy[];
}

/** What becomes of the pods of one group that a failure hits. */
export type Fate = Pick<Effect, 'outcome' | 'seconds' | 'cause' | 'why' | 'remedies'>;

export function severity(outcome: Outcome): number {
  return OUTCOMES.indexOf(outcome);
}

export function worst(outcomes: readonly Outcome[]): Outcome {
  return outcomes.reduce((a, b) => (severity(b) > severity(a) ? b : a), 'keeps-serving');
}

export function staysDown(cause: string, why: string, ...remedies: readonly Remedy[]): Fate {
  return { outcome: 'stays-down', cause, why, remedies };
}

export function unknown(cause: string, why: string, ...remedies: readonly Remedy[]): Fate {
  return { outcome: 'unknown', cause, why, remedies };
}

export function isOutage({ outcome, stops }: Pick<Impact, 'outcome' | 'stops'>): boolean {
  return outcome === 'returns' || outcome === 'stays-down' || stops === true;
}
