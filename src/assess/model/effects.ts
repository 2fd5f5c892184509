// The model's internal result types. They refer to fixes as objects; the findings refer to them by ID.
import {
  type Application,
  type Fix,
  type Impact,
  type ObjectName,
  OUTCOMES,
  type Outcome,
  type Risk,
} from '../findings.ts';
import type { RecordedBudget, RecordedPod, RecordedWebhook } from '../recording.ts';
import type { Workload } from './cluster.ts';

/** A patch as a change to the recording, so that the model can simulate it. */
export type Edit =
  | { readonly workload: Workload; readonly pod: Partial<RecordedPod>; readonly spreadOver?: string }
  | { readonly budget: RecordedBudget; readonly to: RecordedBudget }
  | { readonly webhook: RecordedWebhook; readonly to: RecordedWebhook };

export interface Remedy extends Omit<Fix, 'failures' | 'drains' | 'simulated'> {
  readonly edit?: Edit;
}

export interface Effect extends Omit<Impact, 'fixes'> {
  readonly remedies: readonly Remedy[];
}

export interface RiskDraft extends Omit<Risk, 'fixes'> {
  readonly remedies: readonly Remedy[];
}

/** Whether and when the lost pods of one group return. */
export type Forecast = Pick<Effect, 'outcome' | 'seconds' | 'cause' | 'why' | 'remedies'>;

/** What a failure does to a subject. */
export type Verdict = Forecast & Pick<Impact, 'stops' | 'remark'>;

export function severity(outcome: Outcome): number {
  return OUTCOMES.indexOf(outcome);
}

/** Orders forecasts by when the pods return. */
export function lateness({ outcome, seconds }: Pick<Forecast, 'outcome' | 'seconds'>): number {
  return seconds?.max ?? { 'keeps-serving': 0, returns: 1e8, unknown: 1e9, 'stays-down': 2e9 }[outcome];
}

export function worst(outcomes: readonly Outcome[]): Outcome {
  return outcomes.reduce((a, b) => (severity(b) > severity(a) ? b : a), 'keeps-serving');
}

export function staysDown(cause: string, why: string, ...remedies: readonly Remedy[]): Forecast {
  return { outcome: 'stays-down', cause, why, remedies };
}

export function unknown(cause: string, why: string, ...remedies: readonly Remedy[]): Forecast {
  return { outcome: 'unknown', cause, why, remedies };
}

export const PODS: ObjectName = { kind: 'Cluster', name: 'Pods' };

export function unseen(why: string): Effect {
  return { subject: PODS, ...unknown('not-seen', why) };
}

export function isOutage({ outcome, stops }: Pick<Impact, 'outcome' | 'stops'>): boolean {
  return outcome === 'returns' || outcome === 'stays-down' || stops === true;
}

export function idsOf(all: readonly { readonly remedies: readonly Remedy[] }[]): string[] {
  return [...new Set(all.flatMap(({ remedies }) => remedies.map(({ id }) => id)))];
}

export function isReached({ kind }: Application): boolean {
  return kind === 'host' || kind === 'route' || kind === 'service' || kind === 'workload';
}

export function stops({ weakest, accepted }: Application): boolean {
  return accepted === undefined && weakest !== undefined && isOutage(weakest);
}
