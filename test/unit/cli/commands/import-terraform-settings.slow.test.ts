// Later changes of a module reach cluster.yaml or are named, and what people wrote stays.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { recordIn, withFirstRecord } from '../../../../src/cloud/settings.ts';
import { demoSpec } from '../../../../src/spec/init.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { type Edit, valueAt, withValues } from '../../../../src/spec/yaml/edit.ts';
import { hasProgram } from '../../../helpers/machines/programs.ts';
import { importOnce } from '../../../helpers/spec/import-terraform.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

interface Module {
  readonly name?: string;
  readonly workers?: number;
  readonly hasAliases?: boolean;
  /** By path below spec. */
  readonly settings?: Readonly<Record<string, unknown>>;
}

const dir = useDirectory('QUORATE_RUNTIME_DIR');
const file = join(dir, 'cluster.yaml');
beforeEach(() => {
  vi.stubEnv('QUORATE_SSH_CONFIG', join(dir, 'ssh'));
  writeFileSync(join(dir, 'ssh'), '');
});

const editsOf = (settings: object): Edit[] =>
  Object.entries(settings).map(([path, value]) => ({
    path: ['spec', ...path.split('.').map((key) => (/^\d$/.test(key) ? Number(key) : key))],
    value,
  }));

function outputsOf({ name = 'prod', workers = 1, hasAliases = false, settings = {} }: Module) {
  const names = ['cp1', ...Array.from({ length: workers }, (_, index) => `worker${index + 1}`)];
  const machines = names.map((machine, index) => ({
    ...{ name: machine, role: index === 0 ? 'control-plane' : 'worker', address: `10.0.1.1${index}` },
    zone: 'eu-central-1a',
    ssh: { host: `10.0.1.1${index}`, user: 'admin', alias: hasAliases ? `${name}-${machine}` : null },
    provider_id: `aws:///eu-central-1a/i-${Buffer.from(name).toString('hex').padEnd(16, '0')}${index}`,
  }));
  const entries = machines.map(({ provider_id: providerID, ssh: { alias, host, user }, ...machine }) =>
    JSON.stringify({ ...machine, ssh: { host: alias ?? host, user }, providerID }),
  );
  const text = `apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: ${name} }
spec:
  kubernetesVersion: v1.36.3
  controlPlaneEndpoint: api.example.com:6443
  certSANs: [localhost, old.example.com]
  loadBalancer: { type: external }
  machines:
${entries.map((entry) => `    - ${entry}\n`).join('')}`;
  const quorate = { value: { endpoint: 'api.example.com:6443', machines } };
  return { quorate, cluster_yaml: { value: withValues(text, editsOf(settings)) } };
}

function importJson(document: object, flags: object = {}) {
  writeFileSync(join(dir, 'outputs.json'), JSON.stringify(document));
  return importOnce(join(dir, 'outputs.json'), file, [], flags);
}
const take = (module: Module = {}, flags: object = {}) => importJson(outputsOf(module), flags);
const read = () => readFileSync(file, 'utf8');
const spec = () => parseSpec(read()).spec;
const edit = (settings: object) => writeFileSync(file, withValues(read(), editsOf(settings)));
const NAMES = ['spec', 'certSANs'];
const UNCHANGED = { exitCode: 0, data: { written: false, changes: [], notes: [] } };

describe('the settings of quorate init', () => {
  const settingsOf = ({
    name,
    kubernetesVersion,
    endpoint,
    certSANs,
    loadBalancer,
    machines,
    ...rest
  }: ClusterSpec) => ({
    ...rest,
    nodeLocal: loadBalancer.nodeLocal,
    eviction: machines[0]?.eviction,
  });

  it.each([
    ['from the machines alone', { quorate: outputsOf({}).quorate }],
    ["from a module's file", outputsOf({})],
  ])('are in a first file %s', async (_, outputs) => {
    await importJson(outputs);
    expect(settingsOf(spec())).toEqual(settingsOf(demoSpec({ driver: 'ssh', kubernetesVersion: 'v1.36.8' })));
  });

  it.each([{ applicationFailover: 'default' }, { 'loadBalancer.nodeLocal': false }])(
    'yield to a module with %j',
    async (settings) => {
      await take({ settings });
      expect(spec().applicationFailover).toBeUndefined();
    },
  );

  it('are only named when the module of an existing file gets them', async () => {
    const { cluster_yaml } = outputsOf({});
    writeFileSync(file, withFirstRecord(cluster_yaml.value, cluster_yaml.value));
    const before = read();
    for (const prefer of [undefined, 'terraform']) {
      const { exitCode, text } = await take({ settings: { applicationFailover: 'fast' } }, { prefer });
      expect([exitCode, text, read()]).toEqual([0, expect.stringContaining('applicationFailover'), before]);
    }
  });
});

