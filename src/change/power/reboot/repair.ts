// How the repair of a node differs from a reboot: its drain, its plan, and what must work afterwards.

import type { V1Pod } from '../../../cluster/kube/api-types.ts';
import type { Observed } from '../../../cluster/observed.ts';
import { workloadKey } from '../../../cluster/pods/pod-trouble.ts';
import { drainActionFor, hasEnded, isReady, podName, podsOnNode } from '../../../cluster/pods/pods.ts';
import type { Context } from '../../../core/context.ts';
import { abbreviateNames } from '../../../core/text.ts';
import { scaled } from '../../../core/time/time-factor.ts';
import type { ClusterSpec, MachineSpec } from '../../../spec/types.ts';
import { componentsOf } from '../../lifecycle/out-of-service.ts';
import type { StepDetail } from '../../plan/step.ts';
import type { Toolbox } from '../../plan/toolbox.ts';

/** A working kubelet has removed a pod this long after its grace period. */
const OVERDUE_MS = 15_000;

/** Pods that serve are evicted within their budgets. The reboot ends the others, which could block a drain for good. */
export function isWorthDraining(pod: V1Pod): boolean {
  const graceEnd = pod.metadata?.deletionTimestamp;
  if (drainActionFor(pod) !== 'evict') return false;
  return graceEnd === undefined ? isReady(pod) : Date.now() - new Date(graceEnd).getTime() < scaled(OVERDUE_MS);
}

/** The control plane's pods, and the add-ons that work on another node, as unhealthyBefore names them. */
export function expectedAfterRepair(spec: ClusterSpec, { kube }: Observed, machine: MachineSpec): readonly string[] {
  return [
    ...componentsOf(spec, machine).map((component) => `kube-system/${component}-${machine.name}`),
    ...(kube?.workloads ?? []).filter(({ ready }) => ready > 0).map(workloadKey),
  ];
}

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function explainLosses(
  ctx: Context,
  tools: Pick<Toolbox, 'kube'>,
  node: string,
): Promise<readonly StepDetail[]> {
  const pods = (await podsOnNode(await tools.kube(ctx), node)).filter((pod) => !hasEnded(pod));
  const warn = (text: string, some: readonly V1Pod[]) =>
    some.length === 0 ? [] : [{ warning: `${text}: ${abbreviateNames(some.map(podName))}` }];
  const withEmptyDir = pods.filter(({ spec }) => spec?.volumes?.some(({ emptyDir }) => emptyDir !== undefined));
  const bare = pods.filter((pod) => drainActionFor(pod) === 'unmanaged');
  return [
    ...warn('these pods start again with empty emptyDir volumes', withEmptyDir),
    ...warn('these pods have no controller, and stop without an eviction', bare),
  ];
}
