// What runs out first, and what takes the space.

import { describe, expect, it } from 'vitest';
import type { KubeClient } from '../../../src/cluster/kube/client.ts';
import { parseMachineReport } from '../../../src/diagnosis/gather/machine-report.ts';
import { numerousKinds, readStoredKinds, samplesOf } from '../../../src/diagnosis/gather/stored-kinds.ts';
import { judgeCluster } from '../../../src/diagnosis/judge.ts';
import { headroomOf } from '../../../src/diagnosis/reports/headroom.ts';
import { storedLines } from '../../../src/diagnosis/reports/stored-kinds.ts';
import type { Reports } from '../../../src/diagnosis/reports/types.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { healthyCluster, longAfterBoot, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { withFacts, withNode } from '../change/up/scenario.ts';

const GIB = 1024 ** 3;
const spec = makeSpec();
const healthy = longAfterBoot(await healthyCluster(spec));
const PLANES = ['cp1', 'cp2', 'cp3'];
const gauge = (resource: string, component: string, used: number, limit: number) =>
  ['gauge', resource, component, used, limit].join('\t');

function reportsOf(recordsOf: (machine: string) => readonly string[], more: Partial<Reports> = {}): Reports {
  const records = (name: string) => ['boot\t1', gauge('files', 'etcd', 1, 1e6), ...recordsOf(name), 'complete'];
  const machines = PLANES.map((name) => parseMachineReport(name, records(name).join('\n'), []));
  const nothing = { complaints: [], failingApplications: [], elections: [], throttled: [], unread: [] };
  return { ...nothing, machines, serviceAddresses: { used: 3, limit: 65_534 }, ...more };
}

function look(reports: Reports, observed: Seen = healthy, of: ClusterSpec = spec) {
  const { nearest, unread } = headroomOf(of, observed, reports);
  const { notes, situations } = judgeCluster(of, { observed, reports });
  return { line: nearest?.text, unread, notes: notes.map(({ text }) => text), situations };
}

describe('API servers', () => {
  const using = (gib: number, more?: Partial<Reports>) =>
    look(reportsOf(() => [gauge('memory', 'kube-apiserver', gib * GIB, 4 * GIB)], more));

  it('share the clients of one that fails', () => {
    expect(using(1)).toMatchObject({
      line: 'kube-apiserver memory on cp1: 1 GiB of 4 GiB (25 %; up to 38 % if a control plane fails)',
      notes: [],
    });
  });

  it('get a warning at 60 %, which names what takes the space', () => {
    const stored = [{ resource: 'secrets', objects: 900, bytes: GIB, namespaces: [{ name: 'shop', objects: 800 }] }];
    expect(using(2.4, { stored })).toMatchObject({
      situations: [],
      notes: [
        expect.stringMatching(
          /can come close to its memory limit on cp1, cp2, cp3.*secrets: about 1 GiB in 900 objects; most are in shop \(800\).*apiServer.memoryLimit/,
        ),
      ],
    });
  });

  it('without a limit have what their machine has left', () => {
    const records = () => [
      gauge('memory', 'kube-apiserver', 4 * GIB, 0),
      gauge('memory', 'machine', 5.5 * GIB, 8 * GIB),
    ];
    expect(look(reportsOf(records))).toMatchObject({
      line: 'memory on cp1: 5.5 GiB of 8 GiB (69 %; up to 94 % if a control plane fails)',
      notes: [expect.stringMatching(/^the machine can come close/)],
    });
  });
});

it("data gets a note before any list has taken the control planes' memory", () => {
  const withData = (dbInUseBytes: number): Seen => {
    const etcd = healthy.etcd ?? expect.fail('responds');
    const members = etcd.members.map((one) => ({ ...one, status: one.status && { ...one.status, dbInUseBytes } }));
    return { ...healthy, etcd: { ...etcd, members } };
  };
  const reports = reportsOf(() => [gauge('memory', 'machine', GIB, 12 * GIB)]);
  expect(look(reports, withData(GIB / 2))).toMatchObject({
    line: 'kube-apiserver data on cp1: 512 MiB of 1 GiB (50 %)',
    notes: [],
  });
  expect(look(reports, withData(2 * GIB))).toMatchObject({
    situations: [],
    notes: [expect.stringMatching(/safe amount of data on cp1, cp2, cp3: 2 GiB of 1 GiB.*more memory/)],
  });
});

it("a standby with a lower limit gets the holder's connections", () => {
  const records = (name: string) => [
    name === 'cp1' ? gauge('connections', 'haproxy', 900, 20_000) : gauge('connections', 'haproxy', 0, 1_000),
  ];
  expect(look(reportsOf(records)).line).toBe(
    'haproxy connections on cp2: 0 of 1000 (0 %; up to 90 % if a control plane fails)',
  );
});

