// Keeps the model's verdict fresh, in the background.
import { type AssessmentSummary, assessBeside, notAssessed } from '../../assess/summary.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';

/** The pause after an assessment, in multiples of its duration: a large cluster is listed less often. */
const PAUSE_FACTOR = 30;
const LONGEST_PAUSE_MS = 600_000;
const LIMITS = { objects: 100_000, extraMs: 60_000 };

export interface AssessmentWatch {
  latest(): AssessmentSummary;
  /** Starts an assessment if this inspection has none yet, and the pause is over. */
  ask(whole: Observation): void;
}

export function watchAssessment(ctx: Context, fleet: Fleet, onChange: () => void): AssessmentWatch {
  let latest = notAssessed('the assessment is in progress');
  let assessed: Observation | undefined;
  let nextMs = 0;
  return {
    latest: () => latest,
    ask: (whole) => {
      const startMs = Date.now();
      if (whole === assessed || startMs < nextMs) return;
      assessed = whole;
      nextMs = Number.POSITIVE_INFINITY;
      void assessBeside(ctx, fleet, Promise.resolve(whole), LIMITS).then((summary) => {
        latest = summary;
        nextMs = Date.now() + Math.min(PAUSE_FACTOR * (Date.now() - startMs), LONGEST_PAUSE_MS);
        if (!ctx.signal.aborted) onChange();
      });
    },
  };
}
