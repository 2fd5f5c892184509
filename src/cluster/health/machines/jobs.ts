// Notes about scheduled jobs. A backup that fails has a condition of its own.
import { JOB_NAMES, jobService } from '../../../node/facts/jobs.ts';
import type { Finding } from '../../findings/finding.ts';
import { showJournal } from '../../findings/machine.ts';
import { retryOf, withRetry } from '../../machines/job-retries.ts';
import type { Observation } from '../../observed.ts';

export function jobNotes({ machines }: Observation): readonly Finding[] {
  return Object.values(machines).flatMap(({ name, facts }) =>
    JOB_NAMES.filter((job) => job !== 'backup').flatMap((job): Finding[] => {
      const retry = facts && retryOf(job, facts);
      if (retry === undefined || (retry.state === 'running' && retry.attempts === 1)) return [];
      const title = withRetry({ error: `${name}: ${jobService(job)} failed or was postponed`, retry });
      const { command } = showJournal(name, jobService(job));
      return [
        {
          id: 'job-unfinished',
          severity: 'note',
          title,
          command,
          kind: 'inspect',
          more: 'docs/concepts/architecture.md',
        },
      ];
    }),
  );
}
