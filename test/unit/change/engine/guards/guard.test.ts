// What a file may ask of a running cluster, and what it is told where it may not.

import { beforeAll, describe, expect, it } from 'vitest';
import { refuseImpossibleChanges } from '../../../../../src/change/engine/guards/guard.ts';
import { makePlan } from '../../../../../src/change/engine/plan.ts';
import { PHASES } from '../../../../../src/change/up/phases.ts';
import { wipeForeign } from '../../../../../src/change/up/wipe-foreign.ts';
import type { ClusterSpec, MachineSpec } from '../../../../../src/spec/types.ts';
import { absentCluster, healthyCluster, type Seen } from '../../../../helpers/observed.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';

const spec = makeSpec();
let healthy: Seen;
beforeAll(async () => {
  healthy = await healthyCluster(spec);
});

const { networking } = spec;
const machines = (change: (machine: MachineSpec) => Partial<MachineSpec>) => ({
  machines: spec.machines.map((machine) => ({ ...machine, ...change(machine) })),
});
const onlyOf = (name: string, fields: Partial<MachineSpec>) => machines((m) => (m.name === name ? fields : {}));

function refusal(change: Partial<ClusterSpec>, observed = healthy): { code?: string; message?: string } {
  try {
    refuseImpossibleChanges({ ...spec, ...change }, observed);
    return {};
  } catch (error) {
    return error as { code: string; message: string };
  }
}

describe('what a running cluster cannot change', () => {
  it.each<[what: string, change: Partial<ClusterSpec>, line: string]>([
    [
      'its name',
      { name: 'other' },
      'metadata.name: demo to other: certificates, kubeconfigs and the etcd token contain it',
    ],
    [
      'the pod subnet',
      { networking: { ...networking, podSubnet: '10.99.0.0/16' } },
      'spec.networking.podSubnet: 10.42.0.0/16 to 10.99.0.0/16: nodes and pods have addresses in this subnet',
    ],
    [
      'the service subnet',
      { networking: { ...networking, serviceSubnet: '10.98.0.0/16' } },
      'spec.networking.serviceSubnet: 10.43.0.0/16 to 10.98.0.0/16: Services and the API server certificate have addresses in this subnet',
    ],
    [
      'the DNS domain',
      { networking: { ...networking, dnsDomain: 'corp.internal' } },
      'spec.networking.dnsDomain: cluster.local to corp.internal: tokens and pods contain it',
    ],
    [
      'where etcd is',
      { etcd: { ...spec.etcd, topology: 'external' } },
      'spec.etcd.topology: stacked to external: all members would have to move; build a new cluster and restore a backup into it',
    ],
    [
      'what a machine is',
      onlyOf('w1', { role: 'loadbalancer' }),
      'role of w1: worker to loadbalancer: remove the machine (apply the file without it), then add it again',
    ],
    [
      'the address of a machine',
      onlyOf('w2', { address: '10.88.0.99' }),
      'address of w2: 10.88.0.22 to 10.88.0.99: certificates, firewalls and etcd members contain it',
    ],
    [
      "whether programs have Go's validated module",
      { fips: true },
      'spec.fips: false to true: the binaries and Secrets were created for the other mode; build a new cluster',
    ],
    [
      'how a machine is reached',
      onlyOf('cp1', { driver: 'ssh' }),
      'driver of cp1: fake to ssh: remove the machine (apply the file without it), then add it again',
    ],
  ])('%s', (_what, change, line) => {
    const { code, message } = refusal(change);
    expect(code).toBe('IMMUTABLE_CHANGE');
    expect(message?.split('\n')[0]).toBe('these fields cannot change in a running cluster');
    expect(message?.split('\n')).toContain(`  ${line}`);
  });

  it('all of its members at once', () => {
    const moved = spec.machines.map((machine, index) => ({
      ...machine,
      name: `new${index}`,
      address: `10.88.0.${100 + index}`,
    }));
    expect(refusal({ machines: moved }).message).toContain(
      'all members of etcd: 10.88.0.11 10.88.0.12 10.88.0.13 to 10.88.0.100 10.88.0.101 10.88.0.102: no current member would remain',
    );
  });

  it('is said of everything at once, and by the plan', () => {
    const change = { name: 'other', networking: { ...networking, podSubnet: '10.99.0.0/16' } };
    expect(refusal(change).message?.split('\n')).toHaveLength(3);
    expect(() => makePlan({ ...spec, ...change }, healthy, PHASES)).toThrowError(
      expect.objectContaining({ code: 'IMMUTABLE_CHANGE' }),
    );
  });
});

