import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { fileGroupInput } from '../../../../../src/change/files/node-groups.ts';
import { writtenCopyPath } from '../../../../../src/change/files/written.ts';
import { machineChange, requiresDrain } from '../../../../../src/change/own/machine-change.ts';
import { noteOf } from '../../../../../src/cluster/findings/views.ts';
import { readHostFiles } from '../../../../../src/cluster/named-files/host-files.ts';
import { unreadHostFiles } from '../../../../../src/cluster/named-files/notes.ts';
import { defaultRuntimePrograms } from '../../../../../src/node/containerd/containerd.ts';
import { haveSameSettings } from '../../../../../src/node/containerd/toml-settings.ts';
import { NO_HOST_FACTS } from '../../../../../src/node/facts/host-facts.ts';
import type { HostFile, HostSettings } from '../../../../../src/spec/settings/host-settings.ts';
import { healthyCluster, type Seen } from '../../../../helpers/observed.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';
import { machineOf } from '../../../node/helpers.ts';
import { planned, withFacts } from '../../up/scenario.ts';

const DROP_IN = '/etc/containerd/conf.d/99-nvidia.toml';
const plain = makeSpec();
const healthy = await healthyCluster(plain);
const entry = (path: string, more: Partial<HostFile> = { content: 'x' }): HostFile => ({
  path,
  mode: '0600',
  owner: 'root:root',
  ...more,
});

async function stepsOn(name: string, settings: HostSettings, observed = healthy) {
  const spec = { ...plain, ...settings };
  return planned(spec, { ...observed, hostFiles: await readHostFiles(spec) }).filter(({ machine }) => machine === name);
}

