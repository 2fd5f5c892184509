// Starts Cilium's operator where the scheduler cannot, and deletes its pods that have ended.
import { deleteEndedOperatorPods, placeOperator } from '../../../cluster/cilium/operator-pods.ts';
import { addonDigest, addonKey } from '../../../cluster/kube/addons.ts';
import type { Observed } from '../../../cluster/observed.ts';
import type { Context } from '../../../core/context.ts';
import { hasCode, QuorateError } from '../../../core/errors.ts';
import { waitFor } from '../../../core/time/wait.ts';
import { operatorDeployment } from '../../../node/addons/cilium/operator.ts';
import { scaledWorkload } from '../../../node/slow-machines.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { Step } from '../../plan/step.ts';
import type { Toolbox } from '../../plan/toolbox.ts';

const WAIT = {
  condition: "Cilium's operator has a node",
  deadlineMs: 300_000,
  intervalMs: 250,
  isFinal: (error: unknown) => hasCode(error, 'ABORTED'),
} as const;

/** At most one step, to follow the one that applies Cilium's objects. */
export function placeOperatorSteps(spec: ClusterSpec, { kube }: Observed, lane: string): Step[] {
  if (spec.networking.cni !== 'cilium') return [];
  const deployment = scaledWorkload(spec, operatorDeployment(spec));
  const isApplied = kube?.addons[addonKey(deployment)] === addonDigest(deployment);
  if (isApplied && kube?.nodes.some(({ ready }) => ready)) return [];
  return [
    {
      id: 'cilium-operator',
      lane,
      title: "start Cilium's operator",
      why: "Cilium's agents need its CRDs",
      isImplied: 'follow-up',
      run: awaitPlaced,
    },
  ];
}

async function awaitPlaced(ctx: Context, tools: Toolbox): Promise<void> {
  await waitFor(ctx, WAIT, async () => {
    if (tools.run.hasFailed) throw new QuorateError('ABORTED', 'stopped waiting for a node: another step failed');
    return placeOperator(await tools.startingKube(ctx));
  });
}

export function endedOperatorPodSteps({ kube }: Observed): Step[] {
  if (!kube?.hasEndedOperatorPods) return [];
  return [
    {
      id: 'ended-operator-pods',
      lane: 'cluster',
      title: "delete the ended pods of Cilium's operator",
      why: 'Kubernetes keeps the pods that a shutdown has ended',
      isImplied: 'follow-up',
      run: async (ctx, tools) => deleteEndedOperatorPods(await tools.kube(ctx)),
    },
  ];
}
