// Two clusters of one name share a host and a bucket, and each operator's host is lost in turn.
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { ArchiveList } from '../../src/backup-archive/store.ts';
import { BACKUP_KEYS_PATH, BACKUP_OWNER_PATH } from '../../src/node/paths.ts';
import { isInstalled } from '../helpers/machines/programs.ts';
import { artifactPath } from '../support/artifacts.ts';
import { LAUNCHER } from '../support/cli.ts';
import { useSshHosts } from '../support/hosts/ssh-hosts.ts';
import { logPath, runLogged } from '../support/logged.ts';
import { until } from '../support/wait.ts';

const NAME = 'e2e-same-name';
const [ADDRESS, PORT] = ['10.93.61.1', '9100'];
const STORE = `${ADDRESS}:${PORT}`;
const hosts = useSshHosts('e2e-same-name-hosts', '10.93.61', { workers: 0 });
const directory = await mkdtemp(join(tmpdir(), 'quorate-same-name-'));
const at = (name: string) => join(directory, name);
afterAll(() => rm(directory, { recursive: true, force: true }));

beforeAll(async () => {
  const env = { ROOT_ACCESS_KEY: 'backups', ROOT_SECRET_KEY: crypto.randomUUID() };
  const keys = `[default]\naws_access_key_id=backups\naws_secret_access_key=${env.ROOT_SECRET_KEY}\n`;
  await writeFile(at('credentials'), keys, { mode: 0o600 });
  await mkdir(at('s3/backups'), { recursive: true });
  // versitygw has to be compiled first.
  const isMoto = isInstalled('moto_server');
  const [program, ...args] = isMoto
    ? ['moto_server', '--host', ADDRESS, '--port', PORT]
    : [await artifactPath('versitygw'), '--port', STORE, '--region', 'us-east-1', 'posix', at('s3')];
  const server = execa(program, args, { env, reject: false, stdio: 'ignore' });
  await until('the store responds', () => fetch(`http://${STORE}/backups`, { method: isMoto ? 'PUT' : 'GET' }));
  return () => void server.kill('SIGKILL');
});

async function configure(bucket: string, retention = '7d'): Promise<void> {
  const s3 = { endpoint: `http://${STORE}`, bucket, region: 'us-east-1', credentialsFile: at('credentials') };
  const snapshots = { schedule: '0 0 1 1 *', retention, s3 };
  await writeFile(at('cluster.yaml'), hosts.clusterYaml(NAME, { etcd: { snapshots } }));
}

const loseOperatorsHost = () => rm(at('state'), { recursive: true, force: true });

/** Returns all output. */
async function run(line: string, exitCode = 0): Promise<string> {
  const [words, file] = [line.split(' '), ['-f', at('cluster.yaml')]];
  const args = words[0] === 'kubectl' ? [...file, ...words] : [...words, ...file];
  const options = { input: '', env: { NO_COLOR: '1', QUORATE_STATE_DIR: at('state') } };
  const result = await runLogged(logPath('same-name'), `$ quorate ${line}`, [LAUNCHER, ...args], options);
  expect.soft(result.exitCode, `${line}\n${result.all}`).toBe(exitCode);
  return line.endsWith('-o json') ? result.stdout : result.all;
}

const list = async () => JSON.parse(await run('backup list -o json')) as ArchiveList;
const REMINDER = 'quorate backup key export';
let first: ArchiveList;

it("up fails on a misspelt bucket with the store's reason, and is healthy once it is corrected", async () => {
  await configure('bakups');
  expect.soft(await run('up --yes', 4)).toMatch(/cp1 cannot store backups in bucket bakups .*NoSuchBucket/);
  expect.soft(await run('backup save', 6)).toMatch(/the backup on cp1 failed: .*NoSuchBucket/);
  expect.soft(await run('status')).not.toMatch(/made .* ago/);
  await configure('backups');
  expect.soft(await run('up --yes')).toContain('is up and healthy');
  const status = await run('status');
  expect.soft(status).toContain('in /var/lib/quorate/backups and s3://backups');
  expect.soft(status).not.toContain(REMINDER);
  expect.soft(await run('plan')).toContain('nothing to change');
});

it('a cluster as an earlier release left it gets the copy of its key, and claims its backups', async () => {
  await hosts.inside('cp1', 'rm', BACKUP_KEYS_PATH, BACKUP_OWNER_PATH);
  await run('backup save');
  expect.soft(await run('up --yes')).toContain(REMINDER);
  const { clusterId, archives } = await list();
  expect.soft(archives[0]?.label).not.toHaveProperty('clusterId');
  expect.soft(archives[0]?.clusterId).toBe(clusterId);
});

