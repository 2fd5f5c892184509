import { describe, expect, it } from 'vitest';
import { assess, assessLoss, predictService } from '../../../../../src/assess/model/index.ts';
import type { SpreadConstraint } from '../../../../../src/assess/recording.ts';
import {
  type AppOptions,
  Builder,
  DEFAULT_TOLERATIONS,
  HOSTNAME,
  impactOn,
  inDomain,
  lines,
  scenarioFor,
  threeZones,
  ZONE,
} from '../../../../helpers/assess/recordings.ts';

const lose = ({ recording }: Builder, ...nodes: string[]) =>
  scenarioFor(assessLoss(recording, { nodes }), 'combination');
const web = ({ recording }: Builder, ...nodes: string[]) => predictService(recording, { nodes }, 'shop/web');
const term = (app: string, topologyKey: string) => [{ labelSelector: { matchLabels: { app } }, topologyKey }];
const spread = (topologyKey: string, rest: Partial<SpreadConstraint> = {}): AppOptions => ({
  spread: [
    {
      maxSkew: 1,
      topologyKey,
      whenUnsatisfiable: 'DoNotSchedule',
      labelSelector: { matchLabels: { app: 'web' } },
      ...rest,
    },
  ],
});
const cpu = (amount: number): AppOptions => ({ requests: { cpu: amount } });
const filler = (amount: number, rest: AppOptions = {}): AppOptions => ({ ...cpu(amount), service: false, ...rest });

describe('the time that a Service is down', () => {
  it('is the grace period, the toleration and the start', () => {
    expect(web(threeZones().app('web', ['w1']), 'w1')).toEqual({
      outcome: 'returns',
      seconds: { min: 40 + 300 + 1, max: 60 + 300 + 15 },
      cause: 'single-replica',
      why: 'its only pod is there',
    });
  });

  it('follows the flags of the controller manager, the toleration and the probes', () => {
    const flags = { 'kube-controller-manager': { 'node-monitor-grace-period': '20s', 'node-monitor-period': '2s' } };
    const tolerations = DEFAULT_TOLERATIONS.map((one) => ({ ...one, tolerationSeconds: 30 }));
    const cluster = new Builder().controlPlane('cp1', undefined, flags).node('w1').node('w2');
    cluster.app('web', ['w1'], { tolerations, probeDelaySeconds: 20 });
    expect(web(cluster, 'w1').seconds).toEqual({ min: 10 + 30 + 21, max: 24 + 30 + 35 });
  });

  it('has the shorter grace period before Kubernetes 1.32', () => {
    const cluster = threeZones().app('web', ['w1']);
    cluster.recording.serverVersion = 'v1.31.9';
    expect(web(cluster, 'w1').seconds).toEqual({ min: 331, max: 365 });
  });

  it('may include the election of another controller manager', () => {
    expect(web(threeZones().app('web', ['w1']), 'w1', 'cp1').seconds).toEqual({ min: 341, max: 375 + 10 + 24 });
  });

  it('grows by ten seconds for each other node of a lost zone', () => {
    const cluster = threeZones().node('d1', 'd').node('d2', 'd').node('d3', 'd').node('d4', 'd').app('web', ['d1']);
    expect(predictService(cluster.recording, { zones: ['d'] }, 'shop/web').seconds).toEqual({ min: 341, max: 405 });
  });

  it('has no end if most, but not all, nodes of a small zone are lost', () => {
    const cluster = threeZones().node('d1', 'd').node('d2', 'd').node('d3', 'd').node('d4', 'd').app('web', ['d1']);
    expect(web(cluster, 'd1', 'd2', 'd3')).toMatchObject({ outcome: 'stays-down', cause: 'eviction-paused' });
    expect(web(cluster, 'd1', 'd2').outcome).toBe('returns');
  });

  it('follows the secondary rate in a large zone', () => {
    const cluster = threeZones();
    const names = Array.from({ length: 60 }, (_, index) => `d${index}`);
    for (const name of names) cluster.node(name, 'd');
    expect(web(cluster.app('web', ['d0']), ...names.slice(0, 40)).seconds?.max).toBe(375 + 39 * 100);
  });

  it('is none with a pod elsewhere, but dead endpoints get connections until the node is NotReady', () => {
    const cluster = threeZones().app('web', ['w1', 'w2']);
    expect(web(cluster, 'w1')).toMatchObject({ outcome: 'keeps-serving', degradedSeconds: { min: 40, max: 60 } });
    expect(web(cluster, 'w3').degradedSeconds).toBeUndefined();
    expect(lines(lose(cluster, 'w1'))).toEqual([]);
  });

  it('counts no pod that is not ready', () => {
    const cluster = threeZones().app('web', ['w1', 'w2']);
    Object.assign(cluster.items('pods').at(-1) ?? {}, { ready: false });
    expect(web(cluster, 'w1')).toMatchObject({ outcome: 'returns', why: 'its only ready pod is there' });
  });
});

