// What a running fence watcher adds to the loss of nodes.
import type { Duration } from '../findings.ts';
import { type Cluster, type Group, memo } from './cluster.ts';
import type { Disruption } from './disruption.ts';
import { exactly, plus, REATTACH } from './timing.ts';
import { volumesOf } from './volumes.ts';

/** Looking for signs of life, and switching off. */
const SWITCHING: Duration = { min: 5, max: 60 };

export const FENCED = 'it needs the fence watcher, and a fence device that responds';

const areAllReady = memo(({ nodes }: Cluster) => [...nodes.values()].every(({ ready }) => ready));

/**
 * From NotReady until the group's pod can start elsewhere, if it needs a fence and gets one. Only for a single lost
 * node: with more, the watcher may refuse, or takes them in turn.
 */
export function fenceDelay({ cluster, kind, nodes }: Disruption, group: Group): Duration | undefined {
  const watcher = cluster.recording.evidence?.fenceWatcher;
  if (watcher === undefined || kind !== 'loss' || nodes.size !== 1 || !areAllReady(cluster)) return undefined;
  const isCovered = [...nodes].every(
    ({ recorded }) => watcher.nodes.includes(recorded.name) && !recorded.unschedulable,
  );
  const { exclusive } = volumesOf(group);
  if (!isCovered || !(exclusive || group.workload.controller === 'stateful')) return undefined;
  return plus(exactly(watcher.afterSeconds), SWITCHING, ...(exclusive ? [REATTACH] : []));
}