describe('a setting that Terraform changes', () => {
  beforeEach(async () => void (await take()));

  it('is written once, and every other line stays', async () => {
    writeFileSync(file, read().replace('  loadBalancer', '  # Ours.\n  loadBalancer'));
    const before = read();
    const settings = { cloud: { provider: 'aws' }, 'loadBalancer.preferLocal': true };
    expect((await take({ settings }, { dryRun: true })).text).toContain('~ cloud: { provider: aws }');
    expect(read()).toBe(before);
    expect(await take({ settings })).toMatchObject({ data: { written: true, notes: [] } });
    expect(spec()).toMatchObject({ cloud: { provider: 'aws' }, loadBalancer: { preferLocal: true } });
    const kept = before.split('\n').filter((line) => !/loadBalancer/.test(line));
    expect(read().split('\n')).toEqual(expect.arrayContaining(kept));
    expect(await take({ settings })).toMatchObject(UNCHANGED);
  });

  it('adds and removes its own names only', async () => {
    edit({ certSANs: ['old.example.com', 'mine.example.com'] });
    await take({ settings: { certSANs: ['localhost', 'public.example.com'] } });
    expect(valueAt(read(), NAMES)).toEqual(['mine.example.com', 'public.example.com']);
  });

  it('is written for a machine, also for a new one', async () => {
    edit({ 'machines.1.labels': { mine: 'a' } });
    const settings = { 'machines.1.labels': { pool: 'b' }, 'machines.2.labels': { pool: 'c' } };
    const { text } = await take({ workers: 2, settings: { ...settings, 'machines.2.ssh.keyPath': '/key' } });
    expect(text).toContain('~ worker1  labels.pool: b');
    const [, first, second] = spec().machines;
    expect([first?.labels, second?.labels]).toEqual([{ mine: 'a', pool: 'b' }, { pool: 'c' }]);
    expect(second?.ssh).toMatchObject({ host: '10.0.1.12', keyPath: '/key' });
  });

  it.each([
    ['file', 50],
    ['terraform', 60],
  ])('is named until a side is chosen if a person changed it too: %s', async (prefer, maxPods) => {
    edit({ 'kubelet.maxPods': 50 });
    const settings = { 'kubelet.maxPods': 60 };
    for (const workers of [1, 2, 2])
      expect((await take({ workers, settings })).text).toContain('spec.kubelet.maxPods: 60 in Terraform, 50 in the');
    await take({ workers: 2, settings }, { prefer });
    expect(spec().kubelet).toMatchObject({ maxPods });
    expect(await take({ workers: 2, settings })).toMatchObject(UNCHANGED);
  });

  it.each([
    ['kubernetesVersion', 'v1.37.3'],
    ['networking.podSubnet', '10.50.0.0/16'],
    ['networking.cni', 'cilium'],
  ])('is never written if it is %s', async (path, value) => {
    const { text } = await take({ settings: { [path]: value } }, { prefer: 'terraform' });
    expect(text).toContain(`spec.${path}: ${value} in Terraform`);
    expect(read()).not.toContain(value);
  });

  it('is named if Terraform removes it, until the file lacks it too', async () => {
    const before = read();
    await take({ settings: { cloud: { provider: 'aws' } } });
    edit({ 'cloud.volumes': false });
    expect((await take()).text).toContain('spec.cloud.provider: not set in Terraform, aws in the file');
    expect(spec().cloud).toMatchObject({ provider: 'aws', volumes: false });
    writeFileSync(file, before);
    expect(await take()).toMatchObject(UNCHANGED);
  });

  it('is named if it would make the file invalid, and machines are still written', async () => {
    const { text } = await take({ workers: 2, settings: { fromTheFuture: true } });
    expect(text).toMatch(/spec\.fromTheFuture: true in Terraform.*would be invalid/s);
    expect(spec().machines).toHaveLength(3);
  });

  it('is not taken for unchanged if it cannot be read', async () => {
    const { quorate } = outputsOf({});
    expect((await importJson({ quorate })).text).toContain('settings were not compared');
    expect((await importJson({ quorate, cluster_yaml: { value: '[' } })).text).toContain('settings were not compared');
  });
});