describe('the only pod of a Service on a lost node', () => {
  const data = { claims: ['data'] };
  const local = { source: 'local', nodeAffinity: inDomain(HOSTNAME, 'w1') };
  const cases: [string, string, AppOptions, ((cluster: Builder) => unknown)?][] = [
    ['a bare pod', 'stays-down bare-pod', { kind: 'Pod' }],
    ['a StatefulSet', 'stays-down statefulset', { kind: 'StatefulSet' }],
    ['a DaemonSet', 'stays-down node-bound', { kind: 'DaemonSet' }],
    ['a custom controller', 'unknown controller', { kind: 'Cluster' }],
    ['another scheduler', 'unknown scheduler', { schedulerName: 'volcano' }],
    ['a resource claim', 'unknown not-modelled', { uses: ['resourceClaims'] }],
    ['a toleration without a limit', 'stays-down tolerates-forever', { tolerations: [{ operator: 'Exists' }] }],
    ['a node selector', 'stays-down node-affinity', { nodeSelector: { [HOSTNAME]: 'w1' } }],
    ['a selector of control planes', 'stays-down node-affinity', { nodeAffinity: inDomain(HOSTNAME, 'w1', 'cp1') }],
    ['nodeName', 'stays-down node-name', {}, (c) => Object.assign(c.items('deployments')[0] ?? {}, { nodeName: 'w1' })],
    ['a local volume', 'stays-down local-volume', data, (c) => c.volume('data', local)],
    [
      'a StatefulSet with a local volume',
      'stays-down local-volume',
      { ...data, kind: 'StatefulSet' },
      (c) => c.volume('data', local),
    ],
    ['a zonal volume', 'stays-down zonal-volume', data, (c) => c.volume('data', { nodeAffinity: inDomain(ZONE, 'a') })],
    [
      'a volume with a zone label',
      'stays-down zonal-volume',
      data,
      (c) => c.volume('data', { labels: { [ZONE]: 'a' } }),
    ],
    ['an attached volume', 'stays-down volume-attached', data, (c) => c.volume('data')],
    [
      'a volume that needs no attachment',
      'returns single-replica',
      data,
      (c) => c.volume('data').add('csiDrivers', { name: 'disk', attachRequired: false }),
    ],
    ['a shared volume', 'returns single-replica', data, (c) => c.volume('data', { accessModes: ['ReadWriteMany'] })],
    ['a hostPath volume', 'unknown volume', data, (c) => c.volume('data', { source: 'hostPath' })],
    ['a volume that was not seen', 'unknown volume', data, (c) => c.volume('data').forbid('volumes')],
    ['full nodes', 'stays-down insufficient-resources', cpu(2000), (c) => c.app('big', ['w2', 'w3'], filler(2001))],
    [
      'nodes with exactly enough room',
      'returns single-replica',
      cpu(2000),
      (c) => c.app('big', ['w2', 'w3'], filler(2000)),
    ],
    ['a GPU', 'stays-down insufficient-resources', { requests: { 'nvidia.com/gpu': 1 } }],
    [
      'a host port in use',
      'stays-down host-port',
      { hostPorts: [{ port: 80 }] },
      (c) => c.app('edge', ['w2', 'w3'], { hostPorts: [{ port: 80, hostIP: '127.0.0.1' }] }),
    ],
    [
      'a host port of another protocol',
      'returns single-replica',
      { hostPorts: [{ port: 80 }] },
      (c) => c.app('edge', ['w2', 'w3'], { hostPorts: [{ port: 80, protocol: 'UDP' }] }),
    ],
    [
      'the anti-affinity of other pods',
      'stays-down anti-affinity',
      {},
      (c) => c.app('db', ['w2', 'w3'], { podAntiAffinity: term('web', HOSTNAME) }),
    ],
    [
      'affinity to a pod that moves too',
      'returns single-replica',
      { podAffinity: term('cache', HOSTNAME) },
      (c) => c.app('cache', ['w1']),
    ],
    [
      'affinity to a pod that is stuck',
      'stays-down affinity',
      { podAffinity: term('db', HOSTNAME) },
      (c) => c.app('db', ['w1'], { kind: 'StatefulSet' }),
    ],
    ['affinity to its own kind, which is still there', 'stays-down affinity', { podAffinity: term('web', HOSTNAME) }],
    [
      'cordoned nodes',
      'stays-down taints',
      {},
      (c) => c.items('nodes').map((node) => Object.assign(node, { unschedulable: true })),
    ],
  ];

  it.each(cases)('with %s: %s', (_what, expected, options, more) => {
    const cluster = threeZones().app('web', ['w1'], options);
    more?.(cluster);
    expect(lines(lose(cluster, 'w1'))).toContain(`web ${expected}`);
  });
});

