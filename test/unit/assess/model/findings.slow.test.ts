import { describe, expect, it } from 'vitest';
import { assess, assessLoss, predictService } from '../../../../src/assess/model/index.ts';
import type { Kind } from '../../../../src/assess/recording.ts';
import { eks } from '../../../helpers/assess/distributions.ts';
import { assessDrains } from '../../../helpers/assess/drains.ts';
import { largeCluster } from '../../../helpers/assess/large-cluster.ts';
import { randomCase } from '../../../helpers/assess/random-cases.ts';
import {
  Builder,
  HOSTNAME,
  impactOn,
  lines,
  scenarioFor,
  threeZones,
  ZONE,
} from '../../../helpers/assess/recordings.ts';

const DNS = { namespace: 'kube-system', labels: { 'k8s-app': 'kube-dns' } };
const shop = () =>
  threeZones().app('kube-dns', ['w1', 'w1'], DNS).app('web', ['w2']).app('blog', ['w2'], { namespace: 'blog' });
const ALL_KINDS = Object.keys(new Builder().recording.objects) as Kind[];

describe('the findings', () => {
  it('count the failures, and group those with equal impacts', () => {
    const { verdict, losses, drains, scenarios } = assess(shop().recording);
    expect({ verdict, losses, drains }).toEqual({
      verdict: 'at-risk',
      losses: { total: 9, outages: 4, staysDown: 0, blocked: 0, unknown: 0 },
      drains: { total: 6, outages: 2, staysDown: 0, blocked: 0, unknown: 0 },
    });
    expect(scenarios.filter(({ kind }) => kind === 'node').map(({ names }) => names)).toEqual([
      ['w2'],
      ['w1'],
      ['cp1', 'cp2', 'cp3', 'w3'],
    ]);
  });

  it('say in one line that the only zone takes everything', () => {
    const cluster = new Builder().controlPlane('cp1', 'a').node('w1', 'a').app('web', ['w1']);
    expect(lines(scenarioFor(assessLoss(cluster.recording, { zones: ['a'] }), 'combination'))).toEqual([
      'Nodes stays-down all-nodes',
    ]);
  });

  it('name the routes of a Service, and all routes of an ingress controller', () => {
    const cluster = shop().app('traefik', ['w3'], { namespace: 'edge' });
    Object.assign(cluster.items('services').at(-1) ?? {}, { type: 'LoadBalancer', external: ['192.0.2.1'] });
    cluster.add('ingresses', {
      kind: 'Ingress',
      namespace: 'shop',
      name: 'front',
      hosts: ['shop.example.com'],
      backends: ['shop/web'],
      addresses: ['192.0.2.1'],
    });
    cluster.add('routes', { kind: 'HTTPRoute', namespace: 'shop', name: 'api', backends: ['shop/web'] });
    const routes = (node: string, name: string) =>
      impactOn(scenarioFor(assess(cluster.recording), 'node', node), name)?.routes?.map((route) => route.name);
    expect([routes('w2', 'web'), routes('w3', 'traefik')]).toEqual([['front', 'api'], ['front']]);
  });

  it('are narrowed to a namespace, and keep DNS', () => {
    const { scenarios, fixes } = assess(shop().recording, { namespaces: ['shop'] });
    expect(new Set(scenarios.flatMap(({ impacts }) => impacts.map(({ subject }) => subject.name)))).toEqual(
      new Set(['web', 'kube-dns']),
    );
    expect(fixes.map(({ id }) => id).join()).not.toContain('blog');
  });

  it.each(['pods', 'deployments', 'services', 'namespaces'] as const)(
    'list, and do not count, what is accepted on %s',
    (kind) => {
      const cluster = eks().app('web', ['ip3']).add('namespaces', { name: 'shop', labels: {} });
      Object.assign(cluster.items(kind).at(-1) ?? {}, { accepted: 'a demo' });
      const findings = assess(cluster.recording);
      expect(impactOn(scenarioFor(findings, 'node', 'ip3'), 'web')).toMatchObject({
        outcome: 'returns',
        accepted: 'a demo',
      });
      expect(findings).toMatchObject({ verdict: 'survives', losses: { outages: 0 } });
    },
  );

  it('refuse names that the cluster does not have', () => {
    const { recording } = shop();
    expect(() => assessLoss(recording, { nodes: ['w9'] })).toThrow('the cluster has no node w9');
    expect(() => assessLoss(recording, { zones: ['z'] })).toThrow('the cluster has no zone z');
    expect(() => assessDrains(recording, ['constructor'])).toThrow('the cluster has no node constructor');
    expect(() => predictService(recording, { nodes: ['w1'] }, 'shop/wbe')).toThrow(
      expect.objectContaining({ code: 'USAGE', hint: 'did you mean shop/web?' }),
    );
    expect(() => assess(recording, { namespaces: ['shpo'] })).toThrow('the cluster has no namespace shpo');
  });
});

