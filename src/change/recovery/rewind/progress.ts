// Records on the machines how far a restore or a recovery has come, so that any operator can finish it.
import { unfinishedRewind } from '../../../cluster/view/unfinished-rewind.ts';
import { hasReached, type RewindStage } from '../../../node/facts/rewind-mark.ts';
import { type Phase, SERIAL_LANE } from '../../plan/step.ts';
import { removeMarkSteps, writeMarks } from '../../records/rewind-marks.ts';

const NEWS: Readonly<Record<Exclude<RewindStage, 'begun'>, string>> = {
  'pods-stopped': 'the newer pods have stopped',
  'api-started': 'the API starts',
  checks: 'the cluster is safe to change',
};

/** Plans leave it out. `revisionIn`: finds the raised revision in the results of earlier steps. */
export function recordStage(stage: keyof typeof NEWS, revisionIn?: (results: readonly unknown[]) => number): Phase {
  return {
    id: `record-${stage}`,
    title: 'Record the progress',
    isRepeat: true,
    plan: (_spec, observed, results = []) => {
      const mark = unfinishedRewind(observed);
      if (mark === undefined || hasReached(mark, stage)) return [];
      const next = { ...mark, stage, raisedRevision: revisionIn?.(results) ?? mark.raisedRevision };
      return [
        {
          id: 'mark',
          lane: SERIAL_LANE,
          title: `record that ${NEWS[stage]}`,
          why: 'an interrupted run continues from here',
          run: (ctx, { fleet }) => writeMarks(ctx, fleet, observed, next),
        },
      ];
    },
  };
}

export const recordEnd: Phase = {
  id: 'record-end',
  title: 'Record the end',
  isRepeat: true,
  plan: (_spec, observed) => removeMarkSteps(observed, 'nothing is left to finish'),
};
