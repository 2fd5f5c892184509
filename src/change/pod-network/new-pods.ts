// The retry rules, which a pod gets when it starts.
import type { Observation } from '../../cluster/observed.ts';
import { filesOf } from '../../node/component.ts';
import { POD_RETRY_SCRIPT_PATH, podRetry } from '../../node/network/pod-retry.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { hasOtherContent } from '../files/managed-files.ts';
import { componentSteps, type FileGroupInput, fileGroupInput } from '../files/node-groups.ts';
import type { Step } from '../plan/step.ts';
import { runsNodeOrMember } from '../software/software.ts';

/** On a running node, the plan warns about the pods that keep their rules. */
function stepsForNewPods(input: FileGroupInput): readonly Step[] {
  const steps = componentSteps(input, [podRetry]);
  if (!runsNodeOrMember(input.facts)) return steps;
  const warning =
    'running pods do not get this change of the retry rules until they are replaced, for example by kubectl rollout restart';
  return steps.map((step) => ({
    ...step,
    explain: async (ctx, tools) => [...((await step.explain?.(ctx, tools)) ?? []), { warning }],
  }));
}

export function podRetrySteps(spec: ClusterSpec, observed: Observation, machine: MachineSpec): readonly Step[] {
  const input = fileGroupInput(spec, observed, machine);
  if (input === undefined) return [];
  const changed = filesOf(podRetry, input).filter((file) => hasOtherContent(input.facts, file));
  // That script is for the operator. No pod gets anything from it when it starts.
  if (changed.length === 1 && changed[0]?.path === POD_RETRY_SCRIPT_PATH) return componentSteps(input, [podRetry]);
  return stepsForNewPods(input);
}
