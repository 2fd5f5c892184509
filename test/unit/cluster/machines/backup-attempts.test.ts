import { beforeAll, describe, expect, it } from 'vitest';
import { renderStatus } from '../../../../src/cli/screens/status.ts';
import { resultOf } from '../../../../src/cluster/findings/condition.ts';
import { noteOf } from '../../../../src/cluster/findings/views.ts';
import { backupsRecent, removedBackupNotes } from '../../../../src/cluster/health/machines/backups.ts';
import { jobNotes } from '../../../../src/cluster/health/machines/jobs.ts';
import { clusterBackups } from '../../../../src/cluster/machines/backup-attempts.ts';
import { statusReport } from '../../../../src/cluster/status/status.ts';
import { PLAIN_THEME } from '../../../../src/core/terminal/theme.ts';
import { situationsOf } from '../../../../src/diagnosis/situations.ts';
import type { BackupState, MachineFacts, RehearsalState } from '../../../../src/node/facts/facts.ts';
import { BACKUP_SERVICE } from '../../../../src/node/jobs/backup-units.ts';
import { RECIPIENTS_PATH } from '../../../../src/node/paths.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const spec = makeSpec();
const HOUR = 3_600_000;
let healthy: Seen;
beforeAll(async () => {
  healthy = await healthyCluster(spec);
});

const hoursAgo = (hours: number) => new Date(healthy.takenAtMs - hours * HOUR).toISOString();
const made = (hours: number): BackupState => ({
  lastAttempt: hoursAgo(hours),
  outcome: 'ok',
  lastSuccess: hoursAgo(hours),
  archive: `demo-${hours}.tar.age`,
  sizeBytes: 2_000_000,
});

interface Told {
  readonly backup?: BackupState;
  readonly backupCopy?: MachineFacts['backupCopy'];
  readonly missingBackups?: readonly string[];
  readonly rehearsal?: RehearsalState;
  readonly unit?: string;
  readonly jobs?: MachineFacts['jobs'];
  /** Hours since the recipients were written. */
  readonly age?: number;
}

/** The healthy cluster with what these control planes say. */
function told(words: Readonly<Record<string, Told>>): Seen {
  const machines = { ...healthy.machines };
  for (const [name, { backup, backupCopy, missingBackups, rehearsal, jobs, unit = 'inactive', age }] of Object.entries(
    words,
  )) {
    const facts = healthy.machines[name]?.facts as MachineFacts;
    const recipients = facts.files[RECIPIENTS_PATH];
    const state = { active: false, enabled: false, activeSinceMs: 0, state: unit };
    const files =
      age === undefined || recipients === undefined
        ? facts.files
        : { ...facts.files, [RECIPIENTS_PATH]: { ...recipients, mtimeMs: healthy.takenAtMs - age * HOUR } };
    machines[name] = {
      name,
      state: 'running',
      facts: {
        ...facts,
        files,
        units: { ...facts.units, [BACKUP_SERVICE]: state },
        ...(backup ? { backup } : {}),
        ...(missingBackups ? { missingBackups } : {}),
        ...(backupCopy ? { backupCopy } : {}),
        ...(rehearsal ? { rehearsal } : {}),
        ...(jobs ? { jobs } : {}),
      },
    };
  }
  return { ...healthy, machines };
}

