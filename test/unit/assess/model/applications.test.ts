// Applications in the shapes of widely used charts and operators.
import { describe, expect, it } from 'vitest';
import { assess, assessLoss, predictService } from '../../../../src/assess/model/index.ts';
import type { Labels } from '../../../../src/assess/recording.ts';
import {
  type AppOptions,
  Builder,
  HOSTNAME,
  inDomain,
  lines,
  scenarioFor,
  threeZones,
} from '../../../helpers/assess/recordings.ts';

const WORKERS = ['w1', 'w2', 'w3'];
const CROWDED = ['w1', 'w1', 'w2'];
const lose = ({ recording }: Builder, node = 'w1') => lines(scenarioFor(assess(recording), 'node', node));
const alarms = ({ recording }: Builder) => {
  const { losses, drains } = assess(recording);
  return losses.outages + losses.unknown + drains.outages + drains.blocked + drains.unknown;
};
const members = (nodes: string[], options: AppOptions = {}) =>
  threeZones().app('db', nodes, { kind: 'StatefulSet', ...options });
const budget = (cluster: Builder, matchLabels: Labels, rest: object) =>
  cluster.add('budgets', {
    namespace: 'shop',
    name: Object.values(matchLabels).join('-'),
    selector: { matchLabels },
    ...rest,
  });
const last = <K extends 'services' | 'deployments' | 'pods'>(cluster: Builder, kind: K, fields: object) => {
  Object.assign(cluster.items(kind).at(-1) ?? {}, fields);
  return cluster;
};

describe('a set that needs a majority', () => {
  it.each<[string, (nodes: string[]) => Builder]>([
    ['port 2380', (nodes) => members(nodes, { ports: [{ port: 2380 }] })],
    [
      'PodDisruptionBudget db',
      (nodes) => budget(members(nodes, { claims: ['data'] }), { app: 'db' }, { maxUnavailable: 1 }),
    ],
    ['runs example/vault', (nodes) => members(nodes, { images: ['example.com:5000/example/vault:1@sha256:0'] })],
    ['annotation', (nodes) => members(nodes, { images: ['memcached'], availability: 'majority' })],
  ])('is known by its %s', (sign, build) => {
    const { impacts } = scenarioFor(assess(build(CROWDED).recording), 'node', 'w1');
    expect(impacts).toMatchObject([{ outcome: 'stays-down', cause: 'quorum', sign: expect.stringContaining(sign) }]);
    expect(alarms(build(WORKERS))).toBe(0);
  });

  it('is unknown without a sign, and fine if its pods are independent', () => {
    expect(lose(members(CROWDED))).toEqual(['db unknown maybe-quorum']);
    expect(alarms(members(CROWDED, { availability: 'independent' }))).toBe(0);
    expect(
      alarms(budget(members(CROWDED, { images: ['prom/alertmanager'] }), { app: 'db' }, { maxUnavailable: 1 })),
    ).toBe(0);
    expect(assess(members(WORKERS, { availability: 'quorum' }).recording).risks).toContainEqual(
      expect.objectContaining({ code: 'annotation' }),
    );
  });

  it('loses it in a drain, unless a budget paces the drain', () => {
    const cluster = members(CROWDED, { availability: 'majority' });
    const drain = () => lines(scenarioFor(assess(cluster.recording), 'drain', 'w1'));
    expect(drain()).toEqual(['db returns quorum']);
    budget(cluster, { app: 'db' }, { maxUnavailable: 1 });
    expect(drain()).toEqual([]);
  });

  it('counts members that are not ready, and is told to repair them', () => {
    const cluster = last(members(WORKERS, { availability: 'majority' }), 'pods', { ready: false });
    expect(lose(cluster)).toEqual(['db stays-down quorum']);
    expect(assess(cluster.recording).fixes[0]?.title).toMatch(/^Repair/);
  });

  it('speaks for the Services of its members', () => {
    const cluster = members(WORKERS, { ports: [{ port: 26379 }] });
    for (const index of '012')
      cluster.add('services', {
        namespace: 'shop',
        name: `db-${index}`,
        selector: { 'apps.kubernetes.io/pod-index': index },
      });
    expect([alarms(cluster), assess(cluster.recording).fixes.filter(({ failures }) => failures)]).toEqual([0, []]);
    expect(predictService(cluster.recording, { nodes: ['w1'] }, 'shop/db-0').outcome).toBe('stays-down');
  });

  it('counts an arbiter that has its own StatefulSet', () => {
    const labels = (component: string) =>
      Object.fromEntries(
        Object.entries({ name: 'db', instance: 'a', component }).map(([key, value]) => [
          `app.kubernetes.io/${key}`,
          value,
        ]),
      );
    const withArbiter = (node: string) =>
      members(['w1', 'w2'], { images: ['mongo'], labels: labels('data') }).app('db-arbiter', [node], {
        kind: 'StatefulSet',
        labels: labels('arbiter'),
      });
    expect([alarms(withArbiter('w3')), lose(withArbiter('w1'))]).toEqual([0, ['db stays-down quorum']]);
  });

  it('may have one Deployment for each member', () => {
    const monitors = (nodes: string[]) => {
      const cluster = threeZones();
      for (const [index, node] of nodes.entries()) {
        cluster.app(`mon-${index}`, [node], {
          labels: { app: 'mon', id: `${index}` },
          nodeSelector: { [HOSTNAME]: node },
        });
        last(cluster, 'deployments', { owner: { kind: 'Store', name: 'main' } });
      }
      return budget(cluster, { app: 'mon' }, { maxUnavailable: 1 });
    };
    expect([alarms(monitors(WORKERS)), lose(monitors(CROWDED))]).toEqual([0, ['mon-* stays-down quorum']]);
  });
});

