import { describe, expect, it, vi } from 'vitest';
import { fileKey, relativePath } from '../../../src/artifacts/cache.ts';
import { requiredArtifacts } from '../../../src/artifacts/catalog.ts';
import { silentContext } from '../../../src/core/context.ts';
import { doctor } from '../../../src/doctor/doctor.ts';
import { evaluateLatency, measureSync, summariseLatency } from '../../../src/doctor/host/disk-latency.ts';
import { HOST_CHECKS, runHostCheck } from '../../../src/doctor/host/index.ts';
import { requiredMemory } from '../../../src/doctor/host/resources.ts';
import type { HostCheck } from '../../../src/doctor/host/types.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { createFakeDriver } from '../../helpers/fake-machines/driver.ts';
import { ask, fakeHost, GIB, type HostSetup, ROUTE_TO_VIP, SPEC } from '../../helpers/machines/host.ts';
import { ciliumNetworking } from '../../helpers/spec/spec.ts';

async function withEmptyCache<T>(work: () => Promise<T>): Promise<T> {
  const before = process.env.QUORATE_CACHE_DIR;
  process.env.QUORATE_CACHE_DIR = '/nonexistent';
  try {
    return await work();
  } finally {
    if (before === undefined) delete process.env.QUORATE_CACHE_DIR;
    else process.env.QUORATE_CACHE_DIR = before;
  }
}

