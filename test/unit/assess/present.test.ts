// What is down or unseen now, what a failure loses, and what comes first.
import { describe, expect, it } from 'vitest';
import { assess } from '../../../src/assess/model/index.ts';
import type { Kind, Recording } from '../../../src/assess/recording.ts';
import { renderAssessment } from '../../../src/assess/report/terminal.ts';
import { answerOf } from '../../../src/assess/report/words.ts';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import { type ApiObject, application, pod, shop, shopAssessment, shopRecording } from '../../helpers/assess/shop.ts';

const ALL = ['w1', 'w2', 'w3'];
const NODES = shop().filter(({ kind, metadata }) => kind === 'Node' && ALL.includes(metadata?.name ?? ''));
type Parts = (ApiObject | ApiObject[])[];

const recorded = (...parts: Parts): Recording => ({
  ...shopRecording([...NODES, ...parts.flat()]),
  serverVersion: 'v1.37.3-eks-1',
});
const without = (recording: Recording, ...kinds: Kind[]): Recording => ({
  ...recording,
  objects: { ...recording.objects, ...Object.fromEntries(kinds.map((kind) => [kind, undefined])) },
});
const screen = (recording: Recording) => renderAssessment(shopAssessment(recording), { ...PLAIN_THEME, width: 400 });
const app = (name: string, nodes: string[], container = {}, service = {}, spec = {}, kind = 'Deployment') =>
  application(kind, `shop/${name}`, nodes, { containers: [{ name, image: name, ...container }], ...spec }, service);
const set = (name: string, nodes: string[], container = {}, spec = {}) =>
  app(name, nodes, container, {}, spec, 'StatefulSet');
const naming = (...values: string[]) => ({ env: values.map((value, n) => ({ name: `S${n}_HOST`, value })) });
const web = (...names: string[]) => app('web', ALL, naming(...names), { type: 'LoadBalancer' });
const rowOf = (recording: Recording, name = 'shop/web') =>
  assess(recording).applications.find((one) => one.name === name);
const unexposed = (objects: ApiObject[]) => objects.filter(({ kind }) => kind !== 'Service');

/** The nodes stop reporting, and their pods are evicted. */
function afterLoss(lost: string[], ...parts: Parts): Recording {
  const conditions = [{ type: 'Ready', status: 'Unknown' }];
  const objects = [...NODES, ...parts.flat()].map((one): ApiObject => {
    if (one.kind === 'Node' && lost.includes(one.metadata?.name ?? ''))
      return { ...one, status: { ...(one.status as object), conditions } };
    const isEvicted = lost.includes((one.spec as { nodeName?: string } | undefined)?.nodeName ?? '');
    return isEvicted ? { ...one, metadata: { ...one.metadata, deletionTimestamp: '2026-03-02T07:00:00Z' } } : one;
  });
  return { ...shopRecording(objects), serverVersion: 'v1.37.3-eks-1' };
}

describe.each([[[]], [['statefulSets', 'deployments', 'replicaSets']]] as Kind[][][])(
  'evicted, without %j',
  (kinds) => {
    it.each([
      ['a StatefulSet', ['w2'], set('db', ['w2']), 'no ready pod'],
      ['a Deployment', ['w2'], app('db', ['w2']), 'no ready pod'],
      ['a majority', ['w2', 'w3'], set('db', ALL, { image: 'etcd' }), 'no majority: 1 of 3'],
    ])('%s is down, with its clients', (_, lost, db, why) => {
      const recording = without(afterLoss(lost, web('db'), db), ...kinds);
      const fixes = lost.map((name) => `node/${name}`);
      expect(rowOf(recording)).toMatchObject({ down: expect.stringContaining(why), fixes });
      const [first] = assess(recording).fixes;
      expect(first?.title).toContain('make sure that it is off');
      expect([first?.command, first?.patch]).toEqual([undefined, undefined]);
    });
  },
);

it('a lost node has a fix that names its stuck pods, also while all keeps serving', () => {
  expect(screen(afterLoss(['w2'], set('db', ALL, { image: 'etcd' })))).toContain('Pod shop/db-1 waits for it');
});

it('a workload that was scaled to zero is not down', () => {
  const db = set('db', ['w2']).map((one) => (one.kind === 'StatefulSet' ? { ...one, spec: { replicas: 0 } } : one));
  expect(assess(afterLoss(['w2'], db)).risks.map(({ code }) => code)).toEqual(['node-not-ready']);
});

describe('what was not seen gets no tick', () => {
  const ingress = app('ingress-controller', ['w2'], { args: ['--election-id=a'], ports: [{ containerPort: 80 }] });
  const hook = { ports: [{ name: 'webhook', port: 443 }] };

  it('a controller with a port for clients stops, and what may be behind it is unknown', () => {
    const recording = without(recorded(ingress, web()), 'services');
    expect(assess(recording).verdict).toBe('at-risk');
    expect(screen(recording)).not.toContain('✓');
  });

  it.each([
    ['services', unexposed(app('db-operator', ['w1']))],
    ['webhooks', app('policy-controller', ['w1'], {}, hook)],
    ['ingresses', app('grafana', ['w1'])],
  ] as const)('a pause is harmless only if the %s were seen', (kind, parts) => {
    expect(screen(recorded(parts))).toMatch(/✓ 1 .* no client notices/);
    const blind = without(recorded(parts), kind);
    expect([assess(blind).losses.unknown, screen(blind).includes('✓')]).toEqual([2, false]);
  });

  it('a control plane is linked to no node, and takes one line', () => {
    const blind = without(shopRecording(web()), 'nodes', 'services', 'endpointSlices');
    const pods = { ...blind.objects.pods, namespaces: ['shop'] };
    const findings = assess({ ...blind, objects: { ...blind.objects, pods } } as Recording);
    expect(findings.applications).toMatchObject([{ name: 'shop/web', outcome: 'keeps-serving' }]);
    expect(findings.unknowns.filter(({ kind }) => !kind).map(({ code }) => code)).toEqual(['control-plane']);
    expect(findings.scenarios.find(({ kind }) => kind === 'node')?.api).toBe('unknown');
  });
});

