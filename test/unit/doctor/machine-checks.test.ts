import { readdirSync } from 'node:fs';
import { createServer } from 'node:net';
import { beforeAll, describe, expect, it } from 'vitest';
import { type HostInspection, parseInspection } from '../../../src/cluster/machines/inspect-host.ts';
import { inspectMachine } from '../../../src/cluster/machines/machine-facts.ts';
import { silentContext } from '../../../src/core/context.ts';
import { runCommand } from '../../../src/core/processes/command.ts';
import {
  inspectionRequests,
  MACHINE_CHECKS,
  machineProblems,
  runMachineChecks,
} from '../../../src/doctor/machines/index.ts';
import type { Machine } from '../../../src/machines/machine.ts';
import type { MachineFacts } from '../../../src/node/facts/facts.ts';
import { rootDisk } from '../../helpers/machines/disks.ts';
import { hasProgram } from '../../helpers/machines/programs.ts';
import { healthyCluster, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

const GIB = 1024 ** 3;
const spec = makeSpec({ driver: 'ssh' });
const HEALTHY_FACTS = {
  cpus: 4,
  memoryBytes: 8 * GIB,
  disks: [rootDisk(50 * GIB)],
  kernel: '6.1.0-28-amd64',
  arch: '',
  units: {},
};
const HEALTHY_INSPECTION: HostInspection = {
  nameServers: { '/etc/resolv.conf': ['192.0.2.53'] },
  firewalls: [],
  dropping: [],
  listeners: {},
  connectFailures: {},
  disk: { writes: 500, p50Ms: 1, p99Ms: 4 },
  missing: [],
};

const UP = { active: true, enabled: true, activeSinceMs: 0, state: 'active' };

let healthy: Seen;
beforeAll(async () => {
  healthy = await healthyCluster(spec);
});

interface Setup {
  readonly facts?: Readonly<Record<string, Partial<MachineFacts>>>;
  readonly inspections?: Readonly<Record<string, Partial<HostInspection>>>;
  /** Machines that are part of the cluster. */
  readonly joined?: readonly string[];
}

/** Five good hosts, but for what the setup says. */
function question({ facts = {}, inspections = {}, joined = [] }: Setup) {
  const machines = Object.fromEntries(
    Object.entries(healthy.machines).map(([name, machine], index) => {
      const own = { machineId: `id-${index}`, bootId: `boot-${index}`, ...HEALTHY_FACTS, ...facts[name] };
      const { cluster: _mark, ...host } = machine.facts as MachineFacts;
      const cluster = joined.includes(name) ? { cluster: spec.name } : {};
      return [
        name,
        {
          ...machine,
          facts: { ...host, ...cluster, ...own },
          inspection: { ...HEALTHY_INSPECTION, ...inspections[name] },
        },
      ];
    }),
  );
  const observed: Seen = { ...healthy, machines };
  return { spec, observed };
}

const problems = (setup: Setup) =>
  machineProblems(question(setup)).map(({ id, state, evidence, fix }) => ({ id, state, evidence, fix }));

describe('the checks of machines', () => {
  it('are content with good hosts, and say of whom', () => {
    const results = runMachineChecks(question({}));
    expect(results.map(({ id }) => id)).toEqual(MACHINE_CHECKS.map(({ id }) => id));
    expect(results.filter(({ state }) => state !== 'ok' && state !== 'skipped')).toEqual([]);
    expect(results[0]?.machines).toEqual(['cp1', 'cp2', 'cp3', 'w1', 'w2']);
  });

  it('warn of a memory limit that a control plane cannot reach', () => {
    const withLimit = (memoryLimit: string) =>
      machineProblems({
        ...question({ facts: { cp2: { memoryBytes: 4 * GIB } } }),
        spec: { ...spec, apiServer: { memoryLimit } },
      });
    expect(withLimit('6Gi')).toMatchObject([
      {
        id: 'machine-memory',
        state: 'warning',
        evidence: expect.stringMatching(/^cp2 has 4 GiB.*apiServer.memoryLimit 6Gi/),
      },
    ]);
    expect([...withLimit('4Gi'), ...withLimit('none')]).toEqual([]);
  });

  it('refuse one core for the only node, where CoreDNS would stay Pending', () => {
    const { observed } = question({ facts: { cp1: { cpus: 1 } } });
    const states = (machines: typeof spec.machines) =>
      machineProblems({ spec: { ...spec, machines }, observed }).map(({ id, state }) => `${id} ${state}`);
    expect(states(spec.machines.slice(0, 1))).toEqual(['machine-cpu failed']);
    expect(states(spec.machines)).toEqual(['machine-cpu warning']);
  });

  it.each<[id: string, state: string, evidence: RegExp, fix: RegExp, setup: Setup]>([
    [
      'machine-identity',
      'failed',
      /^w1 is the same host as cp1/,
      /give w1 another host/,
      { facts: { w1: { machineId: 'id-0', bootId: 'boot-0' } } },
    ],
    [
      'machine-identity',
      'warning',
      /^w1 is a clone of cp1: both have the machine-id id-0/,
      /systemd-machine-id-setup/,
      { facts: { w1: { machineId: 'id-0' } } },
    ],
    [
      'machine-address',
      'failed',
      /^cp1 has no interface with 10\.88\.0\.11; it has 192\.0\.2\.11$/,
      /address: 192\.0\.2\.11/,
      { facts: { cp1: { interface: '', addresses: ['192.0.2.11'] } } },
    ],
    [
      'machine-foreign',
      'failed',
      /^w2 has data of k3s \(\/var\/lib\/rancher\/k3s\)/,
      /--wipe-foreign w2/,
      { facts: { w2: { foreign: [{ name: 'k3s', place: '/var/lib/rancher/k3s' }] } } },
    ],
    ['machine-foreign', 'failed', /^w2 is part of cluster staging/, /w2/, { facts: { w2: { cluster: 'staging' } } }],
    [
      'machine-system',
      'failed',
      /^w1 lacks the kernel module vxlan/,
      /w1/,
      { inspections: { w1: { missing: ['the kernel module vxlan'] } } },
    ],
    [
      'machine-system',
      'failed',
      /^w1 runs Linux 5\.10\.0-30-amd64/,
      /upgrade w1/,
      { facts: { w1: { kernel: '5.10.0-30-amd64' } } },
    ],
    [
      'machine-system',
      'failed',
      /^w1 is mips, for which quorate has no binaries/,
      /amd64 or arm64/,
      { facts: { w1: { arch: 'mips' } } },
    ],
    [
      'machine-cpu',
      'warning',
      /^each of cp1, cp2 has 1 CPU core/,
      /cp1/,
      { facts: { cp1: { cpus: 1 }, cp2: { cpus: 1 }, w1: { cpus: 1 } } },
    ],
    ['machine-memory', 'warning', /^cp1 has 1 GiB of memory/, /more memory/, { facts: { cp1: { memoryBytes: GIB } } }],
    [
      'machine-memory',
      'failed',
      /^cp1 has 512 MiB of memory/,
      /more memory/,
      { facts: { cp1: { memoryBytes: GIB / 2 } } },
    ],
    ['machine-disk', 'failed', /^w1 has 1 GiB free/, /du -xhd2/, { facts: { w1: { disks: [rootDisk(GIB)] } } }],
    [
      'machine-disk-latency',
      'warning',
      /^cp1 takes 40 ms/,
      /SSD/,
      { inspections: { cp1: { disk: { writes: 500, p50Ms: 5, p99Ms: 40 } } } },
    ],
    [
      'machine-clock',
      'warning',
      /^cp1 has a clock that is 90\.0 s behind/,
      /chrony/,
      { facts: { cp1: { clockSkewMs: -90_000 } } },
    ],
    [
      'machine-ports',
      'failed',
      /^w1 already uses port 10250\/tcp for kubelet, process 7/,
      /ss -lnp/,
      { inspections: { w1: { listeners: { '10250/tcp': 'kubelet, process 7' } } } },
    ],
    [
      'machine-ports',
      'warning',
      /^w1 already uses port 9100\/tcp$/,
      /ss -lnp/,
      { inspections: { w1: { listeners: { '9100/tcp': '' } } } },
    ],
    [
      'machine-virtual-ip',
      'failed',
      /^cp2 already has the virtual IP 10\.88\.0\.10/,
      /controlPlaneEndpoint/,
      { facts: { cp2: { addresses: ['10.88.0.12', '10.88.0.10'] } } },
    ],
    [
      'machine-services',
      'warning',
      /^w1 already runs containerd; quorate replaces the configuration/,
      /cp -a \/etc\/containerd \/root/,
      { facts: { w1: { units: { 'containerd.service': UP, 'haproxy.service': UP } } } },
    ],
    [
      'machine-reachability',
      'failed',
      /^w2 is unreachable from cp1, cp2 on port 10250: ufw drops incoming packets$/,
      /on w2: for from in 10\.42\.0\.0\/16 10\.88\.0\.11 .* ufw prepend allow from/,
      {
        inspections: {
          cp1: { connectFailures: { '10.88.0.22:10250': 'silent' } },
          cp2: { connectFailures: { '10.88.0.22:10250': 'silent' } },
          w2: { firewalls: ['ufw'], dropping: [{ hook: 'input', table: 'ip filter' }] },
        },
      },
    ],
    [
      'machine-reachability',
      'failed',
      /^cp1 is unreachable from w1 on port 6443: table inet report drops/,
      /accept packets from .* in table inet report/,
      {
        inspections: {
          w1: { connectFailures: { '10.88.0.11:6443': 'unreachable' } },
          cp1: { dropping: [{ hook: 'input', table: 'inet report' }] },
        },
      },
    ],
    [
      'machine-forwarding',
      'warning',
      /^w1 drops forwarded packets \(table ip filter\)/,
      /iptables -P FORWARD ACCEPT/,
      { inspections: { w1: { dropping: [{ hook: 'forward', table: 'ip filter' }] } } },
    ],
    [
      'machine-name-servers',
      'failed',
      /^cp2 has no nameserver in \/etc\/resolv\.conf/,
      /add a DNS server that pods can reach/,
      { inspections: { cp2: { nameServers: {} } } },
    ],
    [
      'machine-name-servers',
      'failed',
      /^cp2 has 127\.0\.0\.1 in \/etc\/resolv\.conf, which pods cannot reach/,
      /add a DNS server that pods can reach/,
      { inspections: { cp2: { nameServers: { '/etc/resolv.conf': ['127.0.0.1'] } } } },
    ],
    [
      'machine-name-servers',
      'warning',
      /^cp2 has ::1 in/,
      /resolv\.conf/,
      { inspections: { cp2: { nameServers: { '/etc/resolv.conf': ['::1', '192.0.2.53'] } } } },
    ],
  ])('%s (%s) %s', (id, state, evidence, fix, setup) => {
    const found = problems(setup);
    expect(found).toHaveLength(1);
    expect(found[0]).toMatchObject({ id, state });
    expect(found[0]?.evidence).toMatch(evidence);
    expect(found[0]?.fix).toMatch(fix);
  });

  it('ask for proxies and registries outside the cluster, but not for what a proxy reaches', () => {
    const mirrors = { 'docker.io': ['https://mirror.example.com', 'http://hub.example.net:5000'] };
    const proxy = { http: 'http://ops:secret@proxy:3128', https: 'http://proxy:3128', noProxy: ['.example.com'] };
    const outside = { ...spec, registries: { mirrors }, proxy };
    const { targets = [] } = inspectionRequests(outside, { onlyNew: false, diskMs: 0 }).w1 ?? {};
    expect(targets.slice(-2)).toEqual(['proxy:3128', 'mirror.example.com:443']);
    const connectFailures = { 'proxy:3128': 'refused', 'mirror.example.com:443': 'unresolved' } as const;
    const found = machineProblems({ ...question({ inspections: { w1: { connectFailures } } }), spec: outside });
    expect(found.map(({ state, evidence }) => `${state}: ${evidence}`)).toEqual([
      'warning: w1 cannot reach the proxy proxy:3128: nothing listens there',
      'warning: w1 cannot reach the registry mirror.example.com:443: the machine cannot resolve the name',
    ]);
  });

  it('do not judge a disk by the slowest of a few writes', () => {
    const disk = { writes: 160, p50Ms: 1, p99Ms: 40 };
    expect(problems({ inspections: { cp1: { disk } } })).toEqual([]);
    expect(problems({ inspections: { cp1: { disk: { ...disk, p50Ms: 12 } } } })).toMatchObject([{ state: 'warning' }]);
  });

  it('take the name servers behind systemd-resolved, as the kubelet does', () => {
    const units = { 'systemd-resolved.service': UP };
    const nameServers = { '/etc/resolv.conf': ['127.0.0.53'], '/run/systemd/resolve/resolv.conf': ['192.0.2.53'] };
    expect(problems({ facts: { w1: { units } }, inspections: { w1: { nameServers } } })).toEqual([]);
  });

  it('only warn of a machine that has joined, unless nothing can be written for it', () => {
    const nameServers = { '/etc/resolv.conf': ['127.0.0.1'] };
    const states = problems({
      joined: ['cp1'],
      facts: { cp1: { interface: '' } },
      inspections: { cp1: { nameServers } },
    }).map(({ id, state }) => `${id} ${state}`);
    expect(states).toEqual(['machine-address failed', 'machine-name-servers warning']);
  });

  it('are content with a firewall that lets the others in', () => {
    const dropping = [{ hook: 'input' as const, table: 'ip filter' }];
    expect(problems({ inspections: { w1: { firewalls: ['ufw'], dropping } } })).toEqual([]);
  });
});

describe('what a machine is asked', () => {
  const requests = inspectionRequests(spec, { onlyNew: false, diskMs: 200 });

  it('is whom its role has to reach, and whether its ports are free', () => {
    const ends = ['12:6443', '12:2379', '12:2380', '12:10250', '13:6443', '13:2379', '13:2380', '13:10250'];
    expect(requests.cp1?.targets).toEqual([...ends, '21:10250', '22:10250'].map((end) => `10.88.0.${end}`));
    expect(requests.cp1?.ports).toContain('2380/tcp');
    expect(requests.w1).toMatchObject({
      targets: ['10.88.0.11:6443', '10.88.0.12:6443', '10.88.0.13:6443'],
      ports: ['10250/tcp', '10248/tcp', '10249/tcp', '10256/tcp', '8081/tcp', '10290/tcp', '8472/udp'],
      diskMs: 0,
    });
  });

  it('does not count where a running cluster cannot let a new machine in yet, or has its own ports', () => {
    const inspections = {
      cp3: { connectFailures: { '10.88.0.11:2380': 'silent', '10.88.0.12:6443': 'silent' } as const },
      cp1: { listeners: { '6443/tcp': 'kube-apiserver, process 9' } },
    };
    const found = problems({ joined: ['cp1', 'cp2', 'w1', 'w2'], inspections, facts: { cp1: { files: {} } } });
    expect(found.map(({ state, evidence }) => `${state}: ${evidence}`)).toEqual([
      'failed: cp2 is unreachable from cp3 on port 6443',
    ]);
  });
});

describe('the inspection', () => {
  const here = { name: 'here', address: '127.0.0.1', exec: runCommand } as unknown as Machine;
  const request = { onlyNew: false, ports: [], targets: [], diskMs: 0 };

  it.skipIf(!hasProgram('perl'))('comes with the facts, and leaves no file behind', async () => {
    const server = createServer().listen(0, '127.0.0.1');
    await new Promise((resolve) => server.once('listening', resolve));
    const { port } = server.address() as { port: number };
    const { facts, inspection } = await inspectMachine(silentContext(), here, {
      request: {
        ...request,
        ports: [`${port}/tcp`, '1/tcp'],
        targets: [`127.0.0.1:${port}`, '127.0.0.1:1'],
        diskMs: 20,
      },
    });
    server.close();
    expect(facts.cpus).toBeGreaterThan(0);
    expect(inspection?.listeners).toEqual({ [`${port}/tcp`]: expect.stringContaining(`process ${process.pid}`) });
    expect(inspection?.connectFailures).toEqual({ '127.0.0.1:1': 'refused' });
    expect(readdirSync('/var/lib').filter((name) => name.startsWith('.quorate'))).toEqual([]);
  });

  it('is not there unless it is asked for, or when it could not be had', async () => {
    expect(await inspectMachine(silentContext(), here)).not.toHaveProperty('look');
    expect(parseInspection('fact\tcpus\t2\n')).toBeUndefined();
  });

  it('is read record by record', () => {
    const text = [
      'resolver\t/etc/resolv.conf\t127.0.0.1\t::1',
      'firewall\tufw',
      'firewall\tufw',
      'drop\tinput\tip filter',
      'port\t6443/tcp\thaproxy, process 9',
      'dial\t192.0.2.12:6443\tsilent',
      'disk\t104\t0.39\t6.39',
      'missing\tapt-get',
      'looked',
      '',
    ].join('\n');
    expect(parseInspection(text)).toEqual({
      nameServers: { '/etc/resolv.conf': ['127.0.0.1', '::1'] },
      firewalls: ['ufw'],
      dropping: [{ hook: 'input', table: 'ip filter' }],
      listeners: { '6443/tcp': 'haproxy, process 9' },
      connectFailures: { '192.0.2.12:6443': 'silent' },
      disk: { writes: 104, p50Ms: 0.39, p99Ms: 6.39 },
      missing: ['apt-get'],
    });
  });
});