describe('what a person has changed', () => {
  it('stays without a word, also a deletion', async () => {
    const settings = { monitoring: { enabled: true } };
    await take({ settings });
    writeFileSync(file, read().replace(/^ {2}monitoring:\n.*\n/m, ''));
    edit({ kubernetesVersion: 'v1.37.3', certSANs: ['mine.example.com'] });
    expect(await take({ settings })).toMatchObject(UNCHANGED);
    expect(spec().monitoring.enabled).toBe(false);
  });
});

describe.each([
  ['no record', ''],
  ['a damaged record', "# Terraform's settings at the last quorate import terraform: {\n"],
])('a file with %s', (_title, comment) => {
  const settings = { cloud: { provider: 'aws' }, certSANs: ['localhost', 'public.example.com'] };
  beforeEach(() => writeFileSync(file, outputsOf({}).cluster_yaml.value + comment));

  it('is not written if it agrees', async () => {
    expect(await take()).toMatchObject(UNCHANGED);
  });

  it('has its differences named, also after an import that writes machines', async () => {
    for (const workers of [1, 2, 2])
      expect((await take({ workers, settings })).text).toMatch(/public\.example.*spec\.cloud.*--prefer terraform/s);
    expect([spec().cloud, recordIn(read())]).toEqual([undefined, expect.any(Object)]);
    await take({ workers: 2, settings }, { prefer: 'terraform' });
    expect(valueAt(read(), NAMES)).toEqual(['localhost', 'old.example.com', 'public.example.com']);
    expect(spec().cloud).toMatchObject({ provider: 'aws' });
  });
});

describe('a second cluster with the same addresses', () => {
  beforeEach(async () => void (await take()));

  it('is not imported into the file of the first', async () => {
    const before = read();
    expect(await take({ name: 'dev' })).toMatchObject({ exitCode: 2, text: expect.stringContaining('-f dev.yaml') });
    expect(read()).toBe(before);
  });

  it('does not have its plan judged by the first', async () => {
    const [before, after] = [2, 1].map((workers) => outputsOf({ name: 'dev', workers }).quorate.value);
    expect(await importJson({ output_changes: { quorate: { before, after } } })).toMatchObject({ code: 'PLAN_UNSAFE' });
  });
});

describe.skipIf(!hasProgram('ssh'))('SSH aliases', () => {
  const hosts = () => spec().machines.map(({ ssh }) => ssh?.host);
  const configure = (worker: string) =>
    writeFileSync(join(dir, 'ssh'), `Host prod-cp1\n HostName 10.0.1.10\nHost prod-worker1\n HostName ${worker}\n`);

  it('replace addresses only when ssh leads all of them to their machines', async () => {
    await take();
    configure('10.0.9.9');
    expect((await take({ hasAliases: true })).text).toContain('ssh does not know prod-worker1');
    expect(hosts()).toEqual(['10.0.1.10', '10.0.1.11']);
    configure('10.0.1.11');
    await take({ hasAliases: true });
    expect(hosts()).toEqual(['prod-cp1', 'prod-worker1']);
  });

  it('are kept for new machines, whose address may lead to another cluster', async () => {
    configure('10.0.1.11');
    await take({ hasAliases: true });
    expect((await take({ hasAliases: true, workers: 2 })).text).toContain('ssh does not know prod-worker2');
    expect(hosts()).toEqual(['prod-cp1', 'prod-worker1', 'prod-worker2']);
  });

  it("do not get the module's user back in a file without users", async () => {
    configure('10.0.1.11');
    await take({ hasAliases: true });
    writeFileSync(file, read().replaceAll(',"user":"admin"', ''));
    expect(await take({ hasAliases: true })).toMatchObject(UNCHANGED);
    await take({ hasAliases: true, workers: 2 });
    expect(spec().machines.map(({ ssh }) => ssh?.user)).toEqual([undefined, undefined, undefined]);
  });

  it('are used in a first file without cluster_yaml', async () => {
    configure('10.0.1.11');
    await importJson({ quorate: outputsOf({ hasAliases: true }).quorate });
    expect(hosts()).toEqual(['prod-cp1', 'prod-worker1']);
  });
});
