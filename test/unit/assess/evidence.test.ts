// From API objects to the first screen: a tick needs evidence, and the first fix belongs to the first row.
import { describe, expect, it } from 'vitest';
import { BASELINE, compare } from '../../../src/assess/baseline.ts';
import { assess, predictService } from '../../../src/assess/model/index.ts';
import { fixGroups } from '../../../src/assess/report/fix-words.ts';
import { renderAssessment } from '../../../src/assess/report/terminal.ts';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import { Builder, NOW, threeZones } from '../../helpers/assess/recordings.ts';
import {
  type ApiObject,
  application,
  object,
  pod,
  recordObjects,
  shop,
  shopAssessment,
  shopRecording,
} from '../../helpers/assess/shop.ts';

const ALL = ['w1', 'w2', 'w3'];
const NODES = shop().filter(({ kind, metadata }) => kind === 'Node' && ALL.includes(metadata?.name ?? ''));
const EXPOSED = { type: 'LoadBalancer' };
const CLAIM = { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }] };
const NFS = { volumes: [{ name: 'maps', nfs: { server: '192.0.2.200' } }] };
type Parts = (ApiObject | ApiObject[])[];

const recorded = (...parts: Parts) => ({
  ...shopRecording([...NODES, ...parts.flat()]),
  serverVersion: 'v1.37.3-eks-1',
});
const judge = (...parts: Parts) => assess(recorded(...parts));
const screen = (recording: Builder['recording']) =>
  renderAssessment(shopAssessment(recording), { ...PLAIN_THEME, width: 160 });
const app = (name: string, nodes: string[], container = {}, service = {}, spec = {}) =>
  application(
    'Deployment',
    `shop/${name}`,
    nodes,
    { containers: [{ name, image: `${name}:1`, ...container }], ...spec },
    service,
  );
const web = (nodes: string[], container = {}, spec = {}) => app('web', nodes, container, EXPOSED, spec);
const naming = (value: string) => ({ env: [{ name: 'DB_HOST', value }] });
const rowOf = (...parts: Parts) => judge(...parts).applications.find(({ name }) => name === 'shop/web');
const withoutService = (objects: ApiObject[]) => objects.filter(({ kind }) => kind !== 'Service');
const db = (nodes: string[], availability?: string, service = {}) =>
  application('StatefulSet', 'shop/db', nodes, CLAIM, service).map(
    ({ metadata, ...rest }): ApiObject => ({
      ...rest,
      metadata: {
        ...metadata,
        labels: { ...metadata?.labels, pod: metadata?.name ?? '' },
        ...(availability && { annotations: { 'quorate/availability': availability } }),
      },
    }),
  );

describe('a tick', () => {
  it.each([
    [undefined, 'unknown'],
    ['sharded', 'at-risk'],
    ['majority', 'survives'],
  ])('for members with volumes, annotated as %s: %s', (pattern, verdict) =>
    expect(judge(db(ALL, pattern)).verdict).toBe(verdict),
  );

  it.each([
    ['envFrom', { envFrom: [{ secretRef: { name: 'a' } }] }, {}],
    ['valueFrom', { env: [{ name: 'DB_URL', valueFrom: { secretKeyRef: { name: 'a', key: 'a' } } }] }, {}],
    ['volume', {}, { volumes: [{ name: 'settings', configMap: { name: 'a' } }] }],
  ])('is withheld if an unread %s may name what stops', (source, container, spec) => {
    expect(rowOf(web(ALL, container, spec), db(['w1']))).toMatchObject({
      outcome: 'unknown',
      unknown: expect.stringContaining(source),
      fixes: ['replicate/StatefulSet/shop/db'],
    });
    expect(rowOf(web(ALL, container, spec), db(ALL, 'majority'))?.outcome).toBe('keeps-serving');
  });

  it('is withheld for a Service without pods, exposed or called', () => {
    for (const parts of [[web([])], [web(ALL, naming('db')), db([])]])
      expect([judge(...parts).verdict, rowOf(...parts)?.unknown]).toEqual([
        'unknown',
        expect.stringContaining('has no pods'),
      ]);
  });

  it.each([
    ['https', 'at-risk'],
    ['metrics', 'survives'],
  ])('for a controller with the host port %s: %s', (name, verdict) => {
    const ports = [{ name, containerPort: 8443, hostPort: 8443 }];
    expect(judge(withoutService(app('wifi-controller', ['w1'], { ports }))).verdict).toBe(verdict);
  });
});

