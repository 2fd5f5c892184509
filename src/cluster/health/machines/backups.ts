// Whether a recent backup exists, and none of the control planes failed to make one.

import { maxBackupAgeMs } from '../../../node/thresholds.ts';
import { type ClusterSpec, controlPlanes } from '../../../spec/types.ts';
import { type Condition, notApplicable, ok, requireAllMachines } from '../../findings/condition.ts';
import { type Finding, failing, type SituationRule } from '../../findings/finding.ts';
import { clusterBackups, earlyRemoval } from '../../machines/backup-attempts.ts';
import { withRetry } from '../../machines/job-retries.ts';
import type { Observation } from '../../observed.ts';

export const backupsRecent: Condition = {
  id: 'backups',
  title: 'backups are made',
  isAboutPast: true,
  isRetried: (spec, { machines, takenAtMs }) => {
    const { failures } = clusterBackups(spec, machines, takenAtMs);
    return failures.length > 0 && failures.every(({ retry }) => retry !== undefined && retry.state !== 'exhausted');
  },
  find: (spec, observed) => {
    const { unread, newest, failures, isRecent, isDue } = backupsOf(spec, observed);
    // The machines that were not read may have a recent one.
    const isMissing = failures.length === 0 && !isRecent && isDue && unread.length === 0;
    const title =
      newest === undefined ? 'no control plane has a backup' : `the newest backup is from ${newest.takenAt}`;
    return [
      ...failedBackups(spec, observed),
      ...(isMissing ? [failing('backups', title)] : []),
      ...removedBackupNotes(spec, observed),
    ];
  },
  summarize: (spec, observed) => {
    const { newest, isRecent, isDue } = backupsOf(spec, observed);
    const why = isDue ? 'the reachable control planes have no recent backup' : 'no backup was due yet';
    const result = isRecent ? ok(`${newest?.machine}, ${newest?.takenAt}`) : notApplicable(why);
    return requireAllMachines(controlPlanes(spec), observed, result);
  },
};

function backupsOf(spec: ClusterSpec, { machines, takenAtMs }: Observation) {
  const backups = clusterBackups(spec, machines, takenAtMs);
  const { newest, sinceMs = takenAtMs } = backups;
  const limitMs = maxBackupAgeMs(spec);
  const isRecent = newest !== undefined && takenAtMs - Date.parse(newest.takenAt) <= limitMs;
  return { ...backups, isRecent, isDue: takenAtMs - sinceMs > limitMs };
}

/** The command is for those who do not want to wait for a retry, and for a backup that has none left. */
const failedBackups: SituationRule = (spec, { machines, takenAtMs }) =>
  clusterBackups(spec, machines, takenAtMs).failures.map(({ machine, ...failure }) => ({
    id: 'backups-failing',
    where: machine,
    title: `the last backup of ${machine} failed`,
    found: [withRetry(failure)],
    fails: 'backups',
    detail: `${machine}: ${withRetry(failure)}`,
    kind: 'repair',
    does: 'makes a new backup there; fix the cause first if it still holds',
    command: `quorate backup save --machine ${machine}`,
  }));

export function removedBackupNotes(spec: ClusterSpec, { machines, takenAtMs }: Observation): readonly Finding[] {
  return Object.values(machines).flatMap(({ name, facts }): Finding[] => {
    const title = earlyRemoval(spec, name, facts?.backup, takenAtMs);
    if (title === undefined) return [];
    const command = `quorate machine exec ${name} -- df -h ${spec.etcd.snapshots.directory}`;
    return [
      {
        id: 'backups-removed-early',
        severity: 'note',
        title,
        command,
        kind: 'inspect',
        more: 'docs/guides/backup-and-restore.md',
      },
    ];
  });
}