describe('backups of a cluster', () => {
  it.each<[string, () => Record<string, Told>, string, RegExp]>([
    ['no backup was due yet', () => ({}), 'not-applicable', /no backup was due yet/],
    [
      'no backup has ever been made in thirteen hours',
      () => ({ cp1: { age: 13.1 } }),
      'failed',
      /no control plane has a backup/,
    ],
    [
      'twelve hours are two slots, and an hour is granted',
      () => ({ cp1: { age: 12.9 } }),
      'not-applicable',
      /no backup was due/,
    ],
    [
      'the newest of all counts',
      () => ({ cp1: { backup: made(40), age: 99 }, cp2: { backup: made(5) } }),
      'ok',
      /^cp2, /,
    ],
    [
      'the newest is too old',
      () => ({ cp1: { backup: made(13.1), age: 99 } }),
      'failed',
      /the newest backup is from 2026-11-19T22:54/,
    ],
    [
      'the last attempt on one machine failed',
      () => ({ cp1: { backup: made(1) }, cp2: { backup: { ...made(9), outcome: 'failed', error: 'disk full' } } }),
      'failed',
      /^cp2: disk full$/,
    ],
    [
      'a backup was interrupted',
      () => ({ cp1: { backup: { lastAttempt: hoursAgo(1), outcome: 'running' } } }),
      'failed',
      /^cp1: the backup was interrupted/,
    ],
    [
      'a backup is in progress',
      () => ({ cp1: { backup: { ...made(2), outcome: 'running' }, unit: 'activating' } }),
      'ok',
      /^cp1, /,
    ],
    ['a backup could not start', () => ({ cp3: { unit: 'failed' } }), 'failed', /^cp3: quorate-backup.service failed/],
  ])('%s', (_what, words, wanted, detail) => {
    const { state, detail: said } = resultOf(backupsRecent, spec, told(words()));
    expect([state, said]).toEqual([wanted, expect.stringMatching(detail)]);
  });

  it('count as too old sooner when the schedule runs every few minutes', () => {
    const often = { ...spec, etcd: { ...spec.etcd, snapshots: { ...spec.etcd.snapshots, schedule: '*/5 * * * *' } } };
    expect(resultOf(backupsRecent, often, told({ cp1: { backup: made(5), age: 99 } })).state).toBe('failed');
  });

  it('are one section of the status, with what failed and the newest rehearsal', async () => {
    const rehearsal: RehearsalState = { at: hoursAgo(50), outcome: 'ok', archive: 'demo-5.tar.age', restoreMs: 41_000 };
    const observed = told({
      cp1: { backup: made(3), rehearsal: { ...rehearsal, at: hoursAgo(90), outcome: 'failed' } },
      cp2: { backup: { ...made(9), lastAttempt: hoursAgo(0.1), outcome: 'failed', error: 'no space' }, rehearsal },
      cp3: { backup: { ...made(9), outcome: 'running' }, unit: 'activating' },
    });
    const report = statusReport(spec, observed);
    expect(report.backups).toMatchObject({
      lastSuccess: { machine: 'cp1', archive: 'demo-3.tar.age', ageMs: 3 * HOUR },
      failures: [{ machine: 'cp2', error: 'no space', ageMs: 0.1 * HOUR }],
      running: ['cp3'],
      rehearsal: { outcome: 'ok', ageMs: 50 * HOUR },
    });
    const screen = renderStatus(report, PLAIN_THEME);
    await expect(`${screen.slice(screen.indexOf('Backups'))}\n`).toMatchFileSnapshot(
      '../../../golden/status/backups.txt',
    );
  });

  it.each<[string, string | undefined, boolean, RegExp]>([
    ['was made before the bucket was set', '', false, /MiB\) in \/var\/lib\/quorate\/backups\n/],
    ['is from an earlier release', undefined, false, /MiB\) in \/var\/lib\/quorate\/backups\n/],
    ['went to another store', 'https://old.example/b/p', false, /MiB\) in \/var\/lib\/quorate\/backups\n/],
    ['was uploaded', 'https://s3.example/b/p', false, /in \/var\/lib\/quorate\/backups and s3:\/\/b\/p\n/],
    ['was uploaded, and deleted from the machine', 'https://s3.example/b/p', true, /MiB\) in s3:\/\/b\/p\n/],
    ['was deleted from its only place', '', true, /none yet/],
  ])('have only their true places in the status, if the newest %s', (_what, uploadedTo, isDeleted, text) => {
    const s3 = { endpoint: 'https://s3.example', bucket: 'b', prefix: 'p', region: 'r', credentialsFile: 'c' };
    const withBucket = { ...spec, etcd: { ...spec.etcd, snapshots: { ...spec.etcd.snapshots, s3 } } };
    const missingBackups = isDeleted ? ['demo-3.tar.age'] : [];
    const observed = told({ cp1: { backup: { ...made(3), uploadedTo }, missingBackups } });
    expect(renderStatus(statusReport(withBucket, observed), PLAIN_THEME).split('Backups')[1]).toMatch(text);
  });

  describe('while a control plane cannot be read', () => {
    const withoutCp1 = (seen: Seen): Seen => ({
      ...seen,
      machines: { ...seen.machines, cp1: { name: 'cp1', state: 'stopped' } },
    });
    const section = (observed: Seen) => renderStatus(statusReport(spec, observed), PLAIN_THEME).split('Backups')[1];

    it('are unknown, not missing', () => {
      const observed = withoutCp1(told({ cp2: { age: 99 } }));
      expect(resultOf(backupsRecent, spec, observed)).toMatchObject({ state: 'unknown', detail: 'not checked on cp1' });
      expect(section(observed)).toMatch(/^ +unknown: cp1 cannot be read/);
    });

    it('include the copy of its backup on another control plane', () => {
      const backupCopy = { machine: 'cp1', takenAt: hoursAgo(2), archive: 'demo-2.tar.age', sizeBytes: 2_000_000 };
      const text = section(withoutCp1(told({ cp2: { backup: made(5), backupCopy } })));
      expect(text).toMatch(/by cp1: demo-2.tar.age .*, with a copy on cp2\n +cp1 cannot be read, and may have a newer/);
      expect(text).not.toContain('no restore has been rehearsed');
    });
  });

  it('names the machines that do not answer, and says nothing else of them', () => {
    const machines = { cp1: {}, cp2: undefined };
    expect(clusterBackups(spec, machines, healthy.takenAtMs)).toEqual({
      unread: ['cp1', 'cp2', 'cp3'],
      holders: [],
      isUploaded: false,
      failures: [],
      running: [],
    });
  });
});

