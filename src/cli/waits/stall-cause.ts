// What `quorate diagnose` finds, reduced to the one cause that a stalled wait shows.

import { STEP_LABELS } from '../../cluster/advice/next-step.ts';
import { type Situation, severityOf } from '../../cluster/findings/finding.ts';
import type { PublishedSituation } from '../../cluster/findings/views.ts';
import type { StallCause } from '../../core/events.ts';
import type { Diagnosis } from '../../diagnosis/diagnose.ts';

/** A cluster that is being built does not exist yet, and no wait depends on an earlier backup. */
const NO_CAUSES: readonly Situation['id'][] = ['no-cluster', 'backups-failing'];

/** The first finding on a machine that the run is changing, else the most serious finding. */
export function causeOfStall(
  { situations, suspects = [] }: Pick<Diagnosis, 'situations' | 'suspects'>,
  changing: readonly string[],
): StallCause | undefined {
  const causes = situations.filter((one) => !NO_CAUSES.includes(one.id) && severityOf(one) === 'fault');
  const isChanged = ({ machine = '', machines = [] }: PublishedSituation) =>
    [machine, ...machines].some((one) => changing.includes(one));
  const found = causes.find(isChanged) ?? causes[0];
  if (found !== undefined) {
    const { title, lastError, kind, command, does } = found;
    const logged = lastError === undefined ? [] : [`${lastError.component} says: ${lastError.text}`];
    return { title, found: [...found.found, ...logged], label: STEP_LABELS[kind], command, does };
  }
  const suspect = suspects.find(({ differences }) => differences.length > 0);
  if (suspect === undefined) return undefined;
  return {
    title: `${suspect.machine} differs from its healthy peers`,
    found: suspect.differences.map(({ area, text }) => `${area}: ${text}`),
    label: STEP_LABELS.inspect,
    command: 'quorate diagnose',
    does: 'shows how to undo each difference',
  };
}
