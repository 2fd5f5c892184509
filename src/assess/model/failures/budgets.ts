// What PodDisruptionBudgets allow, as the disruption controller and the eviction API decide it.
import type { RecordedBudget } from '../../recording.ts';
import {
  type Cluster,
  type Group,
  itemsOf,
  memo,
  type Pod,
  replicasOf,
  selectGroups,
  servingPods,
} from '../cluster.ts';
import { append, sum } from '../maps.ts';
import { requirementsOf } from '../scheduler/selectors.ts';

export interface Budget {
  readonly recorded: RecordedBudget;
  readonly expected: number;
  readonly healthy: number;
  readonly desired: number;
  readonly groups: readonly Group[];
}

function scaled(value: number | string, of: number): number {
  return typeof value === 'number' ? value : Math.ceil((Number.parseInt(value, 10) * of) / 100);
}

function budgetOf(recorded: RecordedBudget, groups: readonly Group[]): Budget {
  const { minAvailable, maxUnavailable } = recorded;
  const healthy = servingPods(groups).length;
  const workloads = [...new Set(groups.map(({ workload }) => workload))];
  const expected = sum(workloads.filter(({ controller }) => controller !== 'none').map(replicasOf));
  if (typeof minAvailable === 'number') return { recorded, groups, expected, healthy, desired: minAvailable };
  // maxUnavailable and percentages need each controller's scale subresource. Without it, no eviction is allowed.
  const isUnscalable = workloads.some(({ controller }) => controller === 'daemon' || controller === 'job');
  const limit = maxUnavailable ?? minAvailable;
  if (limit === undefined || isUnscalable) return { recorded, groups, expected, healthy, desired: Infinity };
  const desired =
    maxUnavailable === undefined ? scaled(limit, expected) : Math.max(0, expected - scaled(limit, expected));
  return { recorded, groups, expected, healthy, desired };
}

const budgetsByGroup = memo((cluster: Cluster) => {
  const byGroup = new Map<Group, Budget[]>();
  for (const recorded of itemsOf(cluster.recording, 'budgets')) {
    if (recorded.selector === undefined) continue;
    const groups = selectGroups(cluster, recorded.namespace, requirementsOf(recorded.selector));
    const budget = budgetOf(recorded, groups);
    for (const group of groups) append(byGroup, group, budget);
  }
  return byGroup;
});

export function budgetsOf(group: Group): readonly Budget[] {
  return budgetsByGroup(group.cluster).get(group) ?? [];
}

/** Whether the eviction API refuses the pod, however long the drain waits. */
export function refuses({ healthy, desired, recorded }: Budget, { serving, recorded: pod }: Pod): boolean {
  if (pod.terminating || healthy > desired) return false;
  if (serving) return true;
  return recorded.unhealthyPodEvictionPolicy !== 'AlwaysAllow' && !(healthy >= desired && desired > 0);
}
