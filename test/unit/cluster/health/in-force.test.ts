// Disks, nftables and the kernel: health sees their state, and recover names the command.

import { beforeAll, describe, expect, it } from 'vitest';
import { evaluate } from '../../../../src/cluster/findings/condition.ts';
import { HEALTH_CONDITIONS } from '../../../../src/cluster/health/health.ts';
import { situationsOf } from '../../../../src/diagnosis/situations.ts';
import { rootDisk } from '../../../helpers/machines/disks.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { planned, withFacts, withNode } from '../../change/up/scenario.ts';

const spec = makeSpec();
let healthy: Seen;
beforeAll(async () => {
  healthy = await healthyCluster(spec);
});

const commands = (observed: Seen) => situationsOf(spec, observed).map(({ id, command }) => [id, command]);
const failing = (observed: Seen) =>
  evaluate(HEALTH_CONDITIONS, spec, observed).flatMap(({ id, state, detail }) =>
    state === 'failed' ? [`${id}: ${detail}`] : [],
  );

describe('disks besides the root disk', () => {
  const MIB = 1024 ** 2;
  const withDisk = (path: string, sizeBytes: number, freeBytes: number) =>
    withFacts(healthy, 'cp1', ({ disks }) => ({ disks: [...disks, { path, mountPoint: path, sizeBytes, freeBytes }] }));

  it("finds etcd's own disk full, and looks there", () => {
    const full = withDisk('/var/lib/etcd', 20_000 * MIB, 300 * MIB);
    expect(failing(full)).toEqual(['disks: cp1 has 300 MiB left below /var/lib/etcd']);
    expect(commands(full)[0]?.[1]).toBe('quorate machine exec cp1 -- du -x -ah --threshold=985M /var/lib/etcd');
  });

  it.each([
    [{ inodes: { total: 1_000_000, free: 12 } }, 'du -x --inodes --threshold=50000 /'],
    [{ inodes: { total: 2_000, free: 0 }, wholeMountPoint: '/srv/logs' }, 'du -x --inodes --threshold=100 /srv/logs'],
    [{ isReadOnly: true }, 'journalctl -k -p warning'],
  ] as const)('finds a disk with space that takes no files: %j', (state, command) => {
    const observed = withFacts(healthy, 'w1', () => ({ disks: [{ ...rootDisk(50_000 * MIB), ...state }] }));
    expect(failing(observed)).toEqual([expect.stringMatching(/^disks: w1 has .* below \/var\/lib$/)]);
    expect(commands(observed)).toEqual([['disk-nearly-full', `quorate machine exec w1 -- ${command}`]]);
  });

  it('finds /run full, and asks little of it', () => {
    expect(commands(withDisk('/run', 5 * MIB, 0))[0]?.[1]).toMatch(/ mount -o remount,size=\d+m \/run$/);
    expect(failing(withDisk('/run', 800 * MIB, 100 * MIB))).toEqual([]);
  });

  it('asks no gigabyte of a small disk for logs', () => {
    expect(failing(withDisk('/var/log', 128 * MIB, 100 * MIB))).toEqual([]);
    expect(failing(withDisk('/var/log', 128 * MIB, 2 * MIB))).toEqual(['disks: cp1 has 2 MiB left below /var/log']);
  });

  it('does not take disks that it cannot read for empty', () => {
    expect(failing(withFacts(healthy, 'w1', () => ({ disks: [] })))).toEqual(['disks: df does not work on w1']);
  });
});

