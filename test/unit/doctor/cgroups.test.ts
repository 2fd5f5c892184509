// The real script reads a tree of files, and the printed commands edit that tree.
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { KubeadmConfig } from '../../../src/change/kubeadm/config.ts';
import { cgroupObstacles } from '../../../src/change/kubeadm/join/check-joins.ts';
import { CGROUP_SCRIPT } from '../../../src/doctor/host/kernel.ts';
import { machineProblems } from '../../../src/doctor/machines/index.ts';
import type { MachineFacts } from '../../../src/node/facts/facts.ts';
import { EMPTY_LAYOUT } from '../../../src/node/facts/layout.ts';
import { ask } from '../../helpers/machines/host.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { VERSION } from '../../support/versions.ts';
import { clusterWith, NEW_HOST } from './cluster-with.ts';

type Files = Readonly<Record<string, string>>;
const v2 = (names: string): Files => ({ '/sys/fs/cgroup/cgroup.controllers': `${names}\n` });
const v1 = (names: string): Files =>
  Object.fromEntries(names.split(' ').map((name) => [`/sys/fs/cgroup/${name}/cgroup.procs`, '']));
const NO_MEMORY = v2('cpuset cpu io pids');
const NO_MEMORY_V1 = v1('cpu cpuacct cpuset devices freezer pids');
const DISABLED = { ...NO_MEMORY, '/proc/cmdline': 'ro cgroup_disable=memory token=secret\n' };
const PI = '/boot/firmware/cmdline.txt';