describe('a primary with standbys', () => {
  function database(nodes: string[], key = 'role'): Builder {
    const cluster = threeZones().app('db', nodes, { kind: 'Cluster', service: false });
    for (const [index, pod] of cluster.items('pods').slice(-nodes.length).entries())
      pod.labels[key] = index === 0 ? 'primary' : 'replica';
    for (const role of ['primary', 'replica'])
      cluster.add('services', { namespace: 'shop', name: role, selector: { app: 'db', [key]: role } });
    return budget(
      cluster,
      { [key]: 'primary' },
      { minAvailable: 1, manager: { tool: 'operator', name: 'Cluster db' } },
    );
  }

  it('fails over, and lets a drain pass', () => {
    expect(lose(database(['w1', 'w2']))).toEqual(['primary keeps-serving failover']);
    expect(alarms(database(['w1', 'w2']))).toBe(0);
  });

  it('stops if all instances share a node', () => {
    expect(lose(database(['w1', 'w1']))).toEqual(['primary unknown controller']);
  });

  it('waits for an operator that fails with the primary', () => {
    const operator = {
      namespace: 'system',
      labels: { 'app.kubernetes.io/name': 'cloudnative-pg' },
      service: false,
    } as const;
    const on = (node: string) => database(WORKERS, 'cnpg.io/instanceRole').app('db-operator', [node], operator);
    expect(lose(on('w1'))).toContain('primary returns failover');
    expect(alarms(on('w2'))).toBe(0);
    expect(assess(on('w1').recording).fixes[0]?.subject?.name).toBe('db-operator');
    expect(assess(on('w2').recording).applications[0]?.weakest).toMatchObject({
      cause: 'failover',
      seconds: { min: 40 },
    });
  });
});

describe('what no client misses', () => {
  it('pods that belong to their node', () => {
    const cluster = threeZones();
    for (const node of WORKERS)
      budget(
        cluster.app(`agent-${node}`, [node], { kind: 'Agent', labels: { 'example.com/node': node } }),
        { 'example.com/node': node },
        { minAvailable: 1 },
      );
    expect(alarms(cluster)).toBe(0);
  });

  it.each<[string, AppOptions]>([
    ['sync', { service: false, electsLeader: true }],
    ['widget-operator', { service: false, kind: 'StatefulSet' }],
    ['graphs', { images: ['grafana/grafana:11'] }],
    ['batch', { availability: 'controller' }],
  ])('%s is listed, not counted, and gets no advice', (name, options) => {
    const { losses, applications, fixes, patterns } = assess(threeZones().app(name, ['w1'], options).recording);
    expect([losses.outages, fixes.filter(({ id }) => id.includes(name)), patterns.length]).toEqual([0, [], 1]);
    expect(applications).toMatchObject([{ kind: expect.stringMatching(/controller|monitoring/) }]);
  });

  it('counts once users reach it', () => {
    const cluster = last(threeZones().app('graphs', ['w1'], { images: ['grafana/grafana'] }), 'services', {
      type: 'NodePort',
    });
    expect(assess(cluster.recording).losses.outages).toBe(2);
  });
});

