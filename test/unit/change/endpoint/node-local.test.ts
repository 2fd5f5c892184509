import { describe, expect, it } from 'vitest';
import { refuseEndpointChange } from '../../../../src/change/endpoint/guard.ts';
import { MOVE_BEFORE_ROLL, MOVE_TO_ENDPOINT } from '../../../../src/change/endpoint/phases.ts';
import { resultOf } from '../../../../src/cluster/findings/condition.ts';
import { isSituation } from '../../../../src/cluster/findings/views.ts';
import { nodeBalancersWork } from '../../../../src/cluster/health/endpoint/node-balancers.ts';
import { compareRecords } from '../../../../src/cluster/kube/probe-endpoint.ts';
import { EMPTY_OBSERVATION } from '../../../../src/cluster/observed.ts';
import { addonObjects } from '../../../../src/node/addons/index.ts';
import type { EndpointFacts } from '../../../../src/node/facts/endpoint-facts.ts';
import {
  checkIntervalMs,
  NODE_BALANCER_UNIT,
  nodeBalancerConfig,
  otherServers,
} from '../../../../src/node/load-balancers/node-balancer.ts';
import { clusterFileText } from '../../../../src/spec/export.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import { shutdownDelaySeconds } from '../../../../src/spec/network/balancer-timing.ts';
import { type ClusterSpec, loadBalancers } from '../../../../src/spec/types.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { machineOf, makeFacts } from '../../node/helpers.ts';
import { apiUser, clusterFile, HOSTS, observedAs, type Scene } from './scene.ts';

const [VIP, LOCAL] = ['10.0.0.10:6443', '127.0.0.1:7445'];
const [ENDPOINT, NAMED] = [`controlPlaneEndpoint: ${VIP}`, 'controlPlaneEndpoint: api.example.test'];
const ALL = Object.keys(HOSTS);
const specWith = (...lines: string[]) => parseSpec(clusterFile({ lines, isAdopted: false })).spec;
const [off, on] = [
  specWith(ENDPOINT, 'loadBalancer: { nodeLocal: false }'),
  specWith(ENDPOINT, 'applicationFailover: default'),
];
const none = specWith(NAMED, 'loadBalancer: { type: none }');
const configOf = (spec: ClusterSpec, name: string) =>
  nodeBalancerConfig({ spec, whole: spec, machine: machineOf(spec, name), facts: makeFacts() });

describe('a running cluster', () => {
  const SWITCHED: Scene = {
    kubelets: Object.fromEntries(ALL.map((name) => [name, LOCAL])),
    users: [apiUser('kube-proxy', LOCAL)],
  };

  async function moves(spec: ClusterSpec, scene: Scene, phases = MOVE_TO_ENDPOINT) {
    const seen = await observedAs({ joined: ALL, recorded: VIP, clients: VIP, ...scene });
    const addons = { 'ConfigMap/kube-system/kube-proxy': '', 'ConfigMap/kube-system/cluster-info': '' };
    const observed = { ...seen, kube: seen.kube && { ...seen.kube, addons } };
    refuseEndpointChange(spec, observed);
    return phases
      .flatMap((phase) => phase.plan(spec, observed))
      .map(({ id, title }) => `${id} ${/[\d.]+:\d+/.exec(title)}`);
  }

  it("moves kube-proxy and all kubelets, but neither cluster-info nor the user's pod network", async () => {
    const users = ['cluster-info', 'kube-proxy', 'cilium'].map((name) => apiUser(name, VIP));
    const ids = ['node-local-proof', 'ConfigMap/kube-system/kube-proxy', ...ALL.map((name) => `${name}/kubelet`)];
    expect(await moves(on, { users })).toEqual(ids.map((id) => `${id} ${LOCAL}`));
    expect(await moves(on, SWITCHED)).toEqual([]);
  });

  it('moves the kubelets before an API server restarts, if the grace period gets short', async () => {
    const fast = specWith(ENDPOINT, 'applicationFailover: fast');
    const ids = ['node-local-proof', ...ALL.map((name) => `${name}/kubelet`)];
    expect(await moves(fast, {}, MOVE_BEFORE_ROLL)).toEqual(ids.map((id) => `${id} ${LOCAL}`));
    expect((await moves(fast, {})).join()).not.toContain('kubelet');
  });

  it('moves back, control planes to their own API server', async () => {
    expect(await moves(off, SWITCHED)).toEqual([
      `proof ${VIP}`,
      `ConfigMap/kube-system/kube-proxy ${VIP}`,
      ...[1, 2, 3].map((n) => `cp${n}/kubelet 10.0.0.1${n}:6443`),
      `w1/kubelet ${VIP}`,
    ]);
  });

  it('needs every node for the switch, but not afterwards', async () => {
    await expect(moves(on, { unreachable: ['w1'] })).rejects.toThrow('a node is unreachable: w1');
    expect(await moves(on, { ...SWITCHED, unreachable: ['w1'] })).toEqual([]);
  });

  it("keeps an adopted cluster's own proxy at the same address", async () => {
    const { spec } = parseSpec(clusterFile({ lines: [ENDPOINT, 'loadBalancer: { type: external }'] }));
    expect(await moves(spec, SWITCHED)).toEqual([]);
  });

  it('forwards to the endpoint only on nodes that were joined by hand', () => {
    const forwarders = (spec: ClusterSpec, manualNodes: string[]) =>
      addonObjects(spec, { caCertificate: '', manualNodes }).filter(
        ({ metadata }) => metadata.name === 'api-forwarder',
      );
    expect(JSON.stringify(forwarders(on, ['extra']))).toMatch(new RegExp(`"extra".*${LOCAL}.*${VIP}`));
    expect([...forwarders(on, []), ...forwarders(off, ['extra'])]).toEqual([]);
  });
});

