import { describe, expect, it } from 'vitest';
import { agreeTo } from '../../../../src/change/engine/agreement.ts';
import { applyPhases } from '../../../../src/change/engine/apply.ts';
import type { PlanReport } from '../../../../src/change/engine/plan.ts';
import { type Declared, Evidence } from '../../../../src/change/plan/irreversible.ts';
import { EMPTY_OBSERVATION, type Observation } from '../../../../src/cluster/observed.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import type { MachineFacts } from '../../../../src/node/facts/facts.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { kubeadmWorker } from '../../../support/hosts/layouts.ts';

const ctx = recordingContext();
const PODS: Declared = { effect: 'frees-pods', name: 'w1', text: 'db-0 can run twice' };
const lossOf = (claim: string, volume = `pvc-${claim}`, machine = 'w1'): Declared => ({
  effect: 'deletes-data',
  name: `shop/${claim}`,
  text: `shop/${claim} is lost`,
  volume: { name: volume, claim: `shop/${claim}`, machine },
});
const DATA = lossOf('cache');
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
    const agreeing = agreeTo(planWith(PODS, DATA), EMPTY_OBSERVATION, {
      confirm: async () => {},
      evidence: new Evidence(),
    });
    await expect(agreeing).rejects.toMatchObject({ ...REFUSED, data: { confirm: ['w1', 'shop/cache'] } });
  });

  it('needs each name', async () => {
    const confirm = async (_plan: PlanReport, evidence: Evidence) => evidence.confirm(['w1']);
    const agreeing = agreeTo(planWith(PODS, DATA), EMPTY_OBSERVATION, { confirm, evidence: new Evidence() });
    await expect(agreeing).rejects.toMatchObject({ data: { confirm: ['shop/cache'] } });
  });

  it('asks again in a pass that an earlier confirmation covers, but only for this', async () => {
    const asked: number[] = [];
    const confirm = async (plan: PlanReport, evidence: Evidence) => {
      asked.push(plan.phases.length);
      evidence.confirm(['w1']);
    };
    const agreement = { confirm, evidence: new Evidence(), isConfirmed: true };
    for (const plan of [planWith(), planWith(PODS), planWith(PODS)]) await agreeTo(plan, EMPTY_OBSERVATION, agreement);
    expect(asked).toHaveLength(1);
  });
});

describe('a confirmation', () => {
  async function agreed(plan: PlanReport, names: readonly string[], observed: Observation = EMPTY_OBSERVATION) {
    const evidence = new Evidence();
    await agreeTo(plan, observed, { confirm: async () => evidence.confirm(names), evidence });
    return evidence;
  }

  it.each<[string, Declared, Declared]>([
    ['another claim of the machine', DATA, lossOf('ledger')],
    ['a claim that was created again under its name', DATA, lossOf('cache', 'pvc-new')],
    ["the volume's copy on another machine", DATA, lossOf('cache', 'pvc-cache', 'w2')],
    ["the pods of the claim's machine", DATA, PODS],
    ['the data of a machine that is off', PODS, DATA],
    ['the database instance that has the name of the claim', DATA, { ...DATA, volume: undefined }],
  ])('does not cover %s', async (_what, shown, further) => {
    const evidence = await agreed(planWith(shown), [shown.name]);
    const refusal = { ...REFUSED, data: { confirm: [further.name] } };
    await expect(evidence.obtain(ctx, [shown, further])).rejects.toMatchObject(refusal);
    // A plan that has grown is asked for again, with the same --confirm.
    evidence.confirm([shown.name]);
    expect(() => evidence.agree([shown, further])).toThrow(further.text);
    await agreed(planWith(shown, further), [shown.name, further.name]);
  });

  it('covers its volume when the drain strands it, and when its claim has ended with its pod', async () => {
    const evidence = await agreed(planWith({ ...DATA, effect: 'strands-data' }, DATA), ['shop/cache']);
    await expect(evidence.obtain(ctx, [{ ...DATA, name: 'shop/cache@pvc-cache' }])).resolves.toBeUndefined();
  });

  it('does not say that a machine is off which ran when the plan was made', async () => {
    const facts = { layout: kubeadmWorker({ name: 'w1' }) } as MachineFacts;
    const machines = { w1: { name: 'w1', state: 'running', facts } } as const;
    const evidence = await agreed(planWith(), ['w1'], { ...EMPTY_OBSERVATION, machines });
    await expect(evidence.obtain(ctx, [PODS])).rejects.toMatchObject({ data: { confirm: ['w1'], unused: ['w1'] } });
  });

  it('does not give up a claim that the plan moves', async () => {
    const volumes = [{ claim: 'shop/cache', volume: 'pvc-cache', data: 'moved' }];
    const evidence = await agreed({ phases: [{ steps: [{ volumes }] }] } as unknown as PlanReport, ['shop/cache']);
    await expect(evidence.obtain(ctx, [DATA])).rejects.toMatchObject(REFUSED);
  });

  it('covers an effect that no plan can show, so that the command of its refusal works', async () => {
    const evidence = await agreed(planWith(), ['shop/cache']);
    await expect(evidence.obtain(ctx, [DATA])).resolves.toBeUndefined();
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