describe('what a host name needs', () => {
  const site = (web: AppOptions = {}, front = WORKERS) => {
    const cluster = threeZones().app('edge', front, { namespace: 'edge', images: ['traefik:3'] });
    last(cluster, 'services', { type: 'LoadBalancer' }).app('web', WORKERS, web);
    return cluster.add('ingresses', {
      kind: 'Ingress',
      namespace: 'shop',
      name: 'web',
      hosts: ['shop.example.com'],
      backends: ['shop/web'],
    });
  };
  const weakest = ({ recording }: Builder) => {
    const { applications, losses } = assess(recording, { namespaces: ['shop'] });
    const { weakest: link } = applications.find(({ kind }) => kind === 'host') ?? {};
    return `${link?.subject.name} ${link?.outcome} ${link?.lost}/${link?.pods} ${losses.outages}`;
  };
  const shared = (server: string) =>
    site({ claims: ['data'] }).volume('data', { source: 'nfs', accessModes: ['ReadWriteMany'], server });
  const dns = { namespace: 'kube-system', labels: { 'k8s-app': 'kube-dns' } };
  const withAddress = site();
  Object.assign(withAddress.items('services')[0] ?? {}, { external: ['10.0.0.4'] });

  it.each<[string, Builder]>([
    ['web keeps-serving 1/3 0', site()],
    ['edge returns 1/1 2', site({}, ['w1'])],
    ['edge stays-down 1/3 2', withAddress],
    [
      'db returns 1/1 2',
      site({ calls: ['pay/api'] })
        .app('api', WORKERS, { namespace: 'pay', calls: ['pay/db'] })
        .app('db', ['w2'], { namespace: 'pay' }),
    ],
    ['web stays-down 1/3 2', shared('10.0.0.4')],
    ['nfs returns 1/1 2', shared('nfs.store.svc.cluster.local').app('nfs', ['w1'], { namespace: 'store' })],
    [
      'kube-dns returns 2/2 2',
      site({ calls: ['shop/api'] })
        .app('api', WORKERS)
        .app('kube-dns', ['w1', 'w1'], dns),
    ],
    ['api keeps-serving 4/5 0', site({ calls: ['shop/api'] }).app('api', ['w1', 'w1', 'w1', 'w1', 'w2'])],
  ])('is kept by a filter: %s', (expected, cluster) => expect(weakest(cluster)).toBe(expected));

  it('is unknown without an ingress controller', () => {
    const cluster = site();
    for (const pod of cluster.items('pods')) pod.images = [];
    const { applications, unknowns } = assess(cluster.recording);
    expect([applications.find(({ kind }) => kind === 'host')?.outcome, unknowns[0]?.code]).toEqual([
      'unknown',
      'ingress',
    ]);
  });

  it.each<[string, Builder]>([
    ['has no ready pod', site({ ready: false })],
    [
      'has no majority',
      site({ calls: ['shop/db'] }).app('db', WORKERS, { kind: 'StatefulSet', availability: 'majority' }),
    ],
  ])('comes first if it %s', (why, cluster) => {
    for (const pod of cluster.items('pods').filter(({ name }) => /^db-[01]/.test(name))) pod.ready = false;
    const { verdict, applications } = assess(cluster.recording);
    expect([verdict, applications[0]?.down]).toEqual(['at-risk', expect.stringContaining(why)]);
  });

  it.each([
    ['Fail', 3, 'stays-down'],
    ['Ignore', 10, 'unknown'],
    ['Ignore', 3, 'returns'],
  ])('a webhook for Leases with %s and %i s: %s', (failurePolicy, timeoutSeconds, outcome) => {
    const rules = [{ operations: ['UPDATE'], apiGroups: ['*'], resources: ['*'] }];
    const cluster = threeZones().app('policy', ['w1']).app('web', ['w1']);
    cluster.add('webhooks', {
      kind: 'ValidatingWebhookConfiguration',
      configuration: 'a',
      name: 'a',
      service: 'shop/policy',
      rules,
      failurePolicy,
      timeoutSeconds,
    });
    expect(predictService(cluster.recording, { nodes: ['w1'] }, 'shop/web').outcome).toBe(outcome);
  });
});