it("a second operator's host decrypts backups, and exports the key, from the control plane", async () => {
  await run('kubectl create secret generic marker --from-literal=who=first');
  await run('backup save');
  first = await list();
  await loseOperatorsHost();
  expect.soft(await run('backup verify')).toContain('is intact');
  expect.soft(await run('backup status')).toContain(REMINDER);
  await run(`backup key export ${at('exported')}`);
  expect.soft(await run('backup status')).not.toContain(REMINDER);
  const { stdout } = await hosts.inside('cp1', 'sh', '-c', 'stat -c "%a %U" "$0"; cat "$0"', BACKUP_KEYS_PATH);
  expect.soft(stdout.trim()).toBe(`600 root\n${await readFile(at('exported'), 'utf8')}`.trim());
  await run(`support-bundle --out ${at('support.tar.gz')}`);
  const bundle = await execa('tar', ['-xzOf', at('support.tar.gz')]);
  expect
    .soft([bundle.stdout.includes('quorate-backup'), bundle.stdout.includes('AGE-SECRET-KEY')])
    .toEqual([true, false]);
  expect.soft((await hosts.inside('cp1', 'journalctl', '--no-pager')).stdout).not.toContain('AGE-SECRET-KEY');
});

it("a new cluster names the first one's backups, and neither uses nor removes them", async () => {
  expect.soft(await run('down --yes')).toContain('the backup key has moved from the control planes');
  await configure('backups', '1m');
  const offer = `on cp1, s3 \\(cluster ID ${first.clusterId?.slice(0, 8)}\\).*quorate restore ${first.archives[0]?.name}`;
  expect.soft(await run('up --yes')).toMatch(new RegExp(offer));
  expect.soft(await run('backup status', 3)).toContain('only those of another');
  const start = ['sh', '-c', 'QUORATE_BACKUP_RETENTION_SECONDS=0 /usr/local/lib/quorate/backup run && sleep 1'];
  for (let count = 0; count < 2; count++) await hosts.inside('cp1', ...start);
  await run('backup save');
  await run('backup prune --keep 1 --yes');
  const { clusterId, archives } = await list();
  const [own, ...others] = archives;
  expect.soft([own?.clusterId, clusterId === first.clusterId]).toEqual([clusterId, false]);
  const copies = (all: ArchiveList['archives']) =>
    all.map(({ name, places }) => [name, places.filter((one) => one !== 'this-host')]);
  expect.soft(copies(others)).toEqual(copies(first.archives));
  expect.soft(await run('backup status')).toContain(own?.name);
  expect.soft(await run('backup list')).toMatch(/\(this\).*\n.*\(other\)/);
});

it('the bucket and the exported key restore the first cluster on an empty host', async () => {
  await hosts.install('cp1');
  await loseOperatorsHost();
  await configure('backups');
  expect
    .soft(await run(`restore latest --confirm ${NAME} --identity ${at('exported')}`, 3))
    .toContain('latest is ambiguous');
  await run(`restore ${first.archives[0]?.name} --confirm ${NAME} --identity ${at('exported')}`);
  expect.soft(await run('kubectl get secret marker -o jsonpath={.data.who}')).toContain(btoa('first'));
  expect.soft(await run('backup status')).toContain(first.archives[0]?.name);
  await run('backup save');
  const { clusterId, archives } = await list();
  expect.soft([clusterId, archives[0]?.clusterId]).toEqual([first.clusterId, first.clusterId]);
  expect.soft(archives[0]?.label.recipients).toEqual(first.archives[0]?.label.recipients);
  expect.soft(await run('plan')).toContain('nothing to change');
});

it('a rotated key keeps earlier backups readable, and a passphrase takes the keys off the control plane', async () => {
  await run('backup key create --rotate --yes');
  await run('backup save');
  await loseOperatorsHost();
  expect.soft(await run(`backup verify --identity ${at('exported')}`, 3)).toContain('ARCHIVE_LOCKED');
  await writeFile(at('passphrase'), 'correct horse');
  await run(`backup key create --passphrase-file ${at('passphrase')} --yes`);
  await expect.soft(hosts.inside('cp1', 'test', '!', '-e', BACKUP_KEYS_PATH)).resolves.toBeDefined();
  await run('backup verify --all');
});
