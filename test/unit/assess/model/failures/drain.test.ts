import { describe, expect, it } from 'vitest';
import { assess } from '../../../../../src/assess/model/index.ts';
import type { RecordedBudget } from '../../../../../src/assess/recording.ts';
import { assessDrains } from '../../../../helpers/assess/drains.ts';
import {
  type AppOptions,
  type Builder,
  HOSTNAME,
  inDomain,
  lines,
  threeZones,
} from '../../../../helpers/assess/recordings.ts';

const drain = ({ recording }: Builder, node = 'w1') => assessDrains(recording, [node]).flatMap(lines);
const budgeted = (nodes: string[], budget: Partial<RecordedBudget>, options: AppOptions = {}) =>
  threeZones()
    .app('web', nodes, options)
    .add('budgets', { namespace: 'shop', name: 'web', selector: { matchLabels: { app: 'web' } }, ...budget });
const unready = (cluster: Builder, name: string) => {
  Object.assign(cluster.items('pods').find((pod) => pod.name === name) ?? {}, { ready: false });
  return cluster;
};

describe('a drain', () => {
  it('interrupts a single replica for its start, and a volume for its move', () => {
    const cluster = threeZones()
      .app('web', ['w1'])
      .app('db', ['w1'], { kind: 'StatefulSet', claims: ['data'] })
      .volume('data');
    const seconds = assessDrains(cluster.recording, ['w1'])[0]?.impacts.map((impact) => impact.seconds);
    expect(seconds).toEqual([
      { min: 6, max: 105 },
      { min: 1, max: 15 },
    ]);
  });

  it('leaves DaemonSets and the control plane alone', () => {
    expect(drain(threeZones().app('agent', ['cp1'], { kind: 'DaemonSet' }), 'cp1')).toEqual([]);
  });

  it('stops a pod with a local volume for good, and is blocked by a bare pod', () => {
    const cluster = threeZones()
      .app('db', ['w1'], { claims: ['data'] })
      .app('debug', ['w1'], { kind: 'Pod' });
    cluster.volume('data', { source: 'local', nodeAffinity: inDomain(HOSTNAME, 'w1') });
    expect(drain(cluster)).toEqual(['db stays-down local-volume', 'debug blocks bare-pod']);
  });

  it('does not get back a StatefulSet pod that waits for an earlier one', () => {
    const cluster = unready(threeZones().app('db', ['w2', 'w1'], { kind: 'StatefulSet' }), 'db-0');
    expect(drain(cluster)).toEqual(['db stays-down ordered']);
    Object.assign(cluster.items('statefulSets')[0] ?? {}, { podManagementPolicy: 'Parallel' });
    expect(drain(cluster)).toEqual(['db returns single-replica']);
  });

  it('is unknown if budgets were not seen', () => {
    expect(drain(threeZones().app('web', ['w1', 'w2']).forbid('budgets'))).toEqual(['Pods unknown not-seen']);
  });
});

describe('a PodDisruptionBudget', () => {
  const two = ['w1', 'w2'];

  it.each([
    [['w1'], { minAvailable: 1 }, ['web blocks budget']],
    [['w1'], { maxUnavailable: 1 }, ['web returns single-replica']],
    [['w1'], { maxUnavailable: '10%' }, ['web returns single-replica']],
    [two, { minAvailable: 1 }, []],
    [two, { minAvailable: '51%' }, ['web blocks budget']],
    [two, { maxUnavailable: 0 }, ['web blocks budget']],
    [two, { minAvailable: 2, selector: {} }, ['web blocks budget']],
    [two, { minAvailable: 2, selector: undefined }, []],
    [two, { minAvailable: 2, namespace: 'other' }, []],
    [['w1', 'w1'], { minAvailable: 1 }, []],
    [['w1', 'w1'], { maxUnavailable: 2 }, ['web returns all-replicas']],
  ])('for pods on %j with %j: %j', (nodes, budget, expected) => {
    expect(drain(budgeted(nodes, budget))).toEqual(expected);
  });

  it('is used up by a pod that is not ready, which itself may go', () => {
    const cluster = unready(budgeted(two, { minAvailable: 1 }), 'web-1');
    expect([drain(cluster, 'w1'), drain(cluster, 'w2')]).toEqual([['web blocks budget'], []]);
  });

  it('holds unhealthy pods unless its policy lets them go', () => {
    expect(drain(unready(budgeted(['w1'], { minAvailable: 1 }), 'web-0'))).toEqual(['web blocks budget']);
    expect(
      drain(unready(budgeted(['w1'], { minAvailable: 1, unhealthyPodEvictionPolicy: 'AlwaysAllow' }), 'web-0')),
    ).toEqual([]);
  });

  it('blocks the second eviction if the first replacement cannot be scheduled', () => {
    const cluster = budgeted(['w1', 'w1'], { minAvailable: 1 }, { nodeSelector: { [HOSTNAME]: 'w1' } });
    expect(drain(cluster)).toEqual(['web blocks budget-waits', 'web keeps-serving node-affinity']);
  });

  it('blocks a pod that another budget selects too', () => {
    const cluster = budgeted(two, { minAvailable: 1 }).add('budgets', {
      namespace: 'shop',
      name: 'all',
      selector: {},
      minAvailable: 1,
    });
    expect(drain(cluster)).toEqual(['web blocks several-budgets']);
  });

  it('gets the smallest fix, which the model has simulated', () => {
    const fixes = (cluster: Builder) =>
      assess(cluster.recording)
        .fixes.filter(({ patch }) => patch)
        .map(({ id, simulated }) => [id, simulated]);
    expect(fixes(budgeted(['w1'], { minAvailable: 1 }))).toEqual([['spread/Deployment/shop/web', true]]);
    expect(fixes(budgeted(two, { maxUnavailable: 0 }))).toEqual([['budget/shop/web', true]]);
  });
});