const idsOn = async (...args: Parameters<typeof stepsOn>): Promise<readonly string[]> =>
  (await stepsOn(...args)).map(({ id }) => id.replace(/.*\//, ''));

function withFile(observed: Seen, name: string, path: string, content: string): Seen {
  const state = { sha256: createHash('sha256').update(content).digest('hex'), mode: 0o644, mtimeMs: 0 };
  return withFacts(observed, name, ({ files }) => ({ files: { ...files, [path]: state } }));
}

it('selected machines get files around their packages, then modules and sysctls, without a roll', async () => {
  const machines = ['w1'];
  const settings = {
    hostPackages: ['nfs-common'],
    hostFiles: ['/etc/a', '/etc/apt/sources.list.d/a.list'].map((path) => entry(path, { content: '', machines })),
    hostSysctls: [{ values: { 'vm.swappiness': 1 }, machines }],
    hostModules: [{ names: ['rbd'], machines }],
  };
  const ids = ['apt-files', 'host-packages', 'host-files', 'host-modules', 'host-sysctls', 'host-kernel'];
  expect(await idsOn('w1', settings)).toEqual([...ids, 'late-sysctls']);
  expect(await idsOn('w2', settings)).toEqual(['host-packages']);
});

it.each([
  ['/usr/share/keyrings/vendor.gpg', 'apt-files'],
  ['/opt/vendor/key.asc', 'apt-files'],
  ['/opt/vendor/agent.conf', 'host-files'],
])('beside a source list of apt, %s is written with the %s', async (path, id) => {
  const source = entry('/etc/apt/sources.list.d/a.list', { content: 'deb [signed-by=/opt/vendor/key.asc] file:/a /' });
  const steps = await stepsOn('w1', { hostPackages: ['agent'], hostFiles: [source, entry(path)] } as HostSettings);
  expect(steps.find(({ details }) => details?.includes(`${path}: not present yet`))?.id).toBe(`w1/${id}`);
});

it('a file that may have broken apt is removed before the packages', async () => {
  const observed = withFacts(healthy, 'w1', () => ({ host: { ...NO_HOST_FACTS, originals: { '/etc/a': 'kept' } } }));
  const settings = { hostPackages: ['agent'] } as HostSettings;
  expect(await idsOn('w1', settings, observed)).toEqual(['apt-files', 'host-packages']);
});

describe("a registry's hosts.toml", () => {
  const pathOf = (registry: string) => `/etc/containerd/certs.d/${registry}/hosts.toml`;
  const settingsFor = (registry: string) => ({
    registries: { default: 'mirror.example.com' },
    hostFiles: [entry(pathOf(registry))],
  });

  it('is a host file, unless quorate writes it', async () => {
    expect(await idsOn('w1', settingsFor('example.org'))).toEqual(['host-files']);
    await expect(idsOn('w1', settingsFor('registry.k8s.io'))).rejects.toThrow('writes it for spec.registries');
  });

  it("does not keep quorate's file as its original", async () => {
    const observed = withFile(healthy, 'w1', writtenCopyPath(pathOf('example.org')), 'x');
    await expect(idsOn('w1', settingsFor('example.org'), observed)).rejects.toThrow('without this entry');
  });
});

describe('without the source of a file', () => {
  const settings = { hostFiles: [entry('/etc/a', { source: '/nonexistent/a' })] };
  const withCopy = withFile(healthy, 'w2', writtenCopyPath('/etc/a'), 'x');

  it("a machine gets another machine's copy, and the operator is told", async () => {
    const [step] = await stepsOn('w1', settings, withCopy);
    expect(step?.details).toEqual(['/etc/a: not present yet (from the copy on w2)']);
    const spec = { ...plain, ...settings };
    expect(unreadHostFiles(spec, await readHostFiles(spec)).map(noteOf)[0]?.text).toContain(
      'cannot read /nonexistent/a',
    );
  });

  it('copies that differ are refused', async () => {
    const observed = withFile(withCopy, 'cp1', writtenCopyPath('/etc/a'), 'y');
    await expect(stepsOn('w1', settings, observed)).rejects.toThrow('the copies on other machines differ');
  });

  it("a machine that is about to be wiped does not get another entry's secret", async () => {
    const hostFiles = [entry('/etc/a'), entry('/etc/a', { contentOmitted: true, machines: ['w1'] })];
    const wiped: Seen = { ...withCopy, machines: { ...withCopy.machines, w1: { name: 'w1', state: 'running' } } };
    await expect(stepsOn('w1', { hostFiles }, wiped)).rejects.toThrow('no machine has a copy');
  });
});

it.each([
  ['vm.overcommit_memory', 'the kubelet needs 1'],
  ['net.ipv4.tcp_retries2', 'quorate sets it'],
  ['net.netfilter.nf_conntrack_tcp_timeout_established', 'spec.kubeProxy'],
  ['fs.inotify.max_user_instances', 'at least 8192'],
  ['vm.swappiness', 'the machine is a container'],
])('%s = 2 is refused: %s', async (key, why) => {
  const observed = withFacts(healthy, 'w1', () => ({ host: { ...NO_HOST_FACTS, isContainer: true } }));
  await expect(stepsOn('w1', { hostSysctls: [{ values: { [key]: 2 } }] }, observed)).rejects.toThrow(why);
});

it("a sysctl with the cluster's own value is not taken over", async () => {
  expect(await idsOn('w1', { hostSysctls: [{ values: { 'net.ipv4.ip_forward': 1 } }] })).toEqual([]);
});

describe('containerd', () => {
  it("keeps another program's drop-in", async () => {
    expect(await idsOn('w1', {}, withFile(healthy, 'w1', DROP_IN, 'x'))).toEqual([]);
  });

  it('gets a listed drop-in only on a drained node', async () => {
    const settings = { hostFiles: [entry(DROP_IN)] };
    expect(await idsOn('w1', settings)).toEqual(['roll']);
    const input = fileGroupInput({ ...plain, ...settings }, healthy, machineOf(plain, 'w1')) ?? expect.fail();
    const change = machineChange(input) ?? expect.fail();
    expect([requiresDrain(change), change.details]).toEqual([
      true,
      [`restart containerd: ${DROP_IN}: not present yet`],
    ]);
  });

  it.each([
    [
      "runtime_type = 'io.containerd.runc.v2'",
      "BinaryName = '/usr/bin/crun'",
      ['containerd-shim-runc-v2', '/usr/bin/crun'],
    ],
    ["runtime_type = 'io.containerd.runsc.v1'\nruntime_path = ''", '', ['containerd-shim-runsc-v1']],
    ["runtime_type = 'io.containerd.kata.v2'\nruntime_path = '/opt/kata/shim'", '', ['/opt/kata/shim']],
  ])('with the default runtime %j and %j needs %j', (settings, options, programs) => {
    const table = "plugins.'io.containerd.cri.v1.runtime'.containerd";
    const own = `[${table}.runtimes.own]\n${settings}\n[${table}.runtimes.own.options]\n${options}`;
    expect(defaultRuntimePrograms(`[${table}]\ndefault_runtime_name = 'own'\n${own}\n`)).toEqual(programs);
  });

  it.each([
    ['[a]\n  [a."b.c"]\n  y=1 # why\n  x = ["#1"]', true],
    ['[a."b.c"]\nx = ["#2"]\ny = 1', false],
    ['[a."b.c"]\nx = ["#1"]\ny = "1"', false],
    ['[a.b.c]\nx = ["#1"]\ny = 1', false],
    ['y = 1\n[a."b.c"]\nx = ["#1"]', false],
    ['[a."b.c"]\nx = ["#1"]\n[a."b.c"]\ny = 1', false],
    ['[a."b.c"]\nx = ["#1"]\ny = 1\n[broken', false],
    ['[a."b.c"]\nx = ["#1"]\ny = 1\n[also broken]', false],
  ])('%j has the same settings: %s', (current, isSame) => {
    expect(haveSameSettings("[a.'b.c']\nx = ['#1']\ny = 1\n", current)).toBe(isSame);
  });
});

it('a node gets missing CNI plugins without a roll', async () => {
  const before = withFacts(healthy, 'w1', ({ binaries: { '/opt/cni/bin/macvlan': _, ...binaries } }) => ({ binaries }));
  expect(await idsOn('w1', {}, before)).toEqual(['cni-plugins']);
});
