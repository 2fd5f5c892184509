import { blockingRewind } from '../../cluster/view/unfinished-rewind.ts';
import { REWIND_MARK_PATH } from '../../node/paths.ts';
import type { Phase } from '../plan/step.ts';
import { removeMarkSteps } from '../records/rewind-marks.ts';

/** After machines have started, because a machine that is off shows no mark. */
export const removeRewindMarks: Phase = {
  id: 'remove-rewind-marks',
  title: 'Remove the marks of a restore or recovery',
  plan: (_spec, observed) =>
    blockingRewind(observed) ? [] : removeMarkSteps(observed, `${REWIND_MARK_PATH} is no longer needed`),
};