it('a full range of Service addresses is a note', () => {
  expect(look(reportsOf(() => [], { serviceAddresses: { used: 254, limit: 254 } }))).toMatchObject({
    line: 'Service addresses: 254 of 254 (100 %)',
    situations: [],
    notes: [expect.stringContaining('ServiceCIDR')],
  });
});

it("MetalLB's pool has a gauge", () => {
  const addonChecks = { 'service-addresses': { summary: '', problems: [], pool: { used: 45, limit: 50 } } };
  expect(
    look(
      reportsOf(() => []),
      { ...healthy, inspection: { addonChecks } },
    ),
  ).toMatchObject({
    line: 'addresses for Services of type LoadBalancer: 45 of 50 (90 %)',
    notes: [expect.stringContaining('add a free range to services.addresses')],
  });
});

it('each node takes a pod subnet', () => {
  const small = { ...spec, networking: { ...spec.networking, podSubnet: '10.244.0.0/21' } };
  const seen = spec.machines.reduce(
    (all, { name }, at) => withNode(all, name, { podSubnet: `10.244.${at}.0/24` }),
    healthy,
  );
  expect(
    look(
      reportsOf(() => []),
      seen,
      small,
    ).line,
  ).toBe('pod subnets for nodes: 5 of 8 (63 %)');
});

it("etcd's disk is full where the kubelet evicts pods, and a local machine's is its host's", () => {
  const disk = { path: '/var/lib/etcd', mountPoint: '/', sizeBytes: 100 * GIB, freeBytes: 25 * GIB };
  const seen = withFacts(healthy, 'cp2', () => ({ disks: [disk] }));
  const withDriver = (driver: 'ssh' | 'local') => ({
    ...spec,
    machines: spec.machines.map((one) => ({ ...one, driver })),
  });
  expect(
    look(
      reportsOf(() => []),
      seen,
      withDriver('ssh'),
    ).line,
  ).toMatch(/^etcd disk on cp2: 75 GiB of 85 GiB \(88 %\)$/);
  expect(
    look(
      reportsOf(() => []),
      seen,
      withDriver('local'),
    ).notes,
  ).toEqual([]);
});

it('says what it could not measure', () => {
  const { machines } = reportsOf(() => []);
  const partly = reportsOf(() => [], { machines: machines.slice(1), serviceAddresses: undefined });
  expect(look(partly).unread).toEqual(['cp1', 'Service addresses']);
});

it('reads the most numerous kinds from the metrics of any version', () => {
  const metrics = [
    'apiserver_storage_objects{resource="deployments.apps"} 700',
    'apiserver_storage_objects{resource="nodes"} 5',
    'apiserver_storage_objects{resource="pods"} -1',
    'apiserver_resource_objects{group="apps",resource="deployments"} 700',
    'apiserver_resource_objects{group="",resource="events"} 1.2e+06',
    'apiserver_resource_objects{group="",resource="configmaps"} 900',
  ];
  expect(numerousKinds(metrics.join('\n'))).toEqual([
    ['events', 1_200_000],
    ['deployments.apps', 700],
  ]);
});

it('names a numerous kind that the API cannot list, as while its conversion webhook is down', async () => {
  const kube = {
    send: async () => ({ text: 'apiserver_resource_objects{group="scan.test",resource="reports"} 900' }),
    request: async () => ({
      items: [],
      groups: [{ name: 'scan.test', preferredVersion: { groupVersion: 'scan.test/v1' } }],
    }),
    list: async () => ({ items: [] }),
    attempt: async () => ({ status: 500, text: 'conversion webhook failed' }),
  } as unknown as KubeClient;
  expect(storedLines(await readStoredKinds(kube))).toEqual(['reports.scan.test: an unknown size in 900 objects']);
});

it('samples namespaces in proportion to their objects, at positions all over each', () => {
  const samples = samplesOf([
    { name: 'ci', objects: 900 },
    { name: 'shop', objects: 299 },
    { name: 'mail', objects: 1 },
  ]);
  expect(samples.map(({ namespace }) => namespace)).toEqual([...Array(9).fill('ci'), ...Array(3).fill('shop')]);
  expect(new Set(samples.slice(0, 9).map(({ share }) => Math.floor(share * 5)))).toEqual(new Set([0, 1, 2, 3, 4]));
  expect(samplesOf([{ name: '', objects: 0 }])).toEqual([]);
});

it('a limit below the default is raised to it', () => {
  const small = { ...spec, apiServer: { memoryLimit: '1Gi' } };
  const { notes } = look(
    reportsOf(() => [gauge('memory', 'kube-apiserver', 0.9 * GIB, GIB)]),
    healthy,
    small,
  );
  expect(notes).toEqual([expect.stringMatching(/set apiServer.memoryLimit: \d+[MG]i in cluster.yaml/)]);
});
