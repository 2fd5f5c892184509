// The end of a run. The simulated scheduler takes the first node without a taint, so every roll crowds.
import { describe, expect, it } from 'vitest';
import { buildModel } from '../../../../src/assess/model/build.ts';
import { movedWorkload, nextBatch, spreadsOf, whyNotMoved } from '../../../../src/assess/model/crowding.ts';
import { rebalanceAll } from '../../../../src/change/applications/rebalance.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import { type AppOptions, Builder, HOSTNAME, ZONE } from '../../../helpers/assess/recordings.ts';
import { SimulatedApi } from '../../../helpers/simulated-cluster/api.ts';
import type { App } from '../../../helpers/simulated-cluster/applications.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';
import { roll, toolsOn, WORKERS } from './scene.ts';

skipPauses();

const TWO = ['w1', 'w2'];
const WEB = 'Deployment shop/web';
const web = (more: Partial<App> = {}): App => ({ name: 'web', nodes: TWO, startMs: 2_000, ...more });
const afterLastNode = ({ log }: SimulatedApi) => log.slice(log.findLastIndex((line) => line.endsWith('uncordon')));
const evictions = (api: SimulatedApi) => afterLastNode(api).filter((line) => line.startsWith('evict')).length;
const taints = ({ nodes }: SimulatedApi) => Object.values(nodes).flatMap(({ spec }) => spec?.taints ?? []);

describe('a run', () => {
  it('spreads what it has crowded with one eviction each, and nothing else', async () => {
    const others = [web({ name: 'many', nodes: [...TWO, ...TWO] }), web({ name: 'together', nodes: ['w2', 'w2'] })];
    const api = new SimulatedApi(TWO, [web({ minAvailable: 1 }), ...others]);
    const { rebalanced, newRisks } = await roll(api, TWO);
    expect([rebalanced?.toSorted(), newRisks]).toEqual([['Deployment shop/many', WEB], undefined]);
    expect(['web', 'many', 'together'].map((name) => api.apps.nodesOf(name))).toEqual([
      'w1 w2',
      'w1 w1 w1 w2',
      'w1 w1',
    ]);
    expect([evictions(api), api.apps.fewest.web, taints(api), api.maps]).toEqual([2, 1, [], {}]);
  });

  it('waits for pods that are replaced after the last drain', async () => {
    const api = new SimulatedApi(TWO, [web()]);
    const { rebalanced, newRisks } = await roll(api, TWO, {}, {}, () => api.apps.restart('web', 0, 20_000));
    expect([rebalanced, newRisks]).toEqual([[WEB], undefined]);
  });

  it('restores zones and nodes with the same eviction', async () => {
    const api = new SimulatedApi(WORKERS, [web({ nodes: ['w1', 'w3'] })]);
    for (const name of WORKERS)
      Object.assign(api.nodes[name]?.metadata ?? {}, { labels: { [ZONE]: name === 'w3' ? 'b' : 'a' } });
    await roll(api, WORKERS);
    expect([api.apps.nodesOf('web'), evictions(api)]).toEqual(['w1 w3', 1]);
  });

  const optOut = { annotations: { 'karpenter.sh/do-not-disrupt': 'true' } };
  it.each<[string, Partial<App>, boolean, number]>([
    ['turns rebalancing off', {}, false, 0],
    ['has pods with an identity', { kind: 'StatefulSet' }, true, 0],
    ['the annotation karpenter.sh/do-not-disrupt', { podMetadata: optOut }, true, 0],
    ['chose the same place again', { podSpec: { tolerations: [{ operator: 'Exists' }] } }, true, 1],
  ])('names a new risk: %s', async (reason, more, rebalance, evicted) => {
    const api = new SimulatedApi(TWO, [web(more)]);
    const { newRisks, rebalanced } = await roll(api, TWO, { rebalance });
    expect(newRisks).toMatchObject([
      { kind: 'replicas', topology: 'node', domain: 'w1', reason: expect.stringContaining(reason) },
    ]);
    expect([rebalanced, evictions(api), taints(api), api.maps]).toEqual([undefined, evicted, [], {}]);
  });

  it('names a majority that has come to depend on one node', async () => {
    const api = new SimulatedApi(WORKERS, [web({ kind: 'StatefulSet', nodes: WORKERS })]);
    expect((await roll(api, ['w3'])).newRisks).toMatchObject([{ kind: 'majority', domain: 'w1' }]);
  });

  it.each([1, 2, 3, 4, 5, 6, 7])(
    'that is killed %i changes after its last node is finished by the next',
    async (changes) => {
      const api = new SimulatedApi(TWO, [web()]);
      api.onRequest = () => {
        if (api.log.includes('w2: uncordon') && afterLastNode(api).length >= changes)
          throw new QuorateError('ABORTED', 'killed');
      };
      expect((await roll(api, ['w2'])).error?.code).toBe('ABORTED');
      api.onRequest = () => {};
      const { error, newRisks } = await roll(api, []);
      expect([error, newRisks, api.apps.nodesOf('web'), evictions(api), taints(api), api.maps]).toEqual([
        undefined,
        undefined,
        'w1 w2',
        1,
        [],
        {},
      ]);
    },
  );

  it('stops when the replacement does not start, and keeps the other replica', async () => {
    const app = web();
    const api = new SimulatedApi(TWO, [app]);
    api.onChange = (line) => line === 'w2: uncordon' && Object.assign(app, { startMs: Infinity });
    const { error } = await roll(api, ['w2'], { timeout: '20s' });
    expect([error?.code, api.apps.ready('web'), taints(api)]).toEqual(['APPLICATIONS_NOT_READY', 1, []]);
  });
});