async function check(files: Files) {
  const root = mkdtempSync(join(tmpdir(), 'quorate-cgroups-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries({ '/proc/cmdline': 'ro\n', ...files })) {
    mkdirSync(dirname(root + path), { recursive: true });
    writeFileSync(root + path, text);
  }
  const run = (script: string) =>
    execFileSync('sh', ['-c', script.replace(/ \/(?=sys|proc|boot|etc|run|usr|\.docker)/g, ' ./')], {
      cwd: root,
      encoding: 'utf8',
    });
  const records = run(CGROUP_SCRIPT).replaceAll('\t./', '\t/');
  expect(records).not.toContain('secret');
  const result = await ask('cgroups', { commands: { [`sh -c ${CGROUP_SCRIPT} cgroup_facts`]: records } });
  const afterFix = (path: string) => {
    run(/run as root: (.*?)( && update-grub)?; then reboot$/.exec(result.fix ?? '')?.[1] ?? 'false');
    return readFileSync(root + path, 'utf8');
  };
  return { ...result, afterFix };
}

describe('the cgroups of a host', () => {
  it('pass if the controllers are there, whatever /proc says', async () => {
    expect((await check({ ...DISABLED, ...v2('cpuset cpu memory pids') })).state).toBe('ok');
    expect((await check({ ...NO_MEMORY_V1, ...v1('memory') })).state).toBe('ok');
  });

  it.each<[string, Files, RegExp, RegExp]>([
    ['a kernel without cpu', v2('cpuset memory pids'), /v2 without cpu:/, /^install a current kernel/],
    ['v1 without pids', v1('cpu cpuacct cpuset devices freezer memory'), /v1 without pids/, /kernel/],
    ['a missing mount', { ...NO_MEMORY_V1, '/proc/cgroups': 'memory 4 1 1\n' }, /not mounted/, /mount -t cgroup/],
    ['a v1 mount beside v2', { ...NO_MEMORY, '/proc/cgroups': 'memory 4 1 1\n' }, /in use by cgroup v1/, /findmnt/],
    ['a container', { ...NO_MEMORY, '/run/systemd/container': '', [PI]: '' }, /container/, /delegate memory/],
    ["a container's host", { ...DISABLED, '/.dockerenv': '' }, /booted with/, /^boot the container's host/],
    ['Armbian', { ...DISABLED, '/boot/armbianEnv.txt': '' }, /booted with/, /^remove .* in \/boot\/armbianEnv.txt/],
    ['grubby', { ...DISABLED, '/usr/sbin/grubby': '', '/etc/default/grub': '' }, /booted with/, /--remove-args/],
    [
      'a Raspberry Pi that has the argument',
      { ...NO_MEMORY, [PI]: '', '/proc/cmdline': 'cgroup_disable=memory cgroup_enable=memory' },
      /not enabled/,
      /^install/,
    ],
  ])('get the fix for %s', async (_what, files, evidence, fix) => {
    expect(await check(files)).toMatchObject({
      state: 'failed',
      evidence: expect.stringMatching(evidence),
      fix: expect.stringMatching(fix),
    });
  });

  it.each([
    [PI, 'rootwait', 'rootwait cgroup_enable=memory'],
    [PI, 'rootwait\r\ncgroup_memory=1\n', 'rootwait cgroup_enable=memory\ncgroup_memory=1\n'],
    ['/boot/cmdline.txt', 'ro cgroup_disable=memory quiet\n', 'ro quiet cgroup_enable=memory\n'],
  ])('are enabled in the first line of %s: %j', async (path, before, after) => {
    expect((await check({ ...DISABLED, '/boot/cmdline.txt': 'moved', [path]: before })).afterFix(path)).toBe(after);
  });

  it('move to v2 if the kernel has the controller only there', async () => {
    const line = 'cgroup_enable=memory systemd.unified_cgroup_hierarchy=0';
    const { afterFix } = await check({ ...NO_MEMORY_V1, [PI]: line, '/proc/cmdline': `cgroup_disable=memory ${line}` });
    expect(afterFix(PI)).toBe('cgroup_enable=memory');
  });

  it.each(['/etc/default/grub', '/etc/default/grub.d/50-cloud.cfg'])('lose the argument in %s', async (path) => {
    const grub = { '/boot/grub/grub.cfg': '', [path]: 'GRUB_CMDLINE_LINUX="quiet cgroup_disable=memory"\n' };
    const { fix, afterFix } = await check({ ...DISABLED, [PI]: '', ...grub });
    expect(fix).toContain('&& update-grub');
    expect(afterFix(path)).toBe('GRUB_CMDLINE_LINUX="quiet"\n');
  });
});

describe('a machine without a controller', () => {
  const spec = makeSpec({ driver: 'ssh', loadBalancers: 2 });
  const missingCgroups = { controllers: ['memory'], inV1: [], kernelArguments: [], isContainer: false, bootFile: PI };
  const added = { ...NEW_HOST, missingCgroups };

  it.each<[string, Record<string, Partial<MachineFacts>>, readonly RegExp[]]>([
    ['cannot join', { w1: added, w2: added }, [/^failed on each of w1, w2, run as root: sed/]],
    [
      'gets its own fix',
      { w1: added, w2: { ...added, missingCgroups: { ...missingCgroups, bootFile: undefined } } },
      [/on w1, run/, /on w2, install/],
    ],
    ['may be a load balancer', { lb1: added }, []],
    [
      'stays manageable, and can be replaced',
      { w1: { missingCgroups }, w2: added },
      [/^warning .*quorate machine reboot w1$/, /^warning on w2/],
    ],
  ])('%s', async (_what, facts, expected) => {
    const found = machineProblems({ spec, observed: await clusterWith(spec, (name) => facts[name]) });
    expect(found.flatMap(({ id, state, fix }) => (id === 'machine-cgroups' ? `${state} ${fix}` : []))).toEqual(
      expected.map((one) => expect.stringMatching(one)),
    );
  });
});

it.each([
  ['v1.35.0', 'v2', {}, 1],
  ['v1.34.9', 'v2', {}, 0],
  ['v1.34.9', 'v2', { failCgroupV1: true }, 1],
  [VERSION, 'v2', { failCgroupV1: false }, 0],
  [VERSION, 'v1', {}, 0],
] as const)(
  'cgroup v1 in a join to kubeadm %s on %s with %j has %i obstacles',
  (kubernetesVersion, cgroup, kubelet, count) => {
    const model = { cgroup, layout: EMPTY_LAYOUT } as MachineFacts;
    const config = { cluster: { kubernetesVersion }, kubelet } as KubeadmConfig;
    expect(cgroupObstacles('w9', { cgroup: 'v1' }, model, config)).toHaveLength(count);
    expect(cgroupObstacles('w9', { cgroup: 'v2' }, model, config)).toEqual([]);
  },
);