describe('a job that has not succeeded', () => {
  const retryAt = '2026-11-20T12:01:00Z';
  const attempt = (state: Partial<BackupState>): BackupState => ({ ...made(2), lastAttempt: hoursAgo(0), ...state });

  it.each<[string, () => Told, string, boolean]>([
    [
      'waits for its retry',
      () => ({ backup: attempt({ outcome: 'failed', error: 'refused' }), jobs: { backup: { attempts: 1, retryAt } } }),
      `cp2: refused (attempt 2 is due at ${retryAt})`,
      true,
    ],
    [
      'is being retried',
      () => ({
        backup: attempt({ outcome: 'running', isRetry: true, error: 'refused' }),
        unit: 'activating',
        jobs: { backup: { attempts: 2, retryAt } },
      }),
      'cp2: refused (attempt 2 is in progress)',
      true,
    ],
    [
      'has no retry left',
      () => ({ backup: attempt({ outcome: 'failed', error: 'refused' }), jobs: { backup: { attempts: 6 } } }),
      'cp2: refused (no more retries after 6 attempts)',
      false,
    ],
    [
      'ran on a machine without retries',
      () => ({ backup: attempt({ outcome: 'failed', error: 'refused' }) }),
      'cp2: refused',
      false,
    ],
  ])('fails health if it is a backup that %s', (_what, cp2, detail, isAwaited) => {
    const observed = told({ cp2: cp2() });
    expect(resultOf(backupsRecent, spec, observed)).toMatchObject({ state: 'failed', detail });
    expect(backupsRecent.isRetried?.(spec, observed)).toBe(isAwaited);
  });

  it('is a note if it is a defragmentation', () => {
    expect(jobNotes(told({ cp3: { jobs: { 'defragment-etcd': { attempts: 6 } } } })).map(noteOf)).toMatchObject([
      {
        text: 'cp3: quorate-defragment-etcd.service failed or was postponed (no more retries after 6 attempts)',
        fix: expect.stringContaining('journalctl'),
      },
    ]);
  });
});

it('backups that were removed for lack of space are a note, until they would have expired', () => {
  const notes = (hours: number) =>
    removedBackupNotes(spec, told({ cp2: { backup: { ...made(1), removedUpTo: hoursAgo(hours) } } })).map(noteOf);
  expect(notes(7 * 24 - 1)).toMatchObject([{ text: expect.stringMatching(/^cp2 was short of disk space.* of 7d/) }]);
  expect(notes(7 * 24 + 1)).toEqual([]);
});

it('recover repeats a backup that failed during an outage, on the same machine', () => {
  const failed: BackupState = { lastAttempt: hoursAgo(1), outcome: 'failed', error: 'no etcd member responds' };
  const observed = told({ cp1: { backup: made(0.5) }, cp2: { backup: failed } });
  expect(situationsOf(spec, observed).filter(({ id }) => id === 'backups-failing')).toMatchObject([
    { command: 'quorate backup save --machine cp2', found: ['no etcd member responds'] },
  ]);
});