it('up --rebalance spreads what no run has crowded, and says why a workload stays', async () => {
  const nodes = ['w1', 'w1'];
  const api = new SimulatedApi(TWO, [web({ nodes, minAvailable: 1 }), web({ name: 'db', nodes, kind: 'StatefulSet' })]);
  const { ctx, tools } = toolsOn(api, { rebalance: false });
  expect(await rebalanceAll(ctx, tools)).toEqual({ rebalanced: [WEB] });
  expect([api.apps.nodesOf('web'), api.apps.nodesOf('db'), taints(api), api.maps]).toEqual(['w1 w2', 'w1 w1', [], {}]);
  expect(JSON.stringify(ctx.events)).toContain('StatefulSet shop/db stays on w1');
  expect(await rebalanceAll(ctx, tools)).toEqual({});
});

function judge({ recording }: Builder) {
  const cluster = buildModel(recording);
  const crowded = spreadsOf(cluster).filter(({ crowdedIn }) => crowdedIn !== undefined);
  const batch = nextBatch(cluster, crowded);
  return {
    reasons: crowded.flatMap((spread) => whyNotMoved(cluster, spread) ?? []).join('\n'),
    moved: batch?.spreads.map(movedWorkload),
    avoided: batch?.avoided.map(({ name }) => name),
  };
}
const twoNodes = () => new Builder().node('w1').node('w2');

describe('the model', () => {
  const filler = { requests: { cpu: 3500 } };
  it.each<[string, AppOptions, AppOptions?]>([
    ['no other node fits', { nodeSelector: { [HOSTNAME]: 'w1' } }],
    ['no other node fits', { requests: { cpu: 1000 } }, filler],
    ['no other node fits', { requests: { cpu: 1000 }, priority: 1000 }, filler],
    ['has a volume', { claims: ['uploads'] }],
    ['runs redis', { images: ['redis:7'], storage: ['emptyDir'] }],
    ['cannot predict', { schedulerName: 'volcano' }],
  ])('evicts nothing: %s, %j', (reason, options, other = {}) => {
    const builder = twoNodes().app('web', ['w1', 'w1'], options).app('other', ['w2'], other);
    expect(judge(builder)).toEqual({ reasons: expect.stringContaining(reason) });
  });

  it('does not give the same room to two pods', () => {
    const large = { requests: { cpu: 400 } };
    const builder = twoNodes().app('web', ['w1', 'w1'], large).app('api', ['w1', 'w1'], large);
    expect(judge(builder.app('other', ['w2'], filler)).moved).toEqual([WEB]);
  });

  it('finds nothing wrong with more replicas than nodes', () => {
    expect(judge(twoNodes().app('web', ['w1', 'w1', 'w1', 'w2']))).toEqual({ reasons: '' });
  });

  function withDatabases(builder: Builder, ...databases: readonly (readonly string[])[]): Builder {
    for (const [at, nodes] of databases.entries())
      for (const [index, node] of nodes.entries()) {
        const labels = { 'cnpg.io/instanceRole': index === 0 ? 'primary' : 'replica' };
        const owner = { kind: 'Cluster', name: `db${at}` };
        builder.add('pods', { namespace: 'shop', name: `db${at}-${index}`, node, ready: true, labels, owner });
      }
    const labels = { 'app.kubernetes.io/name': 'cloudnative-pg' };
    return builder.app('cnpg', ['w1'], { labels, storage: ['emptyDir'] });
  }

  it('moves an operator away from all its primaries, or not at all', () => {
    const crossed = [TWO, ['w2', 'w1']];
    expect(judge(withDatabases(twoNodes(), TWO))).toMatchObject({ moved: ['Deployment shop/cnpg'], avoided: ['w1'] });
    expect(judge(withDatabases(twoNodes().node('w3'), ...crossed)).avoided).toEqual(TWO);
    expect(judge(withDatabases(twoNodes(), ...crossed))).toEqual({
      reasons: 'no node without a primary fits the operator',
    });
  });
});
