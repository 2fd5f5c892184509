// What a change of the node timings does not reach: pods get their toleration when they are created.

import type { V1Pod } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { manuallyJoinedNodes } from '../../cluster/nodes/joined-by-hand.ts';
import { readNodeLossTimings } from '../../cluster/nodes/node-timings.ts';
import { hasReadApi, type Observation } from '../../cluster/observed.ts';
import { livePods, podName } from '../../cluster/pods/pods.ts';
import { count } from '../../core/terminal/format.ts';
import { abbreviateNames } from '../../core/text.ts';
import { type NodeLossTimings, nodeLossOf } from '../../spec/settings/node-timings.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Step, StepDetail } from '../plan/step.ts';
import { incompletePlan } from '../plan/warnings.ts';

/** Adds it to the plan of the first step. */
export function explainingNodeTimings(
  spec: ClusterSpec,
  observed: Observation,
  steps: readonly Step[],
): readonly Step[] {
  const [first, ...others] = steps;
  if (first === undefined || !hasReadApi(observed)) return steps;
  const joinedByHand = manuallyJoinedNodes(spec, observed).map(({ name }) => name);
  const explain: Step['explain'] = async (ctx, tools) => [
    ...((await first.explain?.(ctx, tools)) ?? []),
    ...(await tools
      .kube(ctx)
      .then((kube) => keptTimings(kube, nodeLossOf(spec), joinedByHand))
      .catch(incompletePlan)),
  ];
  return [{ ...first, explain }, ...others];
}

export async function keptTimings(
  kube: KubeClient,
  wanted: NodeLossTimings,
  joinedByHand: readonly string[],
): Promise<readonly StepDetail[]> {
  const running = await readNodeLossTimings(kube);
  if (running === undefined) return [];
  const details: StepDetail[] = [];
  if (wanted.graceSeconds < running.graceSeconds && joinedByHand.length > 0) {
    const risk = `nodes that joined by hand keep their heartbeat interval, and are NotReady after ${wanted.graceSeconds} s`;
    const fix = 'afterwards run on each: kubeadm upgrade node phase kubelet-config && systemctl restart kubelet';
    details.push({ warning: `${risk}: ${abbreviateNames(joinedByHand)}; ${fix}` });
  }
  const former = running.tolerationSeconds;
  if (former === wanted.tolerationSeconds) return details;
  const pods = (await livePods(kube)).filter((pod) => tolerationOf(pod) === former).map(podName);
  if (pods.length === 0) return details;
  const warning = `new pods leave a lost node after ${wanted.tolerationSeconds} s; the toleration of ${count(pods.length, 'existing pod')} stays ${former} s until a rollout or a drain: ${abbreviateNames(pods)}`;
  return [...details, { warning }, ...pods.map((name) => `pod ${name} keeps its toleration of ${former} s`)];
}

function tolerationOf({ spec }: V1Pod): number | undefined {
  return spec?.tolerations?.find(({ key }) => key === 'node.kubernetes.io/unreachable')?.tolerationSeconds;
}
