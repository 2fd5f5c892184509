// A kubelet that rejects its settings exits within seconds. Without this check, only a timeout would show that.
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import { hostFilesOn } from '../../spec/settings/host-settings.ts';
import { isNode } from '../../spec/types.ts';
import type { FileGroupInput } from '../files/node-groups.ts';
import { readKubeletState } from '../machine/await-node.ts';
import type { Step } from '../plan/step.ts';
import { lastWords } from './explain-failure.ts';

/** The kubelet starts its container manager some seconds after its own start. */
const WAIT = { deadlineMs: 60_000, intervalMs: 1_000, successes: 8 } as const;
const HOPELESS_RESTARTS = 3;

/** For a kubelet that has just been started. Skipped unless cluster.yaml customizes it. Throws NODE_NOT_GOOD. */
export async function requireLastingKubelet(ctx: Context, remote: Machine, input: FileGroupInput): Promise<void> {
  const { spec, machine, facts } = input;
  const hasOwnFiles = hostFilesOn(spec, machine).some(({ path }) => path.includes('kubelet'));
  const isCustomized = hasOwnFiles || (spec.kubelet ?? machine.kubelet ?? spec.featureGates) !== undefined;
  if (!isNode(machine) || !isCustomized || facts.units['kubelet.service']?.active) return;
  const isFinal = (error: unknown) => hasCode(error, 'NODE_NOT_GOOD');
  let first: number | undefined;
  await waitFor(ctx, { condition: `the kubelet of ${machine.name} keeps running`, ...WAIT, isFinal }, async () => {
    const { isActive, restarts } = await readKubeletState(ctx, remote);
    first ??= restarts;
    if (restarts - first < HOPELESS_RESTARTS) return isActive || 'it has exited';
    const words = await lastWords(ctx, remote, machine, 'kubelet');
    throw new QuorateError(
      'NODE_NOT_GOOD',
      `the kubelet of ${machine.name} keeps crashing${words ? `: ${words}` : ''}`,
      {
        data: { machine: machine.name },
        hint: `correct the setting in cluster.yaml, then: quorate up; for the log: quorate machine logs ${machine.name} --component kubelet`,
      },
    );
  });
}

/** For a step that starts the kubelet. */
export function withKubeletCheck(input: FileGroupInput, step: Step): Step {
  return {
    ...step,
    run: async (ctx, tools) => {
      await step.run(ctx, tools);
      await requireLastingKubelet(ctx, tools.fleet.machine(input.machine.name), input);
    },
  };
}
