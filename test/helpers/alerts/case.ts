import type { Series } from './healthy.ts';

/** One alert as it has to be: when it fires, what it says, and what comes close and does not fire it. */
export interface AlertCase {
  readonly alert: string;
  /** What differs from a healthy cluster. Things happen after the first minute. */
  readonly when: Series;
  /** Another cause that fires it at the same moment. */
  readonly orWhen?: Series;
  /** The first moment at which it fires; 15 seconds before it must not. As Prometheus writes durations. */
  readonly firesAt: string;
  /** Each alert that fires then: its labels beside severity, and its summary. */
  readonly fires: readonly { readonly labels?: Readonly<Record<string, string>>; readonly summary: string }[];
  /** As near as that, and it stays quiet. */
  readonly quietWhen: Series;
}