describe('a name', () => {
  const others = [
    object('v1', 'Service', 'shop/alias', { spec: { type: 'ExternalName', externalName: 'db-0.db.shop.svc' } }),
    ...[0, 1, 2].map((n) => object('v1', 'Service', `shop/member-${n}`, { spec: { selector: { pod: `db-${n}` } } })),
  ];

  it.each([
    ['db-0.db', 'named-member'],
    ['db-1.db.shop.svc.cluster.local:3306', 'named-member'],
    ['alias', 'named-member'],
    ['member-2', 'named-member'],
    ['192.0.2.14:5432', 'named-node'],
    ['db-0.db,db-1.db', undefined],
    ['member-0,member-1,member-2', undefined],
    ['db', undefined],
  ])('%s in a setting stops its client: %s', (value, cause) =>
    expect(rowOf(web(ALL, naming(value)), db(ALL, 'majority'), others)?.weakest?.cause).toBe(cause),
  );

  const server = (node: string) => [
    ...db([node], undefined, {
      clusterIP: '10.96.0.5',
      externalIPs: ['192.0.2.99'],
      ports: [{ port: 5000, nodePort: 30500 }],
    }),
    object('networking.k8s.io/v1', 'Ingress', 'shop/hub', {
      spec: { rules: [{ host: 'hub.example.com' }], defaultBackend: { service: { name: 'db' } } },
    }),
  ];

  it.each(['db.shop.svc:5000', '10.96.0.5:5000', '192.0.2.99:5000', 'localhost:30500', 'hub.example.com'])(
    'of the registry %s decides the return',
    (host) => {
      const outcome = (tag: string, node: string) =>
        rowOf(web(['w1'], { image: `${host}/web${tag}` }), server(node))?.outcome;
      expect([outcome('', 'w1'), outcome(':1', 'w1'), outcome('', 'w2')]).toEqual(['stays-down', 'unknown', 'returns']);
    },
  );

  it.each([
    ['stays-down', { volumes: [{ name: 'a', nfs: { server: '192.0.2.99' } }] }],
    ['unknown', { initContainers: [{ name: 'wait', args: ['db:5000'] }] }],
    ['stays-down', { initContainers: [{ name: 'own', image: 'web.shop.svc/web' }] }],
  ])('of what a pod needs to start: %s with %j', (outcome, spec) =>
    expect(predictService(recorded(web(['w1'], {}, spec), server('w1')), { nodes: ['w1'] }, 'shop/web')).toMatchObject({
      outcome,
      cause: 'start-dependency',
    }),
  );
});

