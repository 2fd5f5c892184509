// What health, status and recover say of the add-ons' jobs.
import { ifPresent, isUnread } from '../../core/reading.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { firstLine } from '../../core/text.ts';
import { ADDON_JOBS, hasJob } from '../jobs/index.ts';
import { collectUsage, scrapeTargets } from '../jobs/metrics.ts';
import type { Observation } from '../observe/observed.ts';
import type { Note } from '../policies/notes.ts';
import { type Condition, expectNoProblems, notApplicable, unchecked, unknown } from './condition.ts';
import type { SituationRule } from './situations.ts';

export const JOB_CONDITIONS: readonly Condition[] = ADDON_JOBS.map((job) => ({
  id: job.id,
  title: job.title,
  appliesTo: (spec) => hasJob(spec, job),
  check: (_spec, observed) => {
    const result = observed.inspection?.jobs?.[job.id];
    if (result === undefined) return unchecked(observed, 'jobs');
    if (isUnread(result)) return unknown(`cannot check: ${firstLine(result.unread.message)}`);
    if (result.idle !== undefined) return notApplicable(result.idle);
    return escapeControlCharacters(
      expectNoProblems(
        result.problems.map(({ found }) => found),
        result.summary,
      ),
    );
  },
}));

function resultsOf({ inspection }: Observation) {
  return ADDON_JOBS.flatMap((job) => {
    const result = ifPresent(inspection?.jobs?.[job.id]);
    return result === undefined ? [] : { job, ...escapeControlCharacters(result) };
  });
}

export const idleAddons: SituationRule = (_spec, observed) =>
  resultsOf(observed).flatMap(({ job, problems }) =>
    problems.map(({ found, isCertain, ...step }) => ({
      id: 'addon-broken' as const,
      title: `${job.name} runs, but does not do its job`,
      found: [found],
      // These ask every node.
      ...(!isCertain &&
        [collectUsage, scrapeTargets].includes(job) && { layer: 'add-ons' as const, on: 'any' as const }),
      ...step,
    })),
  );

const SHOWN = 5;

export function jobNotes(observed: Observation): readonly Note[] {
  return resultsOf(observed).flatMap(({ notes = [] }) =>
    notes.slice(0, SHOWN).map(({ found, command }) => ({
      id: 'application-unserved',
      text: found,
      fix: command,
      fixKind: 'inspect',
      more: 'docs/guides/storage-and-ingress.md',
    })),
  );
}