describe('pods that move together', () => {
  it('are unknown if one of them can take the last place of another, and the outage still counts', () => {
    const cluster = threeZones().app('web', ['w1'], cpu(2000)).app('api', ['w1'], cpu(2000));
    cluster.app('big', ['w2'], filler(1000)).app('bigger', ['w3'], filler(4000));
    const findings = assessLoss(cluster.recording, { nodes: ['w1'] });
    expect(impactOn(scenarioFor(findings, 'combination'), 'web')).toMatchObject({
      outcome: 'unknown',
      stops: true,
      cause: 'placement-order',
    });
    expect(findings.losses).toMatchObject({ outages: 1, unknown: 0 });
  });

  it('bring their Service back if there is room for one of them', () => {
    const cluster = threeZones()
      .app('web', ['w1', 'w1'], cpu(2000))
      .app('big', ['w2'], filler(1000))
      .app('bigger', ['w3'], filler(4000));
    expect(web(cluster, 'w1')).toMatchObject({
      outcome: 'returns',
      why: 'both pods are there, and only some of them may be scheduled again',
    });
  });

  it('preempt pods of a lower priority, which is named', () => {
    const cluster = threeZones()
      .app('web', ['w1'], { ...cpu(2000), priority: 10 })
      .app('big', ['w2', 'w3'], filler(3000));
    expect(lines(lose(cluster, 'w1'))).toEqual(['web returns single-replica', 'Pods unknown preemption']);
    Object.assign(cluster.items('pods').find(({ name }) => name === 'web-0') ?? {}, { preemptionPolicy: 'Never' });
    expect(lines(lose(cluster, 'w1'))).toEqual(['web stays-down insufficient-resources']);
  });

  it('are held back by the lost node as the emptiest domain, unless their spread honors taints', () => {
    const on = ['w1', 'w2', 'w3'];
    expect(lines(lose(threeZones().app('web', on, spread(ZONE)), 'w1'))).toEqual(['web keeps-serving spread']);
    expect(lines(lose(threeZones().app('web', on, spread(ZONE, { nodeTaintsPolicy: 'Honor' })), 'w1'))).toEqual([]);
    const nine = threeZones().app('web', [...on, ...on, ...on], spread(HOSTNAME, { nodeTaintsPolicy: 'Honor' }));
    expect(lines(lose(nine, 'w1'))).toEqual([]);
  });

  it('are kept out of the zone by their own Terminating pod', () => {
    const cluster = threeZones()
      .node('w4', 'a')
      .app('web', ['w1', 'w2', 'w3'], { podAntiAffinity: term('web', ZONE) });
    const findings = assess(cluster.recording);
    expect(lines(scenarioFor(findings, 'node', 'w1'))).toEqual(['web keeps-serving anti-affinity']);
    expect(lines(scenarioFor(findings, 'drain', 'w1'))).toEqual([]);
  });
});