describe('the first fix', () => {
  const dir = (name: string, mountPath: string, more = {}) =>
    web(['w1'], { volumeMounts: [{ name, mountPath }], ...more }, { volumes: [{ name, emptyDir: {} }] });
  const beside = (name: string) =>
    [
      app(name, ['w1'], { image: 'query:1' }, EXPOSED),
      withoutService(app('query-worker', ALL, { image: 'query:1' })),
    ].flat();

  it.each<[string, string, boolean, ApiObject[]]>([
    ['plugins', 'scale-over-zones', true, dir('plugins', '/home/app')],
    [
      'a read-only image',
      'scale-over-zones',
      true,
      dir('a', '/a', { securityContext: { readOnlyRootFilesystem: true } }),
    ],
    ['an emptyDir without a sign', 'scale-over-zones', false, dir('a', '/a')],
    ['data', 'replicate', false, dir('a', '/data')],
    ['leader election', 'scale-over-zones', true, dir('a', '/data', { args: ['--leader-elect'] })],
    ["a database's console", 'scale-over-zones', true, web(['w1'], { image: 'redis-ui' })],
    ['a shared volume', 'singleton', false, web(['w1'], {}, NFS)],
    ['a shared volume and a leader', 'scale-over-zones', false, web(['w1'], { args: ['--election-id=a'] }, NFS)],
    [
      'an endless toleration',
      'scale-over-zones',
      true,
      web(['w1'], {}, { tolerations: [{ operator: 'Exists', effect: 'NoExecute' }] }),
    ],
    ['a coordinator', 'singleton', false, beside('query')],
    ['a web server beside workers', 'scale-over-zones', true, beside('query-web')],
    ['a tunnel', 'scale-over-zones', false, withoutService(app('edge', ['w1'], { args: ['tunnel', 'run'] }))],
  ])('with %s is %s, with a command: %s', (_, action, hasPatch, objects) => {
    const [first] = judge(objects, db(['w2'])).fixes;
    expect([first?.action, first?.patch !== undefined, first?.subject?.kind]).toEqual([action, hasPatch, 'Deployment']);
  });

  it('is for what most entries need', () => {
    const clients = ['a', 'b'].map((name) => app(name, ['w1'], naming('shared'), EXPOSED));
    expect(judge(...clients, app('shared', ['w2'])).fixes.map(({ subject }) => subject?.name)).toEqual([
      'shared',
      'a',
      'b',
    ]);
  });

  it('keeps its command if a file has no autoscalers and quotas', () =>
    expect(assess({ ...recorded(), objects: recordObjects([...NODES, ...web(['w1'])]) }).fixes[0]?.simulated).toBe(
      true,
    ));

  it('is grouped only with those of the same reason', () => {
    const stores = Object.entries({ a: 'redis', b: 'mysql', c: 'redis' }).map(([name, image]) =>
      app(name, ['w1'], { image }),
    );
    expect(fixGroups(judge(...stores)).map(({ others }) => others)).toEqual([['shop/c (3)'], []]);
  });

  it("is none for a database's operator", () =>
    expect(judge(app('a', ['w1'], { image: 'redis/redis-operator' })).fixes).toEqual([]));

  it('fences for a virtual machine, and leaves its budget alone', () => {
    const cluster = threeZones().app('erp', ['w1'], { kind: 'Guest', transient: true });
    cluster.add('budgets', {
      namespace: 'shop',
      name: 'erp',
      selector: { matchLabels: { app: 'erp' } },
      minAvailable: 1,
    });
    expect(assess(cluster.recording)).toMatchObject({
      applications: [{ outcome: 'unknown' }],
      fixes: [{ action: 'fence' }, { id: 'backup' }],
    });
  });
});

describe('what is missing', () => {
  it.each(['Pod', 'Node'])('the status of a %s is unknown', (kind) => {
    const objects = recordObjects(
      [...NODES, ...web(ALL)].map((one) => (one.kind === kind ? { ...one, status: {} } : one)),
    );
    const { verdict, unknowns } = assess({ ...recorded(), objects });
    expect([verdict, unknowns.some(({ code }) => code === 'no-status')]).toEqual(['unknown', true]);
  });

  it('without Nodes, the advice stays and the caveat is said once', () => {
    const proxy = pod('kube-system/a', 'w1', {}, { containers: [{ name: 'a', image: 'kube-proxy:v1-eksbuild.1' }] });
    const text = screen({
      ...shopRecording(),
      objects: recordObjects([...web(['w1']), ...app('api', ['w2', 'w2']), proxy]),
    });
    expect(text).toMatch(
      /managed[\s\S]*shop\/web .*\(fix 1\)[\s\S]*1\. Run 2 replicas of Deployment shop\/web[\s\S]*kubectl get nodes/,
    );
    expect(text.match(/the nodes were not seen|kubectl .*patch/g)).toEqual(['the nodes were not seen']);
  });

  it('a pod that is named after its node goes with it', () =>
    expect(judge(ALL.map((node) => pod(`shop/guard-${node}`, node))).losses.outages).toBe(0));

  it('a pod network leaves the control plane healthy', () => {
    const cluster = threeZones();
    for (const node of cluster.items('nodes')) Object.assign(node, { ready: false, reason: 'no network plugin' });
    expect(screen(cluster.recording)).toContain('cp1 is not ready: no network plugin');
    expect(screen(cluster.recording)).not.toMatch(/healthy/);
  });

  it('a second node is the headline', () =>
    expect(screen(new Builder().controlPlane('a').recording)).toContain('This cluster has one node'));
});