describe('fixes', () => {
  it('come in the order of their effect, with a patch that was simulated', () => {
    const [first, ...others] = assess(shop().recording).fixes;
    expect(first).toMatchObject({
      title: 'Spread Deployment kube-system/kube-dns over zones',
      failures: 2,
      drains: 1,
      note: expect.stringContaining('kubeadm upgrade resets it'),
    });
    expect(others.map(({ title, simulated }) => [title, simulated]).slice(0, 2)).toEqual([
      ['Run 2 replicas of Deployment blog/blog, spread over zones', true],
      ['Run 2 replicas of Deployment shop/web, spread over zones', true],
    ]);
  });

  it('have no patch if the new pods do not fit beside the old ones', () => {
    const cluster = threeZones()
      .app('web', ['w1'], { requests: { cpu: 2000 } })
      .app('api', ['w1'], { requests: { cpu: 2000 } });
    cluster
      .app('big', ['w2'], { requests: { cpu: 4000 }, kind: 'DaemonSet' })
      .app('half', ['w3'], { requests: { cpu: 2000 }, kind: 'DaemonSet' });
    const spreads = assess(cluster.recording).fixes.filter(({ id }) => id.startsWith('spread/'));
    expect(spreads.map(({ patch, note }) => [patch, note])).toEqual([
      [undefined, expect.stringContaining('add capacity')],
      [undefined, expect.stringContaining('add capacity')],
    ]);
  });

  it('never add a replica to a ReadWriteOnce volume', () => {
    const { fixes } = assess(
      threeZones()
        .app('db', ['w1'], { claims: ['data'] })
        .volume('data').recording,
    );
    expect(fixes.filter(({ patch }) => patch)).toEqual([]);
    expect(fixes[0]?.title).toContain('each with its own copy of the data');
  });

  it.each([
    ['toleration', ['w1'], { tolerations: [{ operator: 'Exists', effect: 'NoExecute' }] }],
    [
      'spread-policy',
      ['w1', 'w2', 'w3'],
      {
        spread: [
          {
            maxSkew: 1,
            topologyKey: ZONE,
            whenUnsatisfiable: 'DoNotSchedule',
            labelSelector: { matchLabels: { app: 'web' } },
          },
        ],
      },
    ],
  ])('include a simulated patch of the %s', (kind, nodes, options) => {
    const { fixes } = assess(threeZones().app('web', nodes, options).recording);
    expect(fixes.find(({ id }) => id.startsWith(`${kind}/`))).toMatchObject({ simulated: true });
  });
});

describe('what was not seen', () => {
  it.each(ALL_KINDS.filter((kind) => !/autoscalers|quotas|gateways/.test(kind)))('is never fine: %s', (kind) => {
    const { verdict, unknowns } = assess(eks().forbid(kind).recording);
    expect(verdict).toBe('unknown');
    expect(unknowns[0]).toMatchObject({ kind, permission: `list ${kind}` });
  });

  it('leaves a useful answer with only pods and nodes', () => {
    const cluster = shop()
      .app('db', ['w3'], { claims: ['data'] })
      .forbid(...ALL_KINDS.filter((kind) => kind !== 'pods' && kind !== 'nodes'));
    const findings = assess(cluster.recording);
    expect(scenarioFor(findings, 'node', 'w1').impacts).toMatchObject([
      { subject: { kind: 'Deployment', name: 'kube-dns' }, role: 'dns', outcome: 'returns' },
    ]);
    expect(lines(scenarioFor(findings, 'node', 'w3'))).toEqual(['db unknown volume']);
    expect(scenarioFor(findings, 'cold-start').outcome).toBe('unknown');
  });

  it('promises no return without the nodes, or without the pods of other namespaces', () => {
    const partial = shop();
    Object.assign(partial.recording.objects.pods ?? {}, { namespaces: ['shop', 'kube-system'] });
    for (const { recording } of [shop().forbid('nodes'), partial])
      expect(predictService(recording, { nodes: ['w2'] }, 'shop/web')).toMatchObject({
        outcome: 'unknown',
        stops: true,
      });
  });

  it('gives findings for a recording without objects', () => {
    expect(assess({ version: 1, recordedAt: '2026-01-01T00:00:00Z', objects: {} })).toMatchObject({
      verdict: 'unknown',
      nodes: [],
    });
  });
});

