// The scripts of backups on kubeadm's hosts, run for real on directory trees, and what a restore makes of the archive.
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { type FileStage, packStage } from '../../../src/backup/restore-kubeadm/files.ts';
import restoreFilesScript from '../../../src/backup/restore-kubeadm/restore-files.sh';
import { checkSavedMachines, makerOf } from '../../../src/backup/saved-machines.ts';
import { type SavedMachine, savedFile } from '../../../src/backup-archive/machine-files.ts';
import { type OpenArchive, openArchive } from '../../../src/backup-archive/open.ts';
import { silentContext } from '../../../src/core/context.ts';
import { renderScript } from '../../../src/node/scripts/script.ts';
import { FIELDS, missing } from '../node/jobs/backup-machine.ts';
import { adoptedSpec, KubeadmHost } from './kubeadm-host.ts';

const spec = adoptedSpec();
let dir: string;
let store: string;
let identity: string;
let cp1: KubeadmHost;
const hostOf = (name: string) => new KubeadmHost(dir, name, store, spec);
const newIdentity = () => execFileSync('age-keygen', { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] });
const recipientOf = (key: string) => `${/age1\w+/.exec(key)?.[0]}\n`;

function setUp(): void {
  dir = mkdtempSync(join(tmpdir(), 'quorate-kubeadm-'));
  store = join(dir, 'store');
  identity = newIdentity();
  mkdirSync(store);
  writeFileSync(join(store, 'recipients'), recipientOf(identity));
  writeFileSync(join(store, 'fields'), FIELDS);
  writeFileSync(
    join(store, 'snapshot'),
    Buffer.concat([Buffer.from('db'), createHash('sha256').update('db').digest()]),
  );
  cp1 = hostOf('cp1');
}

async function backUp(): Promise<OpenArchive> {
  const { status, stderr } = cp1.run('backup', 'run');
  expect(status, stderr).toBe(0);
  const directory = cp1.at('/var/lib/quorate/backups');
  const file = readdirSync(directory).find((name) => name.endsWith('.age')) ?? '';
  const etcdutl = cp1.at('/usr/local/lib/quorate/bin/etcdutl');
  return openArchive(silentContext(), join(directory, file), { identities: [identity], etcdutl, workDir: dir });
}

async function restore(saved: SavedMachine, stage: FileStage): Promise<string> {
  const argv = ['-c', cp1.moved(renderScript(restoreFilesScript)), 'restore', join(dir, 'replaced')];
  const { status, stdout, stderr } = spawnSync('sh', argv, { input: await packStage(saved, stage), encoding: 'utf8' });
  expect(status, stderr).toBe(0);
  return stdout;
}

const namesIn = ({ machines = [] }: OpenArchive) => machines.map(({ name }) => name);

describe.skipIf(missing.length > 0)('the backup of a kubeadm cluster', () => {
  beforeEach(setUp);
  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  it('has the files of a control plane that is off, and names one that has never saved any', async () => {
    const cp2 = hostOf('cp2');
    expect(cp2.run('share-files', 'put').stderr).toBe('');
    rmSync(cp2.root, { recursive: true });
    const archive = await backUp();
    expect(namesIn(archive)).toEqual(['cp1', 'cp2']);
    const other = archive.machines?.[1] ?? expect.fail('has cp2');
    expect(savedFile(other, cp2.at('/etc/kubernetes/pki/apiserver.crt'))?.content.toString()).toBe(
      'apiserver.crt of cp2',
    );
    expect(other).toMatchObject({ address: '10.0.0.12', layout: { member: { name: 'm-cp2' } } });
    expect(() => checkSavedMachines(spec, archive)).toThrow('it has none of cp3');
    const stored = Buffer.from(readFileSync(join(store, '_quorate_demo_files_cp2'), 'utf8'), 'base64');
    expect(stored.toString('latin1')).toMatch(/^age-encryption.org/);
  });

  it('follows the layout, and leaves out data, large files and a web server', async () => {
    cp1.put('/etc/kubernetes/huge.tar', 'x'.repeat(2 * 1024 ** 2));
    for (const name of ['a', 'b']) writeFileSync(cp1.at(`/etc/kubernetes/${name}.gz`), randomBytes(700_000));
    const archive = await backUp();
    const maker = makerOf(archive);
    const certificate = cp1.at('/etc/kubernetes/pki/etcd/healthcheck-client.crt');
    expect(readFileSync(join(store, 'asked'), 'utf8')).toBe(`https://10.0.0.11:12379 ${certificate}\n`);
    expect(archive.meta.kubernetesVersion).toBe('v1.35.9');
    expect(maker.balancers).toEqual(['haproxy', 'keepalived']);
    expect(maker.hostEntries).toEqual([{ name: 'api.example.test', address: '10.0.0.10' }]);
    expect(maker.programs.find(({ name }) => name === 'kubeadm')?.version).toBe('1.36.3');
    expect(maker.skipped).toEqual(['a.gz', 'b.gz', 'huge.tar'].map((name) => cp1.at(`/etc/kubernetes/${name}`)));
    expect([...maker.files.keys()].filter((path) => /member|nginx|\/hosts$/.test(path))).toEqual([]);
  });

  it('brings every file back as it was, manifests last, and changes nothing the second time', async () => {
    const places = ['/etc/kubernetes', '/etc/default', '/etc/haproxy', '/etc/keepalived', '/srv', '/var/lib/kubelet'];
    const before = cp1.listing(...places);
    const maker = makerOf(await backUp());
    for (const place of [...places, '/data']) rmSync(cp1.at(place), { recursive: true });
    cp1.put('/etc/haproxy/haproxy.cfg', "the package's");
    const manifests = () => readdirSync(cp1.at('/etc/kubernetes/manifests'));
    await restore(maker, 'base');
    expect(manifests()).toEqual([]);
    await restore(maker, 'etcd');
    expect(manifests()).toEqual(['etcd.yaml']);
    await restore(maker, 'pods');
    expect(cp1.listing(...places)).toBe(before);
    expect(readdirSync(cp1.at('/data/etcd'))).toEqual([]);
    expect(readFileSync(join(dir, 'replaced', cp1.at('/etc/haproxy/haproxy.cfg')), 'utf8')).toBe("the package's");
    cp1.put('/var/lib/kubelet/pki/kubelet-client-1.pem', 'rotated since');
    expect(await restore(maker, 'base')).toBe('');
  });

  it('keeps the stored files while a manifest is away, and works while etcd is full', async () => {
    cp1.run('share-files', 'put');
    writeFileSync(join(store, 'full'), '');
    expect(cp1.run('backup', 'run')).toMatchObject({
      status: 0,
      stderr: expect.stringContaining('earlier files of cp1'),
    });
    rmSync(join(store, 'full'));
    rmSync(cp1.at('/var/lib/quorate/backups'), { recursive: true });
    rmSync(cp1.at('/etc/kubernetes/manifests/kube-scheduler.yaml'));
    expect(cp1.run('share-files', 'put')).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('kube-scheduler has no'),
    });
    expect(makerOf(await backUp()).files.has(cp1.at('/etc/kubernetes/manifests/kube-scheduler.yaml'))).toBe(true);
    expect(existsSync(cp1.at('/run/quorate-backup'))).toBe(false);
  });

  it('opens without the files of a machine that missed a new key', async () => {
    const cp2 = hostOf('cp2');
    cp2.put('/etc/quorate/backup/recipients', recipientOf(newIdentity()));
    cp2.run('share-files', 'put');
    const archive = await backUp();
    expect([archive.meta.machines, namesIn(archive)]).toEqual([['cp1', 'cp2'], ['cp1']]);
  });
});
