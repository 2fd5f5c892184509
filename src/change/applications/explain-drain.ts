import { forecastDrain } from '../../assess/drains.ts';
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import { drainActionFor, isDaemonSetPod, podName, podsOnNode } from '../../cluster/pods/pods.ts';
import type { Context } from '../../core/context.ts';
import { count } from '../../core/terminal/format.ts';
import { waitsForApplications } from '../../spec/settings/rolling-update.ts';
import type { StepDetail } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { incompletePlan } from '../plan/warnings.ts';
import { explainObjects } from './objects.ts';
import { explainRebalance } from './rebalance.ts';

const SHOWN = 8;

export async function explainDrain(
  ctx: Context,
  tools: Pick<Toolbox, 'fleet' | 'kube'>,
  node: string,
  movingVolumes: readonly string[] = [],
): Promise<readonly StepDetail[]> {
  const kube = await tools.kube(ctx);
  const moving = movingLines(await podsOnNode(kube, node));
  if (moving.length === 0) return [];
  const isPaced = waitsForApplications(tools.fleet.spec);
  const { interrupts, outages, blockers, unknown } = await forecastDrain(ctx, kube, node, {
    isPaced,
    moving: movingVolumes,
  });
  const more = interrupts.length - SHOWN;
  return [
    ...moving,
    ...blockers.slice(0, SHOWN),
    ...blockerWarnings(node, blockers).map((warning) => ({ warning })),
    ...interrupts.map(({ service, text }, at) => ({ interrupts: service, ...(at < SHOWN && { text }) })),
    ...(more > 0 ? [`interrupts ${count(more, 'more Service')}`] : []),
    ...outages.slice(0, SHOWN).map((text) => ({ warning: `while ${node} is drained, ${text}` })),
    ...(outages.length > SHOWN ? [`stops ${count(outages.length - SHOWN, 'more workload')}`] : []),
    ...(await explainObjects(kube, tools.fleet.spec).catch(incompletePlan)),
    ...explainRebalance(tools.fleet.spec),
    ...(unknown === undefined ? [] : [{ warning: unknown }]),
  ];
}

export function blockerWarnings(node: string, blockers: readonly string[]): readonly string[] {
  return blockers.slice(0, SHOWN).map((text) => `the drain of ${node} ${text}`);
}

/** The plan's lines for the pods that a drain evicts, and the pods that would block the drain. */
function movingLines(pods: readonly V1Pod[]): readonly string[] {
  const named = (fate: ReturnType<typeof drainActionFor>) =>
    pods.filter((pod) => drainActionFor(pod) === fate).map(podName);
  const [moving, unmanaged] = [named('evict'), named('unmanaged')];
  return [
    ...(moving.length === 0
      ? []
      : [`evicts ${count(moving.length, 'pod')}, respecting PodDisruptionBudgets: ${listed(moving)}`]),
    ...(unmanaged.length === 0
      ? []
      : [`is blocked by ${count(unmanaged.length, 'pod')} without a controller: ${listed(unmanaged)}`]),
  ];
}

/** Like movingLines, for pods that a taint evicts, including DaemonSet pods. */
export function taintEvictionLines(pods: readonly V1Pod[]): readonly string[] {
  const bound = pods.filter(isDaemonSetPod).map(podName);
  return [
    ...movingLines(pods),
    ...(bound.length === 0
      ? []
      : [`evicts ${count(bound.length, 'pod')} of DaemonSets that do not tolerate the taint: ${listed(bound)}`]),
  ];
}

function listed(names: readonly string[]): string {
  const more = names.length - SHOWN;
  return `${names.slice(0, SHOWN).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
