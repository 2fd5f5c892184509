// Backups on request: saved, found, fetched, opened, and restored beside the cluster to prove them. The unit tests
// damage them.
import { chmod, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { openArchive } from '../../src/backup-archive/open.ts';
import { silentContext } from '../../src/core/context.ts';
import { type AgeKey, contents, encryptArchive, newAgeKey } from '../helpers/archive.ts';
import { freePort } from '../helpers/system/free-port.ts';
import { artifactPath } from '../support/artifacts.ts';
import { expectError } from '../support/checks/errors.ts';
import { useSharedCluster } from '../support/checks/health.ts';
import { CLUSTER, CLUSTER_FILE, CONTROL_PLANES, json, mustOnMachine, mustRun, quorate, start } from '../support/cli.ts';
import { apply, kubectl } from '../support/kubectl.ts';
import { variant } from '../support/variant.ts';
import { until } from '../support/wait.ts';

useSharedCluster();

const SECRET = 'rehearsed';

let directory: string;
let state: string;
/** Path of the archive that `save` has made, on this host. */
let saved: string;
let key: AgeKey;
/** Keys of the cluster's archives, and one of the tests' own. */
let identityFile: string;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'quorate-snapshots-'));
  state = process.env.QUORATE_STATE_DIR ?? '/var/lib/quorate';
  await apply({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: SECRET, namespace: 'default' },
    stringData: { word: 'only-encrypted-at-rest' },
  });
});

afterAll(async () => {
  await kubectl(['delete', 'secret', SECRET, '--ignore-not-found']);
  await rm(directory, { recursive: true, force: true });
});

describe('a backup', () => {
  it('is made now, by the control plane that is named, and copied here', async () => {
    const report = await json<{ machine: string; archive: string; path: string; sizeBytes: number }>(
      ...['backup', 'save', '--machine', 'cp2', '--to', directory],
    );
    expect(report.machine).toBe('cp2');
    expect((await readFile(report.path)).length).toBe(report.sizeBytes);
    saved = report.path;
    key = await newAgeKey();
    identityFile = join(directory, 'keys.txt');
    const own = await readFile(join(state, 'keys', `${CLUSTER}.agekey`), 'utf8');
    await writeFile(identityFile, `${own}\n${key.identity}\n`, { mode: 0o600 });
  });

  it('is listed with its machine, and described without a key', async () => {
    const { archives } = await json<{ archives: { name: string; places: string[] }[] }>('backup', 'list');
    expect(archives[0]?.places).toContain('cp2');
    expect(saved).toContain(archives[0]?.name ?? 'none');
    const status = await json<{ facts: { objects: Record<string, number> } }>('backup', 'status');
    expect(status.facts.objects.secrets).toBeGreaterThan(0);
  });

  it('is whole, fetched from the machine or given as a file', async () => {
    for (const which of ['latest', saved]) {
      const report = await json<{ ok: boolean; archives: { name: string }[] }>('backup', 'verify', which);
      expect(report.ok).toBe(true);
      expect(report.archives).toHaveLength(1);
    }
    expect(await readdir(join(state, 'work'))).toEqual([]);
  });

  it('of another cluster, or that does not exist, is refused', async () => {
    const file = await variant((document) => document.setIn(['metadata', 'name'], 'other'));
    const run = await quorate(['backup', 'verify', saved, '--identity', identityFile, '-f', file]);
    expect(run.exitCode).toBe(3);
    expect(run.stdout).toContain('WRONG_CLUSTER');
    const none = await quorate(['backup', 'fetch', `${CLUSTER}-19700101T000000Z-cp1`, '-f', CLUSTER_FILE]);
    expectError(none, 'ARCHIVE_NOT_FOUND', 3);
  });
});

