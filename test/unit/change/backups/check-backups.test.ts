// What `up` does about new backup settings.
import { beforeAll, expect, it } from 'vitest';
import { checkBackups, checkBucketAfterRestore } from '../../../../src/change/backups/check-backups.ts';
import type { Toolbox } from '../../../../src/change/plan/toolbox.ts';
import type { MachineFacts } from '../../../../src/node/facts/facts.ts';
import type { RenderedFile } from '../../../../src/node/file.ts';
import { BACKUP_PATH } from '../../../../src/node/jobs/backup-units.ts';
import { BUCKET_TRIED_PATH, S3_CREDENTIALS_PATH } from '../../../../src/node/paths.ts';
import { sha256 } from '../../../helpers/archive.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const spec = makeSpec({ workers: 0 });
let healthy: Seen;
beforeAll(async () => {
  healthy = await healthyCluster(spec);
});

function withBucket(bucket: string) {
  const s3 = { endpoint: 'https://s3.example', bucket, prefix: '', region: 'r', credentialsFile: 'c' };
  return { ...spec, etcd: { ...spec.etcd, snapshots: { ...spec.etcd.snapshots, s3 } } };
}

function onCp1(more: Partial<MachineFacts>, credentials = 'first'): Seen {
  const facts = { ...healthy.machines.cp1?.facts, ...more } as MachineFacts;
  const machines = { ...healthy.machines, cp1: { name: 'cp1', state: 'running' as const, facts } };
  return { ...healthy, machines, backupCredentials: { sha256: credentials } };
}

/** Returns the files that were written. */
async function tryBucket(phase: typeof checkBackups, refused?: string): Promise<readonly RenderedFile[]> {
  const written: RenderedFile[] = [];
  const machine = (name: string) => ({
    name,
    exec: async (_ctx: unknown, [program]: readonly string[]) =>
      program === BACKUP_PATH && name === refused
        ? { exitCode: 1, stdout: '', stderr: 'Failed to copyto: AccessDenied: no\n' }
        : { exitCode: 0, stdout: '', stderr: '' },
    writeFiles: async (_ctx: unknown, files: readonly RenderedFile[]) => written.push(...files),
  });
  for (const step of phase.plan(withBucket('b'), onCp1({})))
    await step.run(recordingContext(), { fleet: { machine } } as unknown as Toolbox);
  return written;
}

it('a bucket is tried once, and again with another name or other credentials', async () => {
  const [mark] = await tryBucket(checkBackups);
  const files = { [BUCKET_TRIED_PATH]: { sha256: sha256(mark?.content ?? ''), mode: 0o600, mtimeMs: 1 } };
  expect(checkBackups.plan(withBucket('b'), onCp1({ files }))).toEqual([]);
  expect(checkBackups.plan(withBucket('c'), onCp1({ files }))).toMatchObject([{ id: 'try-bucket' }]);
  expect(checkBackups.plan(withBucket('b'), onCp1({ files }, 'second'))).toMatchObject([{ id: 'try-bucket' }]);
});

it('one control plane that is refused fails up, but no restore', async () => {
  await expect(tryBucket(checkBackups, 'cp2')).rejects.toMatchObject({
    code: 'STORE_UNREACHABLE',
    message: expect.stringMatching(/^cp2 cannot store backups .*AccessDenied/),
    hint: expect.stringContaining('credentialsFile'),
  });
  expect(await tryBucket(checkBucketAfterRestore, 'cp2')).toEqual([]);
});

it.each([
  ['is repeated after a change of its settings', 60_000, [{ id: 'cp1/repeat-backup' }]],
  ['stands while they are the same', -60_000, []],
])('a failed backup %s', (_what, laterMs, steps) => {
  const backup = { lastAttempt: '2026-11-21T11:45:00Z', outcome: 'failed' as const };
  const files = {
    [S3_CREDENTIALS_PATH]: { sha256: '', mode: 0o600, mtimeMs: Date.parse(backup.lastAttempt) + laterMs },
  };
  expect(checkBackups.plan(spec, onCp1({ backup, files }))).toMatchObject(steps);
});
