// A cluster with `fips: true` uses approved algorithms for TLS, Secrets and backups, and is restored from its backup.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { expectHealthy } from '../support/checks/health.ts';
import { mustRun } from '../support/cli.ts';
import { clusterFile } from '../support/clusters.ts';

const FILE = clusterFile('e2e-fips');
const ADDRESS = '10.140.0.11';
const WORD = 'plain-as-day';
const on = async (...args: readonly string[]) => (await mustRun(['-f', FILE, ...args])).stdout;
/** A login shell has the settings of etcdctl. */
const inside = (command: string) => on('machine', 'exec', 'cp1', '--', 'bash', '-lc', command);

const directory = await mkdtemp(join(tmpdir(), 'quorate-fips-'));
beforeAll(async () => {
  await on('down', '--yes');
  await on('up', '--yes');
  await on('kubectl', 'create', 'secret', 'generic', 'at-rest', `--from-literal=word=${WORD}`);
});
afterAll(async () => {
  await on('down', '--yes');
  await rm(directory, { recursive: true, force: true });
});

async function expectEncryptedSecret(): Promise<void> {
  const raw = await inside('etcdctl get /registry/secrets/default/at-rest | tr -c "[:print:]" .');
  expect(raw).toContain('k8s:enc:aescbc:v1:');
  expect(raw).not.toContain(WORD);
  expect(atob(await on('kubectl', 'get', 'secret', 'at-rest', '-o', 'jsonpath={.data.word}'))).toBe(WORD);
}

/** Makes a backup, checks its algorithms, and returns its copy on this host. */
async function approvedBackup(): Promise<string> {
  const { path } = JSON.parse(await on('backup', 'save', '--to', directory, '-o', 'json')) as {
    path: string;
  };
  expect(path).toMatch(/\.cms\.tar$/);
  const { stdout } = await execa('tar', ['-xf', path, '--to-command=openssl asn1parse -inform DER']);
  expect([...new Set(stdout.match(/(?<=OBJECT +:)\S+/g))]).toEqual([
    'id-smime-ct-authEnvelopedData',
    'id-ecPublicKey',
    'dhSinglePass-stdDH-sha384kdf-scheme',
    'id-aes256-wrap',
    'commonName',
    'pkcs7-data',
    'aes-256-gcm',
  ]);
  return path;
}

it('is healthy', () => expectHealthy(FILE));

it.each([
  'etcd',
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
  'kubelet',
  'kube-proxy',
  'containerd',
  'containerd-shim-runc-v2',
  'coredns',
  'flanneld',
  'metrics-server',
])('runs %s with the validated module', async (program) => {
  // Linux keeps 15 characters of a process name, and Go stores the settings of a build as lines of text.
  const file = `/proc/$(pgrep -o -x ${program.slice(0, 15)})/exe`;
  const settings = await inside(`LC_ALL=C grep -aE '^build.(GOFIPS140|DefaultGODEBUG)=' ${file}`);
  expect(settings).toMatch(/\bGOFIPS140=v1\.0\.0/);
  expect(settings).toMatch(/\bDefaultGODEBUG=.*fips140=on/);
});

it('has the programs and images that this host built for it', async () => {
  const { components } = JSON.parse(await on('artifacts', 'list', '--machine', 'cp1', '-o', 'json'));
  expect([...new Set(components.map(({ state }: { state: string }) => state))]).toEqual(['ok']);
});

describe.each([
  ['the API server', `${ADDRESS}:6443`],
  ['etcd for clients', `${ADDRESS}:2379`],
  ['etcd for peers', `${ADDRESS}:2380`],
  ['the kubelet', `${ADDRESS}:10250`],
  ['the controller manager', '127.0.0.1:10257'],
  ['the scheduler', '127.0.0.1:10259'],
])('TLS of %s', (_name, address) => {
  // etcd refuses every client without a certificate.
  const client = '-cert /etc/kubernetes/pki/etcd/peer.crt -key /etc/kubernetes/pki/etcd/peer.key';
  const offer = (options: string) =>
    inside(`openssl s_client -brief -connect ${address} ${client} ${options} < /dev/null 2>&1 || true`);

  it.each(['-tls1_3 -ciphersuites TLS_AES_256_GCM_SHA384 -groups P-256', '-tls1_2 -cipher ECDHE+AESGCM'])(
    'accepts %s',
    async (options) => {
      expect(await offer(options)).toMatch(/Ciphersuite: \S*AES\S*GCM/);
    },
  );

  it.each([
    '-tls1_3 -ciphersuites TLS_CHACHA20_POLY1305_SHA256 -groups P-256',
    '-tls1_3 -ciphersuites TLS_AES_256_GCM_SHA384 -groups X25519',
    '-tls1_2 -cipher ECDHE+CHACHA20',
  ])('refuses %s', async (options) => {
    expect(await offer(options)).toContain('alert handshake failure');
  });
});

it('encrypts Secrets in etcd with AES', () => expectEncryptedSecret());

it('seals backups with approved algorithms, and rehearses them with a passphrase', async () => {
  const passphrase = join(directory, 'passphrase');
  await writeFile(passphrase, 'only for this test\n', { mode: 0o600 });
  await on('backup', 'key', 'create', '--passphrase-file', passphrase, '--yes');
  await approvedBackup();
  expect(await inside('jq -r .lockedIdentity /var/lib/quorate/backups/*.json')).toContain('ENCRYPTED PRIVATE KEY');
  await on('backup', 'verify', '--all');
  const rehearsal = await on('backup', 'rehearse', '--passphrase-file', passphrase, '-o', 'json');
  expect(JSON.parse(rehearsal)).toMatchObject({ outcome: 'ok' });
});

it('is restored on a new machine, which makes backups again', async () => {
  const key = join(directory, 'key.pem');
  await on('backup', 'key', 'export', key);
  const archive = await approvedBackup();
  await on('down', '--yes');
  await on('restore', archive, '--identity', key, '--confirm', 'e2e-fips');
  await expectHealthy(FILE);
  await expectEncryptedSecret();
  await on('backup', 'verify', await approvedBackup());
});
