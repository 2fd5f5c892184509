// Notes about scheduled jobs. A backup that fails has a condition of its own.
import { JOB_NAMES, jobService } from '../../../node/facts/jobs.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { showJournal } from '../../findings/machine.ts';
import type { Note } from '../../findings/notes.ts';
import { earlyRemoval } from '../../machines/backup-attempts.ts';
import { retryOf, withRetry } from '../../machines/job-retries.ts';
import type { Observation } from '../../observed.ts';

export function jobNotes({ machines }: Observation): readonly Note[] {
  return Object.values(machines).flatMap(({ name, facts }) =>
    JOB_NAMES.filter((job) => job !== 'backup').flatMap((job): Note[] => {
      const retry = facts && retryOf(job, facts);
      if (retry === undefined || (retry.state === 'running' && retry.attempts === 1)) return [];
      const text = withRetry({ error: `${name}: ${jobService(job)} failed or was postponed`, retry });
      const { command: fix } = showJournal(name, jobService(job));
      return [{ id: 'job-unfinished', text, fix, fixKind: 'inspect', more: 'docs/concepts/architecture.md' }];
    }),
  );
}

export function removedBackupNotes(spec: ClusterSpec, { machines, takenAtMs }: Observation): readonly Note[] {
  return Object.values(machines).flatMap(({ name, facts }): Note[] => {
    const text = earlyRemoval(spec, name, facts?.backup, takenAtMs);
    if (text === undefined) return [];
    const fix = `quorate machine exec ${name} -- df -h ${spec.etcd.snapshots.directory}`;
    return [{ id: 'backups-removed-early', text, fix, fixKind: 'inspect', more: 'docs/guides/backup-and-restore.md' }];
  });
}