describe('the configuration', () => {
  it.each([5, 200, 201, 500, 501, 5000])('sends at most 100 checks a second from %i nodes', (nodes) => {
    const machines = [...on.machines, ...Array.from({ length: nodes - ALL.length }, () => machineOf(on, 'w1'))];
    expect((nodes * 1000) / checkIntervalMs({ ...on, machines })).toBeLessThanOrEqual(100);
  });

  it('starts workers at different API servers', () => {
    const spec = makeSpec({ workers: 12 });
    const first = spec.machines.slice(3).map(({ name }) => / server (cp\d)/.exec(configOf(spec, name))?.[1]);
    expect(new Set(first).size).toBe(3);
  });

  it('has no way to another API server that an upgrade leaves open', () => {
    const servers = [
      ...configOf(on, 'cp2')
        .replace(/^backend .*/ms, '')
        .matchAll(/^ +server (\S+) (\S+)/gm),
    ];
    const left = servers.filter(([, name = '']) => !otherServers(on, 'cp2').includes(name));
    expect(left.map(([, , address]) => address)).toEqual(['10.0.0.12:6443', '10.0.0.12:6443']);
  });
});

describe('cluster.yaml', () => {
  const fast = specWith(ENDPOINT, 'applicationFailover: fast');
  const refused = specWith(ENDPOINT, 'applicationFailover: fast', 'loadBalancer: { nodeLocal: false }');

  it('has it unless it is switched off, also after an export', () => {
    const specs = [off, on, none, fast, refused];
    expect(specs.map(({ loadBalancer }) => loadBalancer.nodeLocal)).toEqual([undefined, true, true, true, undefined]);
    for (const spec of specs) {
      expect(parseSpec(clusterFileText(spec)).spec).toEqual(spec);
      expect(spec.certSANs).toEqual(spec.loadBalancer.nodeLocal ? ['127.0.0.1'] : []);
    }
  });

  it('neither runs nor waits for a load balancer with type none', () => {
    expect([loadBalancers(none), shutdownDelaySeconds(none)]).toEqual([[], shutdownDelaySeconds(off)]);
  });

  it.each([
    [ENDPOINT, '', 'must be a DNS name'],
    [`${NAMED}:443`, '', 'nothing listens on port 443'],
    [NAMED, 'nodeLocal: false', 'needs loadBalancer.nodeLocal'],
    [NAMED, 'virtualIP: 10.0.0.10', 'no effect with type none'],
    [NAMED, 'preferLocal: true', 'no effect with type none'],
  ])('refuses type none with %s %s', (endpoint, more, reason) => {
    expect(() => specWith(endpoint, `loadBalancer: { type: none, ${more} }`)).toThrow(reason);
  });

  it.each(['type: none', 'type: external, nodeLocal: true'])('refuses %s in an adopted cluster', (fields) => {
    expect(() => parseSpec(clusterFile({ lines: [NAMED, `loadBalancer: { ${fields} }`] }))).toThrow('adopted');
  });
});

describe('the diagnosis', () => {
  const UP = { cp1: 'UP', cp2: 'UP 1/2', cp3: 'DOWN' };

  it.each<[Partial<EndpointFacts>, string | undefined]>([
    [{}, undefined],
    [{ nodeBackends: undefined }, 'systemctl restart'],
    [{ nodeServers: { ...HOSTS, cp3: '10.0.0.99' } }, 'quorate up'],
    [{ nodeBackends: { ...UP, cp1: 'DRAIN' } }, 'quorate up'],
    [{ nodeBackends: { ...UP, cp1: 'DOWN' } }, 'journalctl'],
  ])('of %j, while cp3 is down, is: %s', (fields, command) => {
    const facts = makeFacts({
      units: { [NODE_BALANCER_UNIT]: { active: true, enabled: true, activeSinceMs: 0, state: 'active' } },
      endpoint: { servers: {}, served: [], pending: {}, nodeServers: HOSTS, nodeBackends: UP, ...fields },
    });
    const observed = {
      ...EMPTY_OBSERVATION,
      machines: Object.fromEntries(ALL.map((name) => [name, { name, state: 'running', facts } as const])),
      apiServers: Object.keys(UP).map((machine) => ({ machine, ready: machine !== 'cp3' })),
    };
    expect(
      nodeBalancersWork
        .find(on, observed)
        .filter(isSituation)
        .map((one) => one.command),
    ).toEqual(command ? [expect.stringContaining(command)] : []);
    expect(resultOf(nodeBalancersWork, on, observed).state).toBe(command ? 'failed' : 'ok');
  });

  it.each([
    [false, { missing: [HOSTS.cp3], stale: ['192.0.2.9'] }],
    [true, { missing: [], stale: [] }],
  ])('accepts an unknown A record only if it accepts connections: %s', async (isOpen, expected) => {
    expect(await compareRecords(none, [HOSTS.cp1, HOSTS.cp2, '192.0.2.9'], async () => isOpen)).toEqual(expected);
  });
});
