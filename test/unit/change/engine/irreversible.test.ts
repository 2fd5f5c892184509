import { describe, expect, it } from 'vitest';
import { agreeTo } from '../../../../src/change/engine/agreement.ts';
import { applyPhases } from '../../../../src/change/engine/apply.ts';
import type { PlanReport } from '../../../../src/change/engine/plan.ts';
import { type Declared, Evidence } from '../../../../src/change/plan/irreversible.ts';
import { EMPTY_OBSERVATION } from '../../../../src/cluster/observed.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const ctx = recordingContext();
const PODS: Declared = { effect: 'frees-pods', name: 'w1', text: 'db-0 can run twice' };
const DATA: Declared = { effect: 'deletes-data', name: 'w2', text: 'w2 loses data' };
const REFUSED = { code: 'CONFIRMATION_NEEDED' };
const planWith = (...irreversible: readonly Declared[]) =>
  ({ phases: [{ steps: [{ irreversible }] }] }) as unknown as PlanReport;

function withFenceDevice(fails = false) {
  const cuts: string[] = [];
  const switchOff = async () => {
    if (fails) throw new QuorateError('FENCE_DEVICE_FAILED', 'no route to the BMC');
    cuts.push('w1');
  };
  return { cuts, effect: { ...PODS, device: 'BMC', switchOff } };
}

describe('a plan that cannot be taken back', () => {
  it('is refused after a plain yes, and the error has every name', async () => {
    const agreeing = agreeTo(planWith(PODS, DATA), { confirm: async () => {}, evidence: new Evidence() });
    await expect(agreeing).rejects.toMatchObject({ ...REFUSED, data: { confirm: ['w1', 'w2'] } });
  });

  it('needs each name', async () => {
    const confirm = async (_plan: PlanReport, evidence: Evidence) => evidence.confirm(['w1']);
    const agreeing = agreeTo(planWith(PODS, DATA), { confirm, evidence: new Evidence() });
    await expect(agreeing).rejects.toMatchObject({ data: { confirm: ['w2'] } });
  });

  it('asks again in a pass that an earlier confirmation covers, but only for this', async () => {
    const asked: number[] = [];
    const confirm = async (plan: PlanReport, evidence: Evidence) => {
      asked.push(plan.phases.length);
      evidence.confirm(['w1']);
    };
    const agreement = { confirm, evidence: new Evidence(), isConfirmed: true };
    for (const plan of [planWith(), planWith(PODS), planWith(PODS)]) await agreeTo(plan, agreement);
    expect(asked).toHaveLength(1);
  });
});

describe('a trusted fence device', () => {
  it('switches its machine off once, and that is evidence for the rest of the command', async () => {
    const [evidence, { cuts, effect }] = [new Evidence(), withFenceDevice()];
    evidence.agree([effect]);
    await expect(evidence.obtain(ctx, [PODS])).rejects.toMatchObject(REFUSED);
    for (const one of [effect, effect, PODS]) await evidence.obtain(ctx, [one]);
    expect(cuts).toEqual(['w1']);
    await expect(evidence.obtain(ctx, [{ ...DATA, name: 'w1' }])).rejects.toMatchObject(REFUSED);
  });

  it('is not used unless the plan has shown it, or while another name is missing', async () => {
    const [evidence, { cuts, effect }] = [new Evidence(), withFenceDevice()];
    await expect(evidence.obtain(ctx, [effect])).rejects.toMatchObject({ data: { confirm: ['w1'] } });
    evidence.agree([effect]);
    await expect(evidence.obtain(ctx, [effect, DATA])).rejects.toMatchObject(REFUSED);
    expect(cuts).toEqual([]);
  });

  it('is no evidence if it fails, and does not block a person who has seen the machine off', async () => {
    const [evidence, { effect }] = [new Evidence(), withFenceDevice(true)];
    evidence.agree([effect]);
    await expect(evidence.obtain(ctx, [effect])).rejects.toMatchObject({ code: 'FENCE_DEVICE_FAILED' });
    evidence.confirm(['w1']);
    await expect(evidence.obtain(ctx, [effect])).resolves.toBeUndefined();
  });
});

it('a step that has become irreversible since the plan does not run', async () => {
  const { tools } = recordingTools(makeSpec());
  const ran: string[] = [];
  const irreversible = async (_ctx: unknown, _tools: unknown, isDue: boolean) => (isDue ? [PODS] : []);
  const step = { id: 'node', lane: 'w1', title: '', why: '', irreversible, run: async () => ran.push('node') };
  const apply = () => applyPhases(ctx, tools, EMPTY_OBSERVATION, [{ id: 'remove', title: '', plan: () => [step] }]);
  await expect(apply()).rejects.toMatchObject(REFUSED);
  expect(ran).toEqual([]);
  tools.run.evidence.confirm(['w1']);
  await apply();
  expect(ran).toEqual(['node']);
});