describe('a webhook that fails closed', () => {
  const withWebhook = (nodes: string[], rest = {}) =>
    threeZones()
      .app('policy', nodes, { namespace: 'policy' })
      .app('web', ['w1'])
      .add('webhooks', {
        kind: 'ValidatingWebhookConfiguration',
        configuration: 'policy',
        name: 'check.example.com',
        failurePolicy: 'Fail',
        service: 'policy/policy',
        rules: [{ operations: ['CREATE'], apiGroups: [''], resources: ['pods'] }],
        ...rest,
      });
  const except = (...values: string[]) => ({
    namespaceSelector: { matchExpressions: [{ key: 'kubernetes.io/metadata.name', operator: 'NotIn', values }] },
  });

  it('rejects its own replacement, and then all others', () => {
    const findings = assess(withWebhook(['w1']).recording);
    for (const kind of ['node', 'drain'] as const)
      expect(lines(scenarioFor(findings, kind, 'w1'))).toEqual([
        'policy stays-down webhook-deadlock',
        'web stays-down webhook',
      ]);
    expect(findings.fixes[0]).toMatchObject({ title: 'Exempt policy from webhook check.example.com', simulated: true });
  });

  it('only delays others if it exempts itself', () => {
    expect(web(withWebhook(['w1'], except('policy')), 'w1').seconds).toEqual({ min: 342, max: 375 + 15 + 34 });
  });

  it.each([
    ['fails open', { failurePolicy: 'Ignore' }],
    ['checks other resources', { rules: [{ operations: ['*'], apiGroups: ['apps'], resources: ['*'] }] }],
    ['selects other pods', { objectSelector: { matchLabels: { inject: 'true' } } }],
  ])('does no harm if it %s', (_what, rest) => {
    const findings = assess(withWebhook(['w1'], rest).recording);
    expect(scenarioFor(findings, 'node', 'w1').outcome).toBe('returns');
    expect(lines(scenarioFor(findings, 'cold-start'))).toEqual([]);
  });

  it('is unknown with match conditions', () => {
    expect(lines(lose(withWebhook(['w1'], { hasMatchConditions: true }), 'w1'))).toEqual([
      'policy unknown webhook-deadlock',
      'web unknown webhook',
    ]);
  });

  it('with two replicas survives a node, and no cold start', () => {
    const findings = assess(withWebhook(['w1', 'w2']).recording);
    expect(lines(scenarioFor(findings, 'node', 'w1'))).toEqual(['web returns single-replica']);
    expect(lines(scenarioFor(findings, 'cold-start'))).toEqual([
      'policy stays-down webhook-deadlock',
      'web stays-down webhook-deadlock',
    ]);
  });

  it('blocks a cold start through the pod network, and may block it through DNS', () => {
    const system = { namespace: 'kube-system', service: false } as const;
    const network = withWebhook(['w1', 'w2'], except('policy')).app('cilium', ['w1', 'w2'], {
      ...system,
      kind: 'DaemonSet',
      hostNetwork: true,
    });
    const findings = assess(network.recording);
    expect(impactOn(scenarioFor(findings, 'cold-start'), 'policy')).toMatchObject({
      outcome: 'stays-down',
      why: 'webhook check.example.com rejects the pods of DaemonSet kube-system/cilium, which it needs',
    });
    expect(findings.fixes[0]).toMatchObject({
      title: 'Exempt kube-system from webhook check.example.com',
      simulated: true,
    });
    const dns = withWebhook(['w1', 'w2'], except('policy')).app('coredns', ['w1', 'w2'], {
      ...system,
      labels: { 'k8s-app': 'kube-dns' },
    });
    expect(scenarioFor(assess(dns.recording), 'cold-start').outcome).toBe('unknown');
  });

  it('is a critical risk if its Service is gone', () => {
    const cluster = withWebhook(['w1'], { service: 'policy/deleted' });
    expect(assess(cluster.recording).risks[0]).toMatchObject({ code: 'webhook-down', severity: 'critical' });
    expect(web(cluster, 'w1')).toMatchObject({ outcome: 'stays-down', cause: 'webhook' });
  });
});