describe('what a running cluster can change', () => {
  it('the address of a node that has left it, but not of one that is still a member of etcd', () => {
    const moved = onlyOf('cp2', { address: '10.88.0.99' });
    const { kube, etcd } = healthy;
    const withoutNode = kube && {
      ...healthy,
      kube: { ...kube, nodes: kube.nodes.filter(({ name }) => name !== 'cp2') },
    };
    const members = (etcd?.members ?? []).filter(({ name }) => name !== 'cp2');
    expect(refusal(moved, withoutNode).code).toBe('IMMUTABLE_CHANGE');
    expect(refusal(moved, withoutNode && { ...withoutNode, etcd: { alarms: [], members } })).toEqual({});
  });

  it.each<[what: string, change: Partial<ClusterSpec>]>([
    ['nothing', {}],
    ['a DNS name beside the same virtual IP', { endpoint: { ...spec.endpoint, name: 'k8s.example.com' } }],
    ['more control planes', { machines: makeSpec({ controlPlanes: 5 }).machines }],
    ['fewer control planes', { machines: makeSpec({ controlPlanes: 1 }).machines }],
    ['no workers', { machines: makeSpec({ workers: 0 }).machines }],
    ['labels', onlyOf('w1', { labels: { disk: 'ssd' } })],
    ['names in certificates', { certSANs: ['localhost', 'k8s.example.com'] }],
    ['how it is balanced', { loadBalancer: { type: 'nginx' } }],
    ['an older patch release', { kubernetesVersion: 'v1.36.1' }],
  ])('%s', (_what, change) => {
    expect(refusal(change)).toEqual({});
  });

  it('is anything while there is no cluster', () => {
    expect(refusal({ name: 'other', kubernetesVersion: 'v1.34.4' }, absentCluster(spec))).toEqual({});
  });
});

describe('the pod network', () => {
  const own = { networking: { ...networking, cni: 'none' as const } };

  it('stays, because every pod has addresses of it', () => {
    expect(refusal(own).message).toContain('spec.networking.cni: flannel to none: every pod has an address');
  });

  it('can still be chosen while no node has one', async () => {
    const seen = await healthyCluster({ ...spec, ...own });
    expect(refusal({}, seen).message).toContain('spec.networking.cni: none to flannel');
    const kube = seen.kube ?? expect.fail('answers');
    const reason = 'container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady';
    const bare = { ...kube, nodes: kube.nodes.map((node) => ({ ...node, ready: false, reason })) };
    expect(refusal({}, { ...seen, kube: bare })).toEqual({});
  });
});

describe('versions', () => {
  const withKubelet = (version: string): Seen => {
    const kube = healthy.kube ?? expect.fail('answers');
    const nodes = kube.nodes.map((node) => (node.name === 'w1' ? { ...node, version } : node));
    return { ...healthy, kube: { ...kube, nodes } };
  };

  it('are refused with a reason if they are too far back', () => {
    expect(refusal({ kubernetesVersion: 'v1.34.4' })).toMatchObject({
      code: 'VERSION_SKEW',
      message: 'v1.36.3 back to v1.34.4 is more than one minor version',
    });
  });

  it('are refused if a kubelet is too old for the API server; a newer kubelet is rolled back', () => {
    expect(refusal({}, withKubelet('v1.32.9'))).toMatchObject({
      code: 'VERSION_SKEW',
      message: expect.stringContaining('w1: kubelet v1.32.9 with API server v1.36.3: 4 minor versions older'),
    });
    expect(refusal({}, withKubelet('v1.33.0'))).toEqual({});
    expect(refusal({}, withKubelet('v1.37.0'))).toEqual({});
  });
});

describe('a machine that refuses us', () => {
  it('is a matter for its owner before anything is changed; one that does not answer is not', () => {
    const closed = (code: 'SUDO_REFUSED' | 'MACHINE_UNREACHABLE'): Seen => ({
      ...healthy,
      machines: {
        ...healthy.machines,
        w1: { name: 'w1', state: 'unreachable', error: { code, message: 'no', hint: 'mend it', family: 'connect' } },
      },
    });
    expect(refusal({}, closed('SUDO_REFUSED'))).toMatchObject({ code: 'SUDO_REFUSED', hint: 'mend it' });
    expect(refusal({}, closed('MACHINE_UNREACHABLE'))).toEqual({});
  });
});

describe('a machine of another cluster', () => {
  it('is neither written to nor wiped', () => {
    const { facts } = healthy.machines.w1 ?? expect.fail('is there');
    const machines = {
      ...healthy.machines,
      w1: { name: 'w1', state: 'running', facts: { ...facts, cluster: 'prod' } },
    };
    const observed = { ...healthy, machines } as Seen;
    expect(refusal({}, observed)).toMatchObject({
      code: 'FOREIGN_MACHINE',
      message: 'these machines do not belong to cluster demo: w1 is part of prod',
    });
  });

  it('is known without a mark by what it keeps, and may be wiped once its owner names it', () => {
    const { facts } = healthy.machines.w1 ?? expect.fail('is there');
    const { cluster: _mark, ...unmarked } = facts ?? expect.fail('has facts');
    const foreign = [{ name: 'k3s', place: '/var/lib/rancher/k3s' }];
    const observed: Seen = {
      ...healthy,
      machines: { ...healthy.machines, w1: { name: 'w1', state: 'running', facts: { ...unmarked, foreign } } },
    };
    expect(refusal({}, observed)).toMatchObject({
      code: 'FOREIGN_MACHINE',
      message: 'these machines do not belong to cluster demo: w1 has data of k3s (/var/lib/rancher/k3s)',
      hint: expect.stringContaining('quorate up --wipe-foreign w1'),
    });
    expect(refusal({}, { ...observed, wipeForeign: ['w2'] })).toMatchObject({ code: 'FOREIGN_MACHINE' });
    expect(refusal({}, { ...observed, wipeForeign: ['w1'] })).toEqual({});
    expect(wipeForeign.plan(spec, { ...observed, wipeForeign: ['w1'] })).toMatchObject([
      { id: 'w1/wipe-foreign', title: 'delete all data of k3s (/var/lib/rancher/k3s)' },
    ]);
    expect(wipeForeign.plan(spec, { ...healthy, wipeForeign: ['w1'] })).toEqual([]);
  });
});
