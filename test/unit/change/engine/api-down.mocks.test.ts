// A run that begins while the API is down: the repair comes first, and what was not confirmed never runs.
import { beforeAll, expect, it, vi } from 'vitest';
import { applyPhases } from '../../../../src/change/engine/apply.ts';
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

async function run(repairs: boolean) {
  const ran: string[] = [];
  const steps = (id: string, effect = () => {}) => [
    { id, lane: 'a', title: id, why: 'test', run: async () => void (ran.push(id) && effect()) },
  ];
  const needsApi = (id: string): Phase => ({ id, title: id, needs: 'api', plan: () => steps(id) });
  const [early, late] = [needsApi('remove-addon'), needsApi('late')];
  const effect = () => Object.assign(cluster, { now: repairs ? healthy : down });
  const repair: Phase = { id: 'repair', title: 'repair', startsApi: true, plan: () => steps('repair', effect) };
  cluster.now = down;
  const options = { rest: [early, repair, late], unconfirmed: [early, late] };
  const tools = makeToolbox(spec, () => healthy);
  return { ran, result: await applyPhases(silentContext(), tools, down, [], options).catch((error) => error) };
}

it('repairs the API, and leaves the other phases to a second plan', async () => {
  expect(await run(true)).toMatchObject({ ran: ['repair'], result: { isUnfinished: true } });
});

it('fails with the reason if the API stays down', async () => {
  const result = { code: 'WAIT_TIMED_OUT', message: expect.stringContaining('no API server is ready') };
  expect(await run(false)).toMatchObject({ ran: ['repair'], result });
});
