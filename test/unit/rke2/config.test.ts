import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { rke2Config, rke2Machines } from '../../../src/rke2/config.ts';
import { unrenderedSettings } from '../../../src/rke2/unrendered-settings.ts';
import type { ClusterSpec, MachineSpec } from '../../../src/spec/types.ts';
import { ciliumNetworking, makeMachine, makeSpec } from '../../helpers/spec/spec.ts';
import KEYS from './keys.json' with { type: 'json' };

const databases = makeMachine({
  name: 'db1',
  role: 'worker',
  zone: 'a',
  address: '10.88.0.29',
  labels: { disk: 'ssd', 'node-role.kubernetes.io/database': 'true' },
  taints: [
    { key: 'dedicated', value: 'database', effect: 'NoSchedule' },
    { key: 'slow', effect: 'PreferNoSchedule' },
  ],
});
/** Sets everything that has a place in the files. */
const full = makeSpec({
  loadBalancers: 2,
  overrides: {
    endpoint: {
      host: '10.88.0.10',
      port: 6443,
      authority: '10.88.0.10:6443',
      url: 'https://10.88.0.10:6443',
      vip: '10.88.0.10',
      name: 'api.example.com',
    },
    certSANs: ['localhost', '127.0.0.1', 'api.example.com'],
    networking: ciliumNetworking(),
    apiServer: { extraArgs: { 'event-ttl': '2h', 'tls-cipher-suites': ['A', 'B'] } },
    controllerManager: { extraArgs: { v: '3' } },
    scheduler: { extraArgs: { v: '4' } },
    etcd: { ...makeSpec().etcd, extraArgs: { 'max-request-bytes': '2097152' } },
  },
});
const withDatabases: ClusterSpec = { ...full, machines: [...full.machines, databases] };

const named = (spec: ClusterSpec, name: string): MachineSpec =>
  spec.machines.find((machine) => machine.name === name) ?? expect.fail(`has ${name}`);
const configOf = (spec: ClusterSpec, name: string) => parse(rke2Config(spec, named(spec, name)));

describe("RKE2's config.yaml", () => {
  it.each(['cp1', 'cp2', 'db1'])('has all settings of cluster.yaml for %s', async (name) => {
    const text = rke2Config(withDatabases, named(withDatabases, name), 'cis');
    await expect(text).toMatchFileSnapshot(`../../golden/rke2/${name}.yaml`);
  });

  it('has only keys that RKE2 knows for this kind of machine', () => {
    for (const spec of [makeSpec(), withDatabases]) {
      for (const machine of rke2Machines(spec, [])) {
        const known = machine.role === 'control-plane' ? KEYS.server : KEYS.agent;
        const keys = Object.keys(parse(rke2Config(spec, machine, 'cis')));
        expect(keys.length).toBeGreaterThan(4);
        expect(keys.filter((key) => !known.includes(key))).toEqual([]);
      }
    }
  });

  it('always joins: no file can start a second cluster', () => {
    for (const spec of [makeSpec(), makeSpec({ controlPlanes: 1, workers: 0 })]) {
      const urls = rke2Machines(spec, []).map(({ name }) => configOf(spec, name).server);
      expect(new Set(urls)).toEqual(new Set(['https://10.88.0.10:9345']));
    }
  });

  it('gives all servers the same networks, which RKE2 demands', () => {
    const [first, ...others] = ['cp1', 'cp2', 'cp3'].map((name) => {
      const { 'node-name': _name, 'node-ip': _ip, ...rest } = configOf(full, name);
      return rest;
    });
    expect(others).toEqual([first, first]);
  });

  it('reserves control planes unless they take workloads', () => {
    expect(configOf(full, 'cp1')['node-taint']).toEqual(['CriticalAddonsOnly=true:NoExecute']);
    const open = { ...named(full, 'cp1'), takesWorkloads: true as const };
    expect(parse(rke2Config(full, open))).not.toHaveProperty('node-taint');
  });

  it('keeps a taint of the owner that has the key of the role', () => {
    const taint = { key: 'node-role.kubernetes.io/control-plane', effect: 'NoExecute' } as const;
    const marked = { ...named(full, 'cp1'), taints: [taint] };
    expect(parse(rke2Config(full, marked))['node-taint']).toEqual([
      'CriticalAddonsOnly=true:NoExecute',
      'node-role.kubernetes.io/control-plane:NoExecute',
    ]);
  });
});

describe('machines for RKE2', () => {
  it('are the nodes, all or those named', () => {
    expect(rke2Machines(full, []).map(({ name }) => name)).toEqual(['cp1', 'cp2', 'cp3', 'w1', 'w2']);
    expect(rke2Machines(full, ['w1', 'cp2']).map(({ name }) => name)).toEqual(['cp2', 'w1']);
  });

  it.each([
    ['a name that does not exist', full, ['cp9'], 'MACHINE_NOT_FOUND', 'no machine cp9'],
    ['a load balancer', full, ['lb1'], 'USAGE', 'lb1 is a load balancer'],
    ['external etcd', makeSpec({ etcdMachines: 3 }), [], 'SPEC_UNSUPPORTED', 'etcd on the control planes'],
  ])('cannot be %s', (_what, spec, names, code, message) => {
    expect(() => rke2Machines(spec, names)).toThrow(
      expect.objectContaining({ code, message: expect.stringContaining(message) }),
    );
  });
});

describe('settings that RKE2 has elsewhere', () => {
  it('are named, and none for a plain cluster', () => {
    expect(unrenderedSettings(makeSpec())).toEqual([]);
    expect(unrenderedSettings(full).map(({ setting }) => setting)).toEqual(['networking.cilium', 'loadBalancer']);
    const [cp1, ...others] = makeSpec().machines;
    const rich = makeSpec({
      overrides: {
        failover: 'fast',
        loadBalancer: { type: 'external', detectionSeconds: 70 },
        apiServer: { auditPolicy: { rules: [] } },
        proxy: { http: 'http://proxy.example.com:3128' },
        machines: [{ ...(cp1 ?? expect.fail('has cp1')), kubelet: { maxPods: 200 } }, ...others],
      },
    });
    expect(unrenderedSettings(rich).map(({ setting }) => setting)).toEqual([
      'apiServer',
      'kubelet',
      'failover',
      'loadBalancer.detectionSeconds',
      'proxy',
    ]);
  });
});
