// What a plan says about the Services of the nodes that it drains.
import { expect, it } from 'vitest';
import { explainDrain } from '../../../../src/change/applications/explain-drain.ts';
import { explainPlan, planReport } from '../../../../src/change/engine/plan.ts';
import type { Phase, Step } from '../../../../src/change/plan/step.ts';
import { planWarnings } from '../../../../src/cli/screens/plan-screen.ts';
import { EMPTY_OBSERVATION } from '../../../../src/cluster/observed.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import { startApi } from '../../../helpers/api/kube-server.ts';
import { podOn, serviceOf, smallApi } from '../../../helpers/assess/small-api.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

async function planDrains(lists?: Parameters<typeof smallApi>[0]) {
  const ctx = recordingContext();
  const { kube, requests, close } = await startApi(ctx, smallApi(lists));
  const steps = ['w1', 'w2'].map(
    (machine): Step => ({
      ...{ id: machine, lane: machine, machine, title: 'upgrade', why: 'new version', run: async () => {} },
      explain: () => explainDrain(ctx, { fleet: { spec: makeSpec() } as Fleet, kube: async () => kube }, machine),
    }),
  );
  const planned = await explainPlan(ctx, {} as Fleet, [{ phase: { id: 'roll', title: 'Roll' } as Phase, steps }]);
  await close();
  const report = planReport(makeSpec(), EMPTY_OBSERVATION, planned);
  return { steps: report.phases[0]?.steps ?? [], warnings: planWarnings(report), requests };
}

it('names the Services that lose all their endpoints, and reads the cluster once', async () => {
  const { steps, warnings, requests } = await planDrains();
  expect(steps.map(({ interrupts }) => interrupts)).toEqual([['shop/web'], undefined]);
  expect(steps[0]?.details?.at(-2)).toMatch(
    /^interrupts Service shop\/web \(down \d+ to \d+ s\): its only pod is there$/,
  );
  expect(warnings).toEqual(['draining interrupts 1 Service: shop/web']);
  expect(requests.filter(({ path }) => path === '/api/v1/services')).toHaveLength(1);
});

it('shortens the text for many Services, but not the JSON', async () => {
  const apps = Array.from({ length: 20 }, (_, index) => `app${index}`);
  const { steps, warnings } = await planDrains({
    pods: apps.map((app) => podOn(app, 'w1')),
    services: apps.map(serviceOf),
  });
  expect(steps[0]?.interrupts).toHaveLength(20);
  expect(steps[0]?.details).toHaveLength(11);
  expect(steps[0]?.details?.at(-2)).toBe('interrupts 12 more Services');
  expect(warnings).toEqual([expect.stringMatching(/^draining interrupts 20 Services: .* and 13 more$/)]);
});

it('names a PodDisruptionBudget that allows no eviction', async () => {
  const budget = { ...serviceOf('web'), spec: { minAvailable: 1, selector: { matchLabels: { app: 'web' } } } };
  const { steps, warnings } = await planDrains({ poddisruptionbudgets: [budget] });
  expect(warnings).toContainEqual(expect.stringMatching(/^the drain of w1 is blocked by /));
  expect(steps[0]?.details?.at(-2)).toMatch(/^is blocked by .*PodDisruptionBudget web allows no eviction/);
});

it('says once that it does not know, if the Services cannot be listed', async () => {
  const { steps, warnings } = await planDrains({ services: 500 });
  expect(steps[0]?.details).toEqual([
    expect.stringMatching(/^evicts 2 pods/),
    expect.stringMatching(/^at the end, evicts/),
  ]);
  expect(warnings).toEqual([expect.stringMatching(/^it is unknown which Services .*could not list services/)]);
});

it('warns that the plan is incomplete, if the pods cannot be listed', async () => {
  const { steps } = await planDrains({ pods: 500 });
  const warning = expect.stringMatching(/^the plan may omit effects of its steps: .*pods/);
  expect(steps.map(({ warnings }) => warnings)).toEqual([[warning], [warning]]);
});