describe('a rehearsal', () => {
  const rehearse = (path: string) =>
    quorate(['backup', 'rehearse', path, '--identity', identityFile, '-f', CLUSTER_FILE, '-o', 'json']);
  const left = async () => (await readdir(join(state, 'work'))).filter((name) => name.startsWith('rehearsal.'));

  interface Report {
    readonly outcome: string;
    readonly recordedOn: readonly string[];
    readonly conditions: readonly { id: string; state: string; detail: string }[];
  }

  it('restores it beside the cluster: every check holds, Secrets are read, the control planes are told', async () => {
    const run = await rehearse('latest');
    const report = JSON.parse(run.stdout) as Report;
    expect(report.conditions.filter(({ state }) => state === 'failed')).toEqual([]);
    expect(report.conditions.find(({ id }) => id === 'secrets')?.state).toBe('ok');
    expect(report.conditions.find(({ id }) => id === 'content-hash')?.state).toBe('ok');
    expect([report.outcome, run.exitCode]).toEqual(['ok', 0]);
    expect(report.recordedOn).toEqual([...CONTROL_PLANES]);
    const told = JSON.parse(await mustOnMachine('cp1', 'cat /var/lib/quorate/backup/rehearsal.json')) as Report;
    expect(told.outcome).toBe('ok');
    expect(await readdir(join(state, 'work'))).toEqual([]);
  });

  it('that is killed leaves no program running', async () => {
    const run = start(['backup', 'rehearse', saved, '--identity', identityFile, '-f', CLUSTER_FILE]);
    const record = await until('etcd of the rehearsal runs', async () => {
      const [name = ''] = await left();
      return readFile(join(state, 'work', name, 'run', 'etcd.process'), 'utf8');
    });
    run.kill('SIGKILL');
    await run;
    const pid = Number.parseInt(record.split('\n')[1] ?? '', 10);
    await until('its etcd has ended', async () =>
      readFile(`/proc/${pid}/cmdline`, 'utf8').then(
        (text) => (text.includes('rehearsal') ? undefined : true),
        () => true as const,
      ),
    );
    expect(await left()).toHaveLength(1);
  });

  it('of a backup with other keys and other content fails, and removes what the killed one left', async () => {
    const identities = (await readFile(identityFile, 'utf8')).match(/^AGE-SECRET-KEY-1\S+/gm) ?? [];
    const archive = await openArchive(silentContext(), saved, {
      identities,
      etcdutl: await artifactPath('etcdutl'),
      workDir: join(directory, 'work'),
    });
    const path = 'etc/kubernetes/enc/enc.yaml';
    const keys = Buffer.from(archive.files.get(path) ?? '').toString();
    const otherKeys = keys.replace(/secret: \S+/g, `secret: ${Buffer.alloc(32, 7).toString('base64')}`);
    expect(otherKeys).not.toBe(keys);
    const { files: _digests, snapshotBytes: _bytes, ...facts } = archive.meta;
    const made = contents({ ...facts, contentHash: 'a'.repeat(64) }, await readFile(archive.snapshotPath), {
      ...Object.fromEntries(archive.files),
      [path]: otherKeys,
    });
    await archive.close();
    const run = await rehearse(await encryptArchive(directory, made, key.recipient, { name: 'other-content' }));
    const { conditions, outcome } = JSON.parse(run.stdout) as Report;
    const failed = conditions.filter((condition) => condition.state === 'failed').map(({ id }) => id);
    expect(failed).toContain('content-hash');
    expect(failed.some((id) => id === 'secrets' || id === 'api-server')).toBe(true);
    expect([outcome, run.exitCode]).toEqual(['failed', 8]);
    expect(await left()).toEqual([]);
  });
});