it('a database with one instance is named by its Service for writes', () => {
  const cluster = threeZones().app('db-rw', ['w1'], { labels: { app: 'db', role: 'primary' } });
  cluster.add('services', { namespace: 'shop', name: 'db-r', selector: { app: 'db' } });
  expect(assess(cluster.recording).applications.map(({ name }) => name)).toEqual(['shop/db-rw']);
});

describe('timings', () => {
  it('cover every controller manager, and name an old toleration', () => {
    const cluster = new Builder().node('w1').node('w2').app('web', ['w1']);
    for (const grace of ['16s', '18s', '20s'])
      cluster.controlPlane(`cp-${grace}`, undefined, {
        'kube-controller-manager': { 'node-monitor-grace-period': grace },
        'kube-apiserver': { 'default-unreachable-toleration-seconds': '20' },
      });
    expect(predictService(cluster.recording, { nodes: ['w1'] }, 'shop/web').seconds).toEqual({ min: 307, max: 345 });
    expect(screen(cluster.recording)).toContain("its toleration is 300 s, not the cluster's 20 s");
    expect(screen(cluster.recording)).not.toContain('assuming');
  });

  it('are called assumed without the flags', () =>
    expect(screen(recorded())).toContain('assuming a node grace period of 50 s'));
});

it('nodes with a balancer of their own survive the endpoint, unless one was joined by hand', () => {
  const cluster = threeZones();
  Object.assign(cluster.recording, {
    apiHost: '10.0.0.99',
    evidence: { endpoint: { host: '10.0.0.99', nodes: ['cp1'] } },
  });
  const outages = () => assess(cluster.recording).losses.outages;
  const daemon = { kind: 'DaemonSet', namespace: 'kube-system', service: false } as const;
  expect(outages()).toBe(2);
  cluster.app('cilium', ALL, { ...daemon, apiHost: '127.0.0.1' });
  expect([outages(), assess(cluster.recording).risks[0]?.code]).toEqual([0, 'kubeconfig-address']);
  cluster.app('api-forwarder', ['w3'], daemon);
  expect(outages()).toBe(2);
});

describe('a baseline of an earlier release', () => {
  const saved = (...risks: object[]) => BASELINE.parse({ scenarios: [], risks, unknowns: [] });

  it('knows its certificate in any wording, and no other', () => {
    const certificates = ['a', 'b'].map((name) => ({ name, notAfter: NOW, source: 'machine' as const }));
    const now = assess({ ...threeZones().recording, evidence: { certificates } });
    for (const risk of now.risks) risk.message = `renew ${risk.subject?.name}`;
    const before = saved({
      code: 'certificate-expiry',
      severity: 'critical',
      message: 'the certificate of a expires in 3 days',
    });
    expect(compare(now, before).added).toEqual(['renew b']);
  });

  it('is compared like a new one', () => {
    const parts = [web(ALL, naming('db-0.db')), db(ALL)];
    expect(compare(judge(...parts), saved()).added).toHaveLength(3);
    expect(compare(judge(...parts), judge()).added).toHaveLength(3);
  });
});