describe('nftables tables that another program has deleted', () => {
  const proxy = { startedMs: { 'kube-proxy': 1 } };

  it('make the cluster unhealthy, and up loads them', () => {
    const flushed = withFacts(healthy, 'w1', () => ({ ...proxy, tables: ['inet filter'] }));
    const what = 'nftables has no table inet quorate, ip quorate_masquerade, ip kube-proxy';
    expect(failing(flushed)).toEqual([`network-rules: w1: ${what}`]);
    expect(commands(flushed)).toEqual([['changed-by-hand', 'quorate up']]);
    expect(planned(spec, flushed)).toMatchObject([{ machine: 'w1', title: 'restart quorate-network', why: what }]);
  });

  it("include kube-proxy's only while it runs", () => {
    const tables = ['inet quorate', 'ip quorate_masquerade'];
    expect(failing(withFacts(healthy, 'w1', () => ({ tables })))).toEqual([]);
    expect(failing(withFacts(healthy, 'w1', () => ({ ...proxy, tables })))).toHaveLength(1);
  });

  it('are not taken for loaded when nft fails', () => {
    const { tables: _, ...facts } = healthy.machines.w1?.facts ?? expect.fail('answers');
    const machines = { ...healthy.machines, w1: { name: 'w1', state: 'running' as const, facts } };
    expect(failing({ ...healthy, machines })).toEqual(['network-rules: w1: `nft list chains` fails']);
  });
});

describe('what is not in force, or will not be after a reboot', () => {
  it.each([
    [{ alteredTables: ['inet quorate'] }, 'rules were changed in nftables table inet quorate'],
    [{ sysctls: { 'net.ipv4.ip_forward': '0', 'vm.overcommit_memory': '0' } }, 'net.ipv4.ip_forward is 0 instead of 1'],
    [
      { sysctls: { 'fs.inotify.max_user_instances': '128', 'kernel.pid_max': '4194304' } },
      'fs.inotify.max_user_instances is 128 instead of at least 8192',
    ],
    [
      { sysctls: { 'net.ipv4.tcp_rto_max_ms': '1000', 'net.ipv4.tcp_retries2': '8' } },
      'net.ipv4.tcp_retries2 is 8 instead of 100',
    ],
    [
      { sysctls: { 'net.ipv4.tcp_retries2': '8', 'net.netfilter.nf_conntrack_max': '8192' } },
      'net.netfilter.nf_conntrack_max is 8192 instead of at least 131072',
    ],
    [{ unloadedModules: ['br_netfilter', 'vxlan'] }, 'kernel module vxlan is not loaded'],
  ])('makes the cluster unhealthy, and up repairs it: %j', (change, what) => {
    const observed = withFacts(healthy, 'w1', () => change);
    expect(failing(observed)).toEqual([`network-rules: w1: ${what}`]);
    expect(commands(observed)).toEqual([['changed-by-hand', 'quorate up']]);
    expect(planned(spec, observed)).toMatchObject([{ machine: 'w1', title: 'restart quorate-network', why: what }]);
  });

  it('includes a service that runs and is not enabled', () => {
    const unit = { active: true, enabled: false, activeSinceMs: healthy.takenAtMs, state: 'active' };
    const observed = withFacts(healthy, 'w1', ({ units }) => ({
      units: { ...units, 'quorate-network.service': unit },
    }));
    expect(failing(observed)).toEqual(['services: quorate-network would not start at the next boot of w1']);
    expect(planned(spec, observed)).toMatchObject([{ machine: 'w1', why: 'quorate-network not enabled' }]);
  });
});

it('a full disk, by its size or by the word of its kubelet', () => {
  const full = withFacts(healthy, 'cp1', () => ({ disks: [rootDisk(20 * 1024 ** 2)] }));
  expect(failing(full)).toEqual(['disks: cp1 has 20 MiB left below /var/lib']);
  const pressed = withNode(healthy, 'w1', { pressures: ['DiskPressure'] });
  expect(failing(pressed)).toEqual(['disks: the kubelet of w1 reports DiskPressure']);
  const command = (name: string) =>
    expect.stringMatching(`^quorate machine exec ${name} -- du -x -ah --threshold=\\d+M /$`);
  expect(commands(full)).toEqual([['disk-nearly-full', command('cp1')]]);
  // Members that cannot write are silent, and starting them would not help.
  const { etcd: _etcd, kube: _kube, ...unreachable } = full;
  expect(commands(unreachable)).toEqual([['disk-nearly-full', command('cp1')]]);
});
