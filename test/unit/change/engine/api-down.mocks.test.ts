// A run that begins while the API is down: the repair comes first, and what was not confirmed never runs.
import { beforeAll, expect, it, vi } from 'vitest';
import { PhaseRunner } from '../../../../src/change/engine/apply.ts';
import { runPhases } from '../../../../src/change/engine/pass.ts';
import type { Phase } from '../../../../src/change/plan/step.ts';
import type { Observation } from '../../../../src/cluster/observed.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { unread } from '../../../../src/core/reading.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';
import { makeToolbox } from '../../../helpers/toolbox.ts';

skipPauses(60);
const cluster = vi.hoisted(() => ({ now: undefined as unknown }));
vi.mock('../../../../src/cluster/observe/observe.ts', () => ({ observe: async () => cluster.now }));

const spec = makeSpec();
let healthy: Seen;
let down: Observation;
beforeAll(async () => {
  healthy = await healthyCluster(spec);
  down = { ...healthy, kube: unread('no API server is ready') };
});

async function run(repairs: boolean, first: Observation = down) {
  const ran: string[] = [];
  const steps = (id: string, effect = () => {}) => [
    { id, lane: 'a', title: id, why: 'test', run: async () => void (ran.push(id) && effect()) },
  ];
  const needsApi = (id: string): Phase => ({ id, title: id, needs: 'api', plan: () => steps(id) });
  const [early, late] = [needsApi('remove-addon'), needsApi('late')];
  const effect = () => Object.assign(cluster, { now: repairs ? healthy : down });
  const starter = (id: string): Phase => ({
    id,
    title: id,
    needs: 'best-effort',
    startsApi: true,
    plan: () => steps(id, effect),
  });
  cluster.now = first;
  const rest = [early, starter('start'), starter('roll'), late];
  const tools = makeToolbox(spec, () => healthy);
  const scene = { tools, observed: first, plan: { phases: [], rest }, planned: [] };
  const unconfirmed = first === down ? [early, late] : [late];
  const runner = new PhaseRunner(tools, first, rest);
  return { ran, isDone: await runPhases(silentContext(), runner, scene, unconfirmed).catch((error) => error) };
}

it('ends the repair as soon as the API is back, and leaves the other phases to a second plan', async () => {
  expect(await run(true)).toEqual({ ran: ['start'], isDone: false });
});

it('tries every repair, and fails with the reason if the API stays down', async () => {
  const isDone = { code: 'WAIT_TIMED_OUT', message: expect.stringContaining('no API server is ready') };
  expect(await run(false)).toMatchObject({ ran: ['start', 'roll'], isDone });
});

it('with a working API, keeps the order, and stops before the first phase that was not confirmed', async () => {
  expect(await run(true, healthy)).toEqual({ ran: ['remove-addon', 'start', 'roll'], isDone: false });
});