describe('for random clusters', () => {
  const cases = Array.from({ length: 60 }, (_, index) => randomCase(index + 1));

  it('the findings are JSON, refer only to listed fixes, and leave the recording unchanged', () => {
    for (const { builder } of cases) {
      const before = JSON.stringify(builder.recording);
      const findings = assess(builder.recording);
      expect(JSON.parse(JSON.stringify(findings))).toEqual(findings);
      const used = [...findings.scenarios.flatMap(({ impacts }) => impacts), ...findings.risks].flatMap(
        ({ fixes }) => fixes,
      );
      expect(new Set(used)).toEqual(new Set(findings.fixes.map(({ id }) => id)));
      expect(JSON.stringify(builder.recording)).toBe(before);
    }
  });

  it('the order of the recorded objects changes no outcome', () => {
    for (const { builder } of cases) {
      const outcomes = () => assess(builder.recording).scenarios.map((scenario) => [scenario.names, lines(scenario)]);
      const before = outcomes();
      for (const kind of ALL_KINDS) builder.items(kind).reverse();
      expect(outcomes()).toEqual(before);
    }
  });
});

describe('the loss of a large zone, where pods share proofs', () => {
  /** 40 nodes in each of two zones. Zone b is empty, and has 4000 mCPU free on each node. */
  const withPods = (perNode: number, cpu: number, options = {}) => {
    const cluster = new Builder();
    cluster.recording.serverVersion = 'v1.34.1-eks-1';
    const names = Array.from({ length: 40 }, (_, index) => `a${index}`);
    for (const name of names) cluster.node(name, 'a').node(`b-${name}`, 'b');
    for (const name of names)
      for (let index = 0; index < perNode; index++) cluster.app(`${name}-${index}`, [name], { requests: { cpu } });
    return cluster.app('web', ['a0'], { requests: { cpu: 1000 }, ...options });
  };
  const outcome = ({ recording }: Builder) => predictService(recording, { zones: ['a'] }, 'shop/web').outcome;

  it('returns only if the other pods cannot fill every node', () => {
    expect(outcome(withPods(5, 500))).toBe('returns');
    // Seven pods on each node leave 850 mCPU.
    expect(outcome(withPods(7, 450))).toBe('unknown');
  });

  it('counts the nodes that anti-affinity excludes', () => {
    const podAntiAffinity = [{ topologyKey: HOSTNAME, labelSelector: { matchLabels: { app: 'db' } } }];
    const dbOn = (count: number) =>
      withPods(5, 500, { podAntiAffinity }).app(
        'db',
        Array.from({ length: count }, (_, index) => `b-a${index}`),
      );
    // 200 pods can fill 28 nodes with seven each.
    expect([2, 12].map((count) => outcome(dbOn(count)))).toEqual(['returns', 'unknown']);
  });

  it('recognises most returns of a half-full cluster', () => {
    const { impacts } = scenarioFor(assessLoss(largeCluster(90), { zones: ['a'] }), 'combination');
    // Whether a StatefulSet needs a majority or all members is not a question of room.
    const count = (wanted: string) =>
      impacts.filter(({ outcome, cause }) => outcome === wanted && !cause.startsWith('maybe-')).length;
    expect(count('returns')).toBeGreaterThan(5 * count('unknown'));
  });
});
