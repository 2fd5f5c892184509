// Keeps the model's verdict fresh, in the background.
import { type AssessmentSummary, assessBeside, notAssessed } from '../../assess/summary.ts';
import type { Context } from '../../core/context.ts';
import type { Inspection } from './inspection.ts';

/** The pause after an assessment, in multiples of its duration: a large cluster is listed less often. */
const PAUSE_FACTOR = 30;
const SHORTEST_PAUSE_MS = 15_000;
const LONGEST_PAUSE_MS = 600_000;
const LIMITS = { objects: 100_000, extraMs: 60_000 };

export interface AssessmentWatch {
  latest(): AssessmentSummary;
  /** Starts an assessment if the pause is over. */
  ask(inspection: Pick<Inspection, 'fleet' | 'observed'>): void;
}

export function watchAssessment(ctx: Context, onChange: () => void): AssessmentWatch {
  let latest = notAssessed('the assessment is in progress');
  let nextMs = 0;
  return {
    latest: () => latest,
    ask: ({ fleet, observed }) => {
      const startMs = Date.now();
      if (startMs < nextMs) return;
      nextMs = Number.POSITIVE_INFINITY;
      void assessBeside(ctx, fleet, Promise.resolve(observed), LIMITS).then((summary) => {
        latest = summary;
        const pauseMs = Math.max(PAUSE_FACTOR * (Date.now() - startMs), SHORTEST_PAUSE_MS);
        nextMs = Date.now() + Math.min(pauseMs, LONGEST_PAUSE_MS);
        if (!ctx.signal.aborted) onChange();
      });
    },
  };
}