describe('advice', () => {
  const fixOf = (pod: AppOptions, workload: object = {}, more = (cluster: Builder) => cluster) =>
    assess(more(last(threeZones().app('web', ['w1'], pod), 'deployments', workload)).recording).fixes.find(({ id }) =>
      id.endsWith('shop/web'),
    );
  const target = { kind: 'Deployment', name: 'web' };

  it('has a command for a plain Deployment', () => expect(fixOf({})).toMatchObject({ simulated: true, patch: {} }));

  it.each<[string, ...Parameters<typeof fixOf>]>([
    ['hostPath', { storage: ['hostPath'] }],
    ['emptyDir', { storage: ['emptyDir'] }],
    ['port 5432', { ports: [{ port: 5432 }] }],
    ['runs redis', { images: ['redis:7'] }],
    ['Recreate', {}, { strategy: 'Recreate' }],
    ['no Service', { service: false }],
    ['singleton', { availability: 'singleton' }],
    ['host ports', { hostPorts: [{ port: 8080 }] }],
    ['paused', {}, { paused: true }],
    ['change Grafana main', {}, { owner: { kind: 'Grafana', name: 'main' } }],
    ['values of release shop', {}, { manager: { tool: 'Helm', name: 'shop' } }],
    [
      'minReplicas',
      {},
      {},
      (c) => c.add('autoscalers', { namespace: 'shop', name: 'web', target, minReplicas: 1, maxReplicas: 3 }),
    ],
    ['ResourceQuota team', {}, {}, (c) => c.add('quotas', { namespace: 'shop', name: 'team' })],
    ['were not seen', {}, {}, (c) => c.forbid('autoscalers')],
    [
      'record the cluster again',
      {},
      {},
      (c) => Object.assign(c, { recording: { ...c.recording, revision: undefined } }),
    ],
    [
      'would stall',
      { requests: { cpu: 3000 } },
      {},
      (c) => c.app('big', ['w3'], { kind: 'DaemonSet', requests: { cpu: 3000 } }),
    ],
  ])('has none, and names the reason: %s', (reason, ...args) => {
    const fix = fixOf(...args);
    expect([fix?.patch, fix?.note]).toEqual([undefined, expect.stringContaining(reason)]);
  });

  it('asks neither for what is so, nor for nodes that were not seen', () => {
    const spread = threeZones().app('web', ['w1', 'w2']).recording;
    const titles = [
      assessLoss(spread, { nodes: ['w1', 'w2'] }),
      assess(threeZones().app('web', ['w1']).forbid('nodes').recording),
    ];
    expect(titles.flatMap(({ fixes }) => fixes.filter(({ id }) => id.endsWith('shop/web')))).toMatchObject([
      { action: 'scale-over-nodes', draft: {} },
    ]);
  });
});

describe('a cloud', () => {
  const KARPENTER = { 'karpenter.sh/nodepool': 'apps', 'karpenter.sh/capacity-type': 'spot' };
  const cloud = (labels: Labels) => {
    const cluster = new Builder().node('system', 'c', {
      labels: { 'eks.amazonaws.com/nodegroup': 'system' },
      allocatable: { cpu: 100, pods: 9 },
    });
    return cluster.node('w1', 'a', { labels }).node('w2', 'b', { labels });
  };
  const packed = (home: string) =>
    cloud(KARPENTER)
      .app('web', ['w1'], { requests: { cpu: 3000 } })
      .app('api', ['w2'], { requests: { cpu: 3000 } })
      .app('karpenter', [home], {
        images: ['example.com/karpenter/controller:1'],
        nodeSelector: { [HOSTNAME]: home },
        service: false,
      });
  const web = ({ recording }: Builder) => predictService(recording, { nodes: ['w1'] }, 'shop/web');

  it('adds a node, if its autoscaler survives', () => {
    expect(web(packed('system'))).toMatchObject({ outcome: 'returns', why: 'it returns if Karpenter adds a node' });
    expect(web(packed('w1'))).toMatchObject({
      outcome: 'stays-down',
      why: expect.stringContaining('Karpenter stops too'),
    });
  });

  it('deletes a lost Node, and a local volume with it', () => {
    const set = () =>
      cloud({ 'eks.amazonaws.com/nodegroup': 'apps' }).app('web', ['w1'], { kind: 'StatefulSet', claims: ['data'] });
    expect(web(set().volume('data')).why).toBe('it returns if EKS replaces the node');
    expect(web(set().volume('data', { source: 'local', nodeAffinity: inDomain(HOSTNAME, 'w1') })).outcome).toBe(
      'stays-down',
    );
  });

  it('reports the loss of a pool and of all spot nodes, and counts it only on request', () => {
    const { recording } = cloud(KARPENTER).app('web', ['w1', 'w2']);
    const stops = ['shop/web'];
    expect(assess(recording)).toMatchObject({
      verdict: 'survives',
      pools: [
        { nodes: 2, stops },
        { pool: 'apps', stops },
      ],
    });
    for (const loss of [{ spot: true }, { pools: ['apps'] }])
      expect(assessLoss(recording, loss).verdict).toBe('at-risk');
  });

  it('has one remark for one zone, and none for a fault domain', () => {
    const inZone = (zone: string, labels: Labels) =>
      assess(
        new Builder().node('w1', zone, { labels }).node('w2', zone, { labels }).app('web', ['w1', 'w2']).recording,
      );
    expect(inZone('a', { 'eks.amazonaws.com/nodegroup': 'a' })).toMatchObject({
      verdict: 'survives',
      risks: [{ code: 'single-zone' }],
    });
    expect(inZone('0', { 'kubernetes.azure.com/agentpool': 'a' })).toMatchObject({ verdict: 'survives', risks: [] });
  });
});
