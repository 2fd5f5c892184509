// Turns a plan into the data of its file.
import { randomBytes } from 'node:crypto';
import manifest from '../../../../package.json' with { type: 'json' };
import type { Context } from '../../../core/context.ts';
import { hasJoined } from '../../../node/facts/joined.ts';
import type { OpenCluster } from '../../open/open-cluster.ts';
import type { Target } from '../../plan/step.ts';
import type { PlannedPhase } from '../plan.ts';
import { clusterKeys, type Digest, digestWith, keyIdOf } from './digests.ts';
import { effectsOf } from './effects.ts';
import type { SavedPlan, SavedStep } from './file.ts';
import { inputsOf } from './inputs.ts';

/** `explained`: from explainPlan. `options`: those of `up` that add steps. */
export async function toSavedPlan(
  ctx: Context,
  cluster: OpenCluster,
  explained: readonly PlannedPhase[],
  options: readonly string[],
): Promise<SavedPlan> {
  const { fleet, observed } = cluster;
  const salt = randomBytes(16).toString('hex');
  const [key] = clusterKeys(observed);
  const digest = digestWith(salt, key);
  const joining = fleet.spec.machines.filter(({ name }) => {
    const { state, facts } = observed.machines[name] ?? {};
    return state === 'absent' || (facts !== undefined && facts.cluster === undefined && !hasJoined(facts));
  });
  return {
    cluster: fleet.spec.name,
    quorate: manifest.version,
    options: [...options],
    salt,
    keyId: key && keyIdOf(salt, key),
    inputs: await digestInputs(ctx, cluster, digest),
    joining: joining.map(({ name }) => name),
    unreachable: Object.values(observed.machines).flatMap(({ name, state }) => (state === 'unreachable' ? name : [])),
    steps: await savedSteps(ctx, explained, digest),
  };
}

export async function digestInputs(
  ctx: Context,
  { fleet, observed }: OpenCluster,
  digest: Digest,
): Promise<SavedPlan['inputs']> {
  const inputs = await inputsOf(ctx, fleet.spec, observed);
  return Promise.all(inputs.map(async ([name, value]) => ({ name, digest: value && (await digest(name + value)) })));
}

/** Omits the steps that only prepare the operator's host. */
export function savedSteps(ctx: Context, planned: readonly PlannedPhase[], digest: Digest): Promise<SavedStep[]> {
  const saveTarget = async ({ name, from, to = '', byHand }: Target) => ({
    name,
    state: from === undefined ? 'absent' : await digest(JSON.stringify([name, from, to])),
    byHand: byHand && (await digest(name + byHand)),
  });
  const steps = planned.flatMap(({ phase, steps }) =>
    steps
      .filter((step) => (step.isImplied ?? phase.isImplied) !== 'on-this-host')
      .map(async (step) => ({
        id: step.id,
        phase: phase.title,
        machine: step.machine,
        title: ctx.redactor.redact(step.title),
        targets: step.targets && (await Promise.all(step.targets.map(saveTarget))),
        effects: effectsOf(step),
      })),
  );
  return Promise.all(steps);
}