describe('a bucket', () => {
  const credentials = { ROOT_ACCESS_KEY: 'access', ROOT_SECRET_KEY: 'secret-word' };

  it('alone is enough: listed, fetched and pruned with no machine of the cluster', async () => {
    const port = await freePort();
    const root = join(directory, 's3');
    await mkdir(join(root, 'backups', CLUSTER), { recursive: true });
    const server = execa(
      await artifactPath('versitygw'),
      ['--port', `127.0.0.1:${port}`, '--region', 'us-east-1', 'posix', root],
      { env: credentials, reject: false },
    );
    try {
      const credentialsFile = join(directory, 'credentials');
      await writeFile(
        credentialsFile,
        `[default]\naws_access_key_id = ${credentials.ROOT_ACCESS_KEY}\naws_secret_access_key = ${credentials.ROOT_SECRET_KEY}\n`,
      );
      await chmod(credentialsFile, 0o600);
      const endpoint = `http://127.0.0.1:${port}`;
      const s3 = { endpoint, bucket: 'backups', prefix: CLUSTER, region: 'us-east-1', credentialsFile };
      // The same cluster by name, at addresses where nothing answers.
      const file = await variant((document) => {
        document.setIn(['spec', 'etcd'], document.createNode({ snapshots: { s3 } }));
        document.setIn(['spec', 'controlPlaneEndpoint'], '10.66.0.9:6443');
        const ssh = { host: '127.0.0.1', port: 1 };
        const machine = { name: 'cp1', role: 'control-plane', address: '10.66.0.2', ssh };
        document.setIn(['spec', 'machines'], document.createNode([machine]));
      });
      const older = await olderCopy();
      for (const path of [saved, older]) await upload(s3, path);
      const { archives, problems } = JSON.parse(
        (await mustRun(['backup', 'list', '-f', file, '-o', 'json'])).stdout,
      ) as { archives: { places: string[] }[]; problems: { place: string }[] };
      expect(archives.map(({ places }) => places)).toEqual([['s3'], ['s3']]);
      expect(problems.map(({ place }) => place)).toEqual(['cp1']);
      const to = join(directory, 'fetched');
      await mustRun(['backup', 'fetch', 'latest', '--to', to, '-f', file]);
      const [name = ''] = (await readdir(to)).filter((entry) => entry.endsWith('.tar.age'));
      expect((await readFile(join(to, name))).equals(await readFile(saved))).toBe(true);
      // 12: the machine could not be asked.
      const pruned = await quorate(['backup', 'prune', '--keep', '1', '--yes', '-f', file]);
      expect(pruned.exitCode, pruned.stderr).toBe(12);
      expect((await readdir(join(root, 'backups', CLUSTER))).filter((entry) => entry.endsWith('.age'))).toEqual([name]);
    } finally {
      server.kill('SIGKILL');
      await server;
    }
  });

  /** A backup that is a year older, by its label. */
  async function olderCopy(): Promise<string> {
    const name = saved.split('/').at(-1) ?? '';
    const older = name.replace(/-\d{8}T/, '-20250101T');
    const label = JSON.parse(await readFile(saved.replace('.tar.age', '.json'), 'utf8')) as object;
    const path = join(directory, older);
    await writeFile(path, await readFile(saved));
    await writeFile(
      path.replace('.tar.age', '.json'),
      JSON.stringify({ ...label, archive: older, takenAt: '2025-01-01T00:00:00Z' }),
    );
    return path;
  }

  async function upload(
    s3: { endpoint: string; bucket: string; prefix: string; credentialsFile: string },
    path: string,
  ): Promise<void> {
    const env = {
      RCLONE_CONFIG: '/dev/null',
      RCLONE_S3_PROVIDER: 'Other',
      RCLONE_S3_ENDPOINT: s3.endpoint,
      RCLONE_S3_ENV_AUTH: 'true',
      // As on control planes: it does not try to make the bucket.
      RCLONE_S3_NO_CHECK_BUCKET: 'true',
      AWS_SHARED_CREDENTIALS_FILE: s3.credentialsFile,
      AWS_CA_BUNDLE: '',
    };
    for (const file of [path, path.replace('.tar.age', '.json')]) {
      const to = `:s3:${s3.bucket}/${s3.prefix}/${file.split('/').at(-1)}`;
      await until('the bucket takes a file', async () => {
        const { exitCode } = await execa('rclone', ['copyto', file, to], { env, reject: false });
        return exitCode === 0 ? true : undefined;
      });
    }
  }
});
