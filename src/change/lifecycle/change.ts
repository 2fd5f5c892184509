// Changes one running machine: takes it out, changes it or rolls it back, and brings it back.
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../../spec/types.ts';
import { explainDrain } from '../applications/explain-drain.ts';
import type { Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { incompletePlan } from '../plan/warnings.ts';
import type { Attempt, Change } from './backend.ts';
import { abandon, bringBack, canDrain, modeFor, type Outage, takeOut } from './out-of-service.ts';

export function changeStep(
  spec: ClusterSpec,
  observed: Observation,
  machine: MachineSpec,
  change: Change,
  lane: string,
): Step {
  const { name } = machine;
  const { title, why, details, targets, disruption } = change;
  const drainOf = async (ctx: Context, { fleet }: Pick<Toolbox, 'fleet'>) => {
    const drain = await change.drain(ctx, fleet);
    return drain?.isNeeded || canDrain(observed, machine) ? drain : undefined;
  };
  return {
    id: `${name}/${change.id}`,
    lane,
    machine: name,
    title,
    why,
    details,
    targets,
    disruption,
    ...(isNode(machine) ? { replacesPods: true as const } : {}),
    explain: async (ctx, tools) => {
      const isDrained = (await drainOf(ctx, tools)) !== undefined;
      return [
        ...((await change.explain?.(ctx, tools, isDrained)) ?? []),
        ...(isDrained ? await explainDrain(ctx, tools, name).catch(incompletePlan) : []),
      ];
    },
    run: async (ctx, tools) => {
      const stops = await change.prepare(ctx, tools);
      const about = { machine, what: title, disruption, mode: modeFor(spec, observed, machine) };
      await changeMachine(ctx, tools, { ...about, ...stops, drain: await drainOf(ctx, tools) }, change);
    },
  };
}

/** Throws ROLLED_BACK, NODE_NOT_GOOD, and the errors of takeOut and bringBack. */
async function changeMachine(ctx: Context, tools: Toolbox, outage: Outage, change: Change): Promise<void> {
  let attempt: Attempt;
  let failure: QuorateError | undefined;
  try {
    await takeOut(ctx, tools, outage);
    // Only after the drain: until then nothing has changed, so there is nothing to roll back.
    attempt = await change.begin(ctx, tools);
    failure = await attempt.apply().then(
      () => undefined,
      (cause: unknown) => rollBack(ctx, outage.machine, attempt, cause),
    );
  } catch (error) {
    await abandon(ctx, tools, outage);
    throw error;
  }
  const finish = async () => {
    // The rollback state may go only once the change is on disk.
    await tools.fleet.machine(outage.machine.name).syncDisks?.(ctx);
    await attempt.finish?.();
    await bringBack(ctx, tools, outage);
  };
  if (failure === undefined) return finish();
  // A lost connection here would make the engine repeat the change that has just failed.
  await finish().catch((error: unknown) => {
    const text = `${outage.machine.name} is not fully back in service: ${messageOf(error)}; to finish: quorate up`;
    ctx.emit('warning', { text });
  });
  throw failure;
}

/** Returns ROLLED_BACK. Throws NODE_NOT_GOOD, or the cause if the next run has to decide. */
export async function rollBack(
  ctx: Context,
  { name, role }: Outage['machine'],
  attempt: Omit<Attempt, 'apply'>,
  cause: unknown,
): Promise<QuorateError> {
  if (ctx.signal.aborted || hasCode(cause, 'MACHINE_UNREACHABLE')) throw cause;
  const lines = [messageOf(cause), ...((await attempt.diagnose?.()) ?? [])];
  const done = `${name} was rolled back${attempt.former === undefined ? '' : ` to ${attempt.former}`}`;
  const about = { cause, data: { machine: name } };
  ctx.emit('warning', { text: `${name} is unhealthy after the change; rolling back: ${firstLine(messageOf(cause))}` });
  try {
    await attempt.rollBack();
  } catch (error) {
    if (ctx.signal.aborted) throw error;
    const text = [...lines, `${done}, but is still unhealthy:`, messageOf(error).replace(/^/gm, '  ')].join('\n');
    const hint = `check the logs: quorate machine logs ${name} --component ${role === 'etcd' ? 'etcd' : 'kubelet'}`;
    throw new QuorateError('NODE_NOT_GOOD', text, { ...about, hint });
  }
  return new QuorateError('ROLLED_BACK', [...lines, done].join('\n'), { ...about, hint: attempt.hint });
}