it.each([
  ['/app/data', { ports: [{ containerPort: 4000 }] }, false],
  ['/app/data', {}, false],
  ['/edit', { ports: [{ containerPort: 4000 }] }, false],
  ['/etc/flags', { image: 'config-reloader', ports: [{ containerPort: 4000 }] }, true],
  ['/etc/flags', {}, true],
])('a second replica of a pod whose sidecar writes %s, with %j, has a command: %s', (path, more, hasCommand) => {
  const mount = (mountPath: string) => ({ volumeMounts: [{ name: 'config-rw', mountPath }] });
  const containers = [
    { name: 'main', image: 'flags', ...mount('/etc/flags') },
    { name: 'side', image: 'side', ...mount(path), ...more },
  ];
  const flags = app('flags', ['w1'], {}, {}, { containers, volumes: [{ name: 'config-rw', emptyDir: {} }] });
  expect(assess(recorded(flags)).fixes.map(({ patch }) => patch !== undefined)).toEqual([hasCommand]);
});

describe('lost data', () => {
  const volume = (source: object) => ({ volumes: [{ name: 'data', ...source }] });

  it.each([
    ['postgres', 'StatefulSet', volume({ emptyDir: {} }), 'without its data, which is in an emptyDir'],
    ['postgres', 'Deployment', volume({ emptyDir: {} }), 'without its data, which is in an emptyDir'],
    ['mysql', 'Deployment', {}, 'without its data, which is in no volume'],
    ['mcr.microsoft.com/mssql/server', 'Deployment', {}, 'without its data'],
    ['mongo', 'Deployment', volume({ ephemeral: {} }), 'an ephemeral volume'],
    ['own/wiki', 'Deployment', volume({ emptyDir: {} }), 'what it keeps in an emptyDir is lost'],
  ])('of %s in a %s with %j is in the row of its client', (image, kind, spec, words) => {
    const text = screen(recorded(web('db'), app('db', ['w2'], { image }, {}, spec, kind)));
    expect(/shop\/web {2}.*/.exec(text)?.[0]).toContain(words);
  });

  it('of a database that only its port shows is said too', () =>
    expect(screen(recorded(app('db', ['w1'], { ports: [{ containerPort: 3306 }] })))).toContain('no volume keeps'));

  it.each(['keycloak', 'hashicorp/vault', 'redis/redisinsight', 'oliver006/redis_exporter', 'mysql/mysql-router'])(
    'is not claimed of %s',
    (image) => expect(screen(recorded(app('tool', ['w1'], { image })))).not.toContain('without its data'),
  );
});

describe('members with a Deployment each', () => {
  const NAMES = ['zk1', 'zk2', 'zk3'];
  const members = (nodes: string[], container: object) =>
    NAMES.flatMap((name, n) => app(name, [nodes[n] ?? ''], container));
  const zookeeper = { image: 'zookeeper' };

  it.each([
    ['a client lists them', [web(NAMES.join()), members(ALL, zookeeper)], 'keeps-serving'],
    ['they name one another', [web(...NAMES), members(ALL, { ...zookeeper, ...naming(...NAMES) })], 'keeps-serving'],
    ['a client lists two', [web('zk1,zk2'), members(ALL, { ...zookeeper, ...naming(...NAMES) })], 'keeps-serving'],
    ['a client names one', [web('zk1'), members(ALL, { ...zookeeper, ...naming(...NAMES) })], 'returns'],
    ['two share a node', [web(NAMES.join()), members(['w1', 'w1', 'w2'], zookeeper)], 'returns'],
    ['each has a setting', [web(...NAMES), members(ALL, zookeeper)], 'returns'],
    ['their images differ', [web('db,cache'), app('db', ['w1']), app('cache', ['w2'])], 'returns'],
    [
      'they are roles of one image',
      [web('a-api,b-jobs'), ...['a-api', 'b-jobs'].map((name, n) => app(name, [`w${n + 1}`], { image: 'one' }))],
      'returns',
    ],
  ])('if %s', (_, parts, outcome) => expect(rowOf(recorded(...parts))?.outcome).toBe(outcome));
});

describe('the first fix', () => {
  it('is for what has a Service, and the last for a bare pod', () => {
    const agent = unexposed(set('collector', ['w1'], { image: 'grafana/k6' }));
    const { fixes } = assess(recorded(pod('lab/scratch', 'w1'), agent, app('orders', ['w2'])));
    expect(fixes.map(({ subject }) => subject?.name)).toEqual(['orders', 'collector', 'scratch']);
    expect(fixes[1]?.note).not.toContain('It runs');
  });

  it.each([
    ['dashboard', 'NodePort', 'The Kubernetes API stops', 'control-planes'],
    ['grafana', 'LoadBalancer', 'The Kubernetes API stops', 'control-planes'],
    ['orders', 'NodePort', 'shop/orders stops', 'spread/Deployment/shop/orders'],
  ])('with one control plane and %s as a %s', (name, type, headline, fix) => {
    const plane = shop().filter(({ metadata }) => metadata?.name?.endsWith('cp1'));
    const findings = assess(shopRecording([...NODES, ...plane, ...app(name, ['w2'], {}, { type })]));
    expect([answerOf(findings), findings.fixes[0]?.id]).toEqual([expect.stringContaining(headline), fix]);
  });
});
