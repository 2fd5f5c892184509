// Prediction against reality: drills with --watch cut the power of a zone and of each worker. Every Service must keep
// serving, return or stay down as the model of `quorate assess` predicted. Times are printed, not asserted.
import { execa } from 'execa';
import { beforeAll, expect, it } from 'vitest';
import { resourcesOf } from '../../src/assess/collect/values.ts';
import type { V1Node, V1Pod } from '../../src/cluster/kube/api-types.ts';
import type { DrillReport } from '../../src/drills/judging/report-model.ts';
import { derivedSeed } from '../../src/drills/planning/select.ts';
import { createRandom } from '../../src/drills/planning/targets.ts';
import { BASE, FIVE_MINUTES, NODE_PORT, objectsOf, SHOP, type Shape, shapes } from '../support/applications/shop.ts';
import { expectHealthy } from '../support/checks/health.ts';
import { LAUNCHER, mustRun, quorate } from '../support/cli.ts';
import { clusterFile } from '../support/clusters.ts';
import { buildForSuite } from '../support/suite-cluster.ts';
import { until } from '../support/wait.ts';

const FILE = clusterFile('prediction');
/** The Service `single`, through cp3, which no drill hits. */
const SINGLE_URL = `http://10.147.0.13:${NODE_PORT}/health`;
const WORKERS = 2;

const kubectl = async (args: readonly string[], input = '') =>
  (await execa(LAUNCHER, ['-f', FILE, 'kubectl', '-n', SHOP, ...args], { input })).stdout;
const get = async <T>(...args: readonly string[]) => JSON.parse(await kubectl(['get', ...args, '-o', 'json'])) as T;
const apply = (items: readonly object[]) =>
  kubectl(['apply', '-f', '-'], JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));

let running: Shape[] = [];

beforeAll(() => buildForSuite('prediction', FILE));
beforeAll(async () => {
  const { status } = await get<V1Node>('node', 'w1');
  running = shapes(resourcesOf(status?.allocatable).memory ?? 0);
  await apply([...BASE, ...running.flatMap(objectsOf)]);
});

/** Waits until each shape has all its pods, and no others. */
async function settle(): Promise<void> {
  const isSettled = async () => {
    const { items } = await get<{ items: V1Pod[] }>('pods');
    for (const shape of running) {
      const pods = items.filter(({ metadata }) => metadata?.labels?.app === shape.name);
      if (shape.kind === 'Pod' && pods.length === 0) await apply(objectsOf(shape));
      const ready = pods.map(
        ({ metadata, status }) =>
          !metadata?.deletionTimestamp && status?.conditions?.find(({ type }) => type === 'Ready')?.status,
      );
      const wanted = shape.kind === 'DaemonSet' ? WORKERS : (shape.replicas ?? 1);
      expect(ready, shape.name).toEqual(Array(wanted).fill('True'));
    }
    return true;
  };
  await until('all pods are ready', isSettled, { everyMs: 3_000 });
  await expectHealthy(FILE);
}

/** Runs a drill that watches every Service, prints its report, and compares. Returns what was measured, by name. */
async function expectAsPredicted(targets: readonly string[], ...drill: readonly string[]) {
  await settle();
  const services = [...running.map(({ name }) => `service/${SHOP}/${name}`), 'service/kube-system/kube-dns'];
  const watches = [...services, SINGLE_URL].flatMap((watch) => ['--watch', watch]);
  const args = ['drill', 'run', ...drill, ...watches, '--light-probes', '--yes', '-f', FILE, '-o', 'json'];
  const { exitCode, stdout, stderr } = await quorate(args);
  // The verdict is about times, which depend on this host.
  expect([0, 8, 9], `${stderr}\n${stdout}`).toContain(exitCode);
  const report = JSON.parse(stdout) as DrillReport;
  process.stdout.write(`${(await quorate(['drill', 'report', ...report.runs])).stdout}\n`);
  const { faults = [], watched = [], error } = report.scenarios[0]?.runs[0] ?? {};
  expect.soft(error).toBeUndefined();
  expect.soft(faults[0]?.targets).toEqual(targets);
  const outcomes = (side: 'predicted' | 'measured') =>
    Object.fromEntries(watched.map((one) => [one.name.replace(`service/${SHOP}/`, ''), one[side].outcome]));
  const { [SINGLE_URL]: byUrl, ...measured } = outcomes('measured');
  const { [SINGLE_URL]: _, ...predicted } = outcomes('predicted');
  // Nothing tells the model whether these two members need a majority. They do not.
  expect.soft(predicted).toEqual({ ...measured, 'stateful-pair': 'unknown' });
  expect.soft(measured['stateful-pair']).toBe('keeps-serving');
  expect.soft(Object.keys(measured)).toHaveLength(services.length);
  expect.soft(new Set(Object.values(measured))).toEqual(new Set(['keeps-serving', 'returns', 'stays-down']));
  expect.soft(byUrl).toBe(measured.single);
  return measured;
}

// Pods that can move start on w1, and each failure sends them to the target of the next.
it('predicts the loss of a zone', async () => {
  let seed = 0;
  while (createRandom(derivedSeed(seed, 'zone-power-off', 1)).some(['a', 'b', 'c'], 1)[0] !== 'a') seed++;
  const measured = await expectAsPredicted(['cp1', 'w1'], 'zone-power-off', '--seed', String(seed));
  expect(measured['zonal-volume']).toBe('stays-down');
});

it('predicts the loss of w2', async () => {
  const measured = await expectAsPredicted(['w2'], 'worker-power-off', '--target', 'w2');
  expect(measured['local-volume']).toBe('stays-down');
});

it('predicts the loss of w1, with a pod that waits five minutes', async () => {
  running = [...running, FIVE_MINUTES];
  await apply(objectsOf(FIVE_MINUTES));
  // After the loss of their zone they went to the first node that came back. Their replacements prefer w1.
  await kubectl(['delete', 'pods', '-l', 'app in (zonal-volume,zone-exclusive)']);
  const measured = await expectAsPredicted(['w1'], 'worker-power-off', '--target', 'w1');
  expect(measured).toMatchObject({ 'five-minutes': 'returns', 'zonal-volume': 'returns' });
});

it('completes the names of Services after --watch', async () => {
  const words = ['__complete', '--', 'drill', 'run', '-f', FILE, '--watch', `service/${SHOP}/pair-`];
  // Completion gives up after three seconds.
  const offered = await until('completion responds', async () => (await mustRun(words)).stdout || undefined);
  expect(offered.split('\n')).toEqual(['apart', 'spread', 'together'].map((name) => `service/${SHOP}/pair-${name}`));
});