describe('host checks', () => {
  it.each(HOST_CHECKS.map(({ id }) => id).filter((id) => !['disk-latency', 'hostname'].includes(id)))(
    '%s is content with a good host',
    async (id) => {
      expect(['ok', 'skipped']).toContain((await ask(id)).state);
    },
  );

  it('refuse one core for a cluster without workers, where CoreDNS would stay Pending', async () => {
    const files = { '/proc/cpuinfo': 'processor\t: 0\n' };
    const single = { ...SPEC, machines: SPEC.machines.slice(0, 1) };
    expect(await ask('cpu', { files }, single)).toMatchObject({ state: 'failed' });
    expect(await ask('cpu', { files })).toMatchObject({ state: 'warning' });
  });

  it('try what Cilium needs of the kernel only for a cluster with Cilium', async () => {
    const files = { '/proc/filesystems': 'nodev\tcgroup2\n' };
    const spec = { ...SPEC, networking: ciliumNetworking() };
    expect(await ask('kernel-bpf', { files })).toMatchObject({ state: 'skipped' });
    expect(await ask('kernel-bpf', { files, commands: { sh: '' } }, spec)).toMatchObject({ state: 'ok' });
    const lacking = { files, commands: { sh: 'BTF' } };
    expect(await ask('kernel-bpf', lacking, spec)).toMatchObject({ state: 'failed', evidence: 'missing: BTF' });
  });

  it('have ids of their own in kebab-case', () => {
    const ids = HOST_CHECKS.map(({ id }) => id);
    expect(new Set(ids).size).toBe(ids.length);
    expect(ids.every((id) => /^[a-z]+(-[a-z]+)*$/.test(id))).toBe(true);
  });

  it.each<[string, string, HostSetup, 'warning' | 'failed', RegExp, RegExp]>([
    ['root', 'an ordinary user', { isRoot: false }, 'failed', /user id/, /sudo/],
    [
      'capabilities',
      'a container without CAP_SYS_ADMIN',
      { files: { '/proc/self/status': 'CapEff:\t00000000a80425fb\n' } },
      'failed',
      /CAP_NET_ADMIN, CAP_SYS_ADMIN/,
      /--privileged/,
    ],
    [
      'local-tools',
      'no nspawn',
      { missing: ['systemd-nspawn'] },
      'failed',
      /systemd-nspawn/,
      /apt-get.*systemd-container/,
    ],
    [
      'memory',
      'too little memory',
      { files: { '/proc/meminfo': 'MemTotal: 2097152 kB\nMemAvailable: 1048576 kB\n' } },
      'failed',
      /1 GiB available of 2 GiB; 4\.7 GiB needed for 5 machines/,
      /quorate up --single$/,
    ],
    [
      'memory',
      'memory that others use',
      { files: { '/proc/meminfo': 'MemTotal: 16777216 kB\nMemAvailable: 1048576 kB\n' } },
      'warning',
      /1 GiB available/,
      /stop other programs/,
    ],
    ['disk', 'a full disk', { freeBytes: GIB }, 'failed', /1 GiB free/, /QUORATE_STATE_DIR/],
    ['cache-disk', 'a rather full disk', { freeBytes: 4 * GIB }, 'warning', /4 GiB free/, /QUORATE_CACHE_DIR/],
    [
      'swap',
      'swap that is on',
      { files: { '/proc/swaps': 'Filename Type\n/dev/sda2 partition\n' } },
      'warning',
      /\/dev\/sda2/,
      /swapoff/,
    ],
    ['overlayfs', 'no overlayfs', { files: { '/proc/filesystems': '\text4\n' } }, 'failed', /overlay/, /modprobe/],
    [
      'open-files',
      'a low hard limit',
      { files: { '/proc/self/limits': 'Max open files  1024  2048  files\n' } },
      'failed',
      /2048/,
      /ulimit/,
    ],
    [
      'sysctls',
      'limits that cannot be raised',
      { files: { '/proc/self/mounts': 'proc /proc/sys proc ro,nosuid 0 0\n' } },
      'failed',
      /read-only.*max_user_instances/,
      /sysctl -w/,
    ],
    [
      'subnets',
      'a VPN in the same range',
      { commands: { 'ip -4 -json route show': '[{"dst":"10.87.0.0/16","dev":"tun0"}]' } },
      'failed',
      /10\.87\.0\.0\/24 overlaps 10\.87\.0\.0\/16 on tun0/,
      /quorate init/,
    ],
    [
      'vip',
      'a VIP that somebody has',
      { inUse: ['10.87.0.10'], commands: { 'ip -4 -json route show': ROUTE_TO_VIP } },
      'failed',
      /10\.87\.0\.10 answers at port 6443/,
      /controlPlaneEndpoint/,
    ],
    [
      'vip',
      'a VIP that answers ARP alone',
      {
        commands: {
          'ip -4 -json route show': ROUTE_TO_VIP,
          'ip -4 neigh show': '10.87.0.10 dev eth0 lladdr 02:00:00:00:00:01 REACHABLE',
        },
      },
      'failed',
      /ARP from 02:00/,
      /controlPlaneEndpoint/,
    ],
    [
      'default-route',
      'no way out',
      { commands: { 'ip -4 -json route show': '[]' } },
      'warning',
      /no default route/,
      /ip route add default/,
    ],
    [
      'network-services',
      'firewalld',
      { commands: { 'systemctl is-active firewalld': 'active\n' } },
      'warning',
      /firewalld is running/,
      /disable --now firewalld/,
    ],
    [
      'forward-policy',
      "docker's policy",
      {
        commands: {
          'nft list ruleset':
            'table ip filter {\n\tchain FORWARD {\n\t\ttype filter hook forward priority filter; policy drop;\n\t}\n}\n',
        },
      },
      'warning',
      /table ip filter/,
      /iifname/,
    ],
    ['clock', 'no time service', { commands: { 'timedatectl show': 'no\n' } }, 'warning', /not synchronised/, /chrony/],
    [
      'resolver',
      'loopback name servers only',
      { files: { '/etc/resolv.conf': 'nameserver 127.0.0.1\n' } },
      'warning',
      /loopback/,
      /resolv\.conf/,
    ],
  ])('%s reports %s', async (id, _name, setup, state, evidence, fix) => {
    const result = await ask(id, setup);
    expect(result.state).toBe(state);
    expect(result.evidence).toMatch(evidence);
    expect(result.fix).toMatch(fix);
  });

  it.each<[string, HostSetup, 'ok' | 'failed', RegExp, RegExp | undefined]>([
    ['all of upstream', {}, 'ok', /^\d+ artifacts not in the cache; upstream's releases and registries/, undefined],
    [
      'Go alone',
      { cutOff: /ghcr/, go: '1.26.8' },
      'ok',
      /\(ghcr\.io: no connection\); Go 1\.26\.8 will build/,
      undefined,
    ],
    ['the download site of Go alone', { cutOff: /k8s\.io|github/ }, 'ok', /will be downloaded and build/, undefined],
    ['Go without a C compiler', { cutOff: /ghcr/, missing: ['gcc'], go: '1.26.8' }, 'failed', /C compiler/, /gcc/],
    ['nothing', { cutOff: /./ }, 'failed', /cannot be downloaded either/, /HTTPS_PROXY.*--bundle/],
  ])('sources: an empty cache and %s', async (_name, setup, state, evidence, fix) => {
    const finding = await withEmptyCache(() => ask('sources', setup));
    expect(finding.state).toBe(state);
    expect(finding.evidence).toMatch(evidence);
    expect(finding.fix ?? '').toMatch(fix ?? /^$/);
  });

  it('sources: a compiler is needed for FIPS 140-3, even where all downloads work', async () => {
    const spec = { ...SPEC, fips: true };
    const stateWithout = async (...missing: string[]) =>
      (await withEmptyCache(() => ask('sources', { go: '1.26.8', missing }, spec))).state;
    expect(await stateWithout()).toBe('ok');
    expect(await stateWithout('gcc')).toBe('failed');
  });

  it('sources: an empty cache, no network, and a bundle', async () => {
    vi.stubEnv('QUORATE_CACHE_DIR', '/nonexistent');
    try {
      const files = requiredArtifacts(SPEC).map((artifact) => relativePath(fileKey(artifact)));
      const askWith = (paths: readonly string[]) =>
        ask('sources', { cutOff: /./ }, SPEC, async () => ({
          dir: '/mnt/usb',
          sums: new Map(paths.map((path) => [path, ''])),
        }));
      expect(await askWith(files)).toMatchObject({ state: 'ok', evidence: 'all are in the cache or in the bundle' });
      expect(await askWith(files.slice(1))).toMatchObject({
        state: 'failed',
        evidence: expect.stringMatching(/^1 artifact not/),
      });
    } finally {
      vi.unstubAllEnvs();
    }
  });

  it('accept the running cluster itself: its bridge and its virtual IP are no clash', async () => {
    const own = {
      commands: {
        'ip -4 -json route show': '[{"dst":"10.87.0.0/24","dev":"q-demo","prefsrc":"10.87.0.1"}]',
        'ip -4 -json addr show': '[{"ifname":"q-demo","addr_info":[{"local":"10.87.0.1"}]}]',
      },
      inUse: ['10.87.0.10'],
    };
    expect(await ask('subnets', own)).toMatchObject({ state: 'ok' });
    expect(await ask('vip', own)).toMatchObject({
      state: 'ok',
      evidence: expect.stringContaining('the running cluster holds it'),
    });
  });

  it('warn about one control plane and refuse an even number of voters', async () => {
    const withPlanes = (count: number): ClusterSpec => ({
      ...SPEC,
      machines: SPEC.machines
        .slice(0, 1)
        .flatMap((machine) => Array.from({ length: count }, (_, index) => ({ ...machine, name: `cp${index + 1}` }))),
    });
    expect(await ask('voters', {}, withPlanes(1))).toMatchObject({ state: 'warning' });
    expect(await ask('voters', {}, withPlanes(2))).toMatchObject({
      state: 'failed',
      fix: expect.stringContaining('3'),
    });
    expect(await ask('voters', {}, withPlanes(5))).toMatchObject({
      state: 'ok',
      evidence: '5 voters: quorum 3, 2 may fail',
    });
  });

  it('leave hosts of others alone', async () => {
    const elsewhere: ClusterSpec = {
      ...SPEC,
      machines: SPEC.machines.map((machine) => ({ ...machine, driver: 'ssh' })),
    };
    expect(await ask('memory', { files: { '/proc/meminfo': 'MemTotal: 1 kB\n' } }, elsewhere)).toMatchObject({
      state: 'skipped',
    });
    expect(await ask('vip', { inUse: ['10.87.0.10'] }, elsewhere)).toMatchObject({ state: 'warning' });
    expect(await ask('ssh-tools', { missing: ['ssh'] }, elsewhere)).toMatchObject({ state: 'failed' });
  });

  it('look where the name of the endpoint leads', async () => {
    const named: ClusterSpec = { ...SPEC, endpoint: { ...SPEC.endpoint, name: 'k8s.example.com' } };
    const found = (addresses: readonly string[]) => {
      const lines = addresses.map((address) => `${address}  STREAM k8s.example.com\n${address}  DGRAM\n`).join('');
      return ask('endpoint-name', { commands: { 'getent ahostsv4 k8s.example.com': lines } }, named);
    };
    expect(await found(['10.87.0.10'])).toMatchObject({ state: 'ok' });
    expect(await found([])).toMatchObject({ state: 'warning', fix: expect.stringContaining('/etc/hosts') });
    expect(await found(['10.1.1.1'])).toMatchObject({
      evidence: 'k8s.example.com is 10.1.1.1, not 10.87.0.10',
      fix: 'correct the DNS record: k8s.example.com. A 10.87.0.10',
    });
    expect(await ask('endpoint-name')).toMatchObject({ state: 'skipped' });
  });

  it('expect an external load balancer to answer, and no VRRP', async () => {
    const external: ClusterSpec = { ...SPEC, loadBalancer: { type: 'external' } };
    for (const id of ['vip', 'vrrp'])
      expect(await ask(id, { inUse: ['10.87.0.10'] }, external)).toMatchObject({ state: 'skipped' });
  });

  it('are skipped with the reason when they break', async () => {
    const broken: HostCheck = { id: 'x', title: 'x', run: async () => Promise.reject(new Error('no such thing')) };
    expect(await runHostCheck(silentContext(), broken, { host: fakeHost(), spec: SPEC })).toMatchObject({
      state: 'skipped',
      evidence: 'could not be checked: no such thing',
    });
  });

  it('count the memory of every machine', () => {
    expect(requiredMemory(SPEC) / GIB).toBeCloseTo(0.5 + 3 * 1.2 + 2 * 0.3);
  });
});

describe('the disk measurement', () => {
  it('counts percentiles of single durations', () => {
    const times = Array.from({ length: 200 }, (_, index) => index + 1);
    expect(summariseLatency(times)).toEqual({ writes: 200, p50Ms: 101, p99Ms: 199, maxMs: 200 });
  });

  it('is content below 10 ms at the 99th percentile, and warns above', () => {
    const latency = { writes: 1000, p50Ms: 1, p99Ms: 9.9, maxMs: 50 };
    expect(evaluateLatency(latency, '/disk').state).toBe('ok');
    expect(evaluateLatency({ ...latency, p99Ms: 10.1 }, '/disk')).toMatchObject({ state: 'warning' });
    expect(evaluateLatency({ ...latency, writes: 12 }, '/disk')).toMatchObject({ state: 'warning' });
  });

  it('really writes, and leaves nothing behind', async () => {
    const { mkdtemp, readdir, rm } = await import('node:fs/promises');
    const { tmpdir } = await import('node:os');
    const { join } = await import('node:path');
    const directory = await mkdtemp(join(tmpdir(), 'quorate-sync-'));
    try {
      const latency = await measureSync(silentContext(), directory);
      expect(latency.writes).toBeGreaterThan(10);
      expect(latency.maxMs).toBeGreaterThanOrEqual(latency.p50Ms);
      expect(await readdir(directory)).toEqual([]);
    } finally {
      await rm(directory, { recursive: true });
    }
  });
});

describe('doctor', () => {
  const one = (state: 'ok' | 'warning' | 'failed' | 'skipped'): HostCheck => ({
    id: state,
    title: state,
    run: async () => ({ state: state === 'skipped' ? 'not-applicable' : state, evidence: 'seen' }),
  });

  it.each([
    [['ok', 'skipped'], 'ok'],
    [['ok', 'warning'], 'warning'],
    [['warning', 'failed'], 'failed'],
  ] as const)('with %j says %s', async (states, verdict) => {
    const report = await doctor(silentContext(), SPEC, {
      host: fakeHost(),
      checks: states.map(one),
      drivers: () => createFakeDriver(),
    });
    expect(report.verdict).toBe(verdict);
    expect(report.checks).toHaveLength(2);
  });
});
