// What a running fence watcher adds to the loss of nodes.
import { OUT_OF_SERVICE } from '../../cluster/fencing/fence.ts';
import type { Duration } from '../findings.ts';
import { type Cluster, type Group, memo } from './cluster.ts';
import type { Disruption } from './failures/disruption.ts';
import { tolerationFor, UNREACHABLE } from './scheduler/selectors.ts';
import { volumesOf } from './scheduler/volumes.ts';
import { plus, REATTACH, tolerationSeconds } from './timing.ts';

/** The time that the watcher takes to probe a machine and to switch it off. */
const SWITCHING: Duration = { min: 5, max: 60 };

export const FENCED = 'it needs the fence watcher, and a fence device that responds';

/** A cordoned node in repair does not hold the watcher back. */
const hasNoOtherLoss = memo(({ nodes }: Cluster) =>
  [...nodes.values()].every(({ ready, recorded }) => ready || recorded.unschedulable),
);

/**
 * A pod that alone may write a volume, and tolerates a lost node but no fence. quorate's admission policy leaves the
 * default toleration behind its own.
 */
export const awaitsFence = memo((group: Group): boolean => {
  const { tolerations = [], claims, uses } = group.spec;
  if (tolerationSeconds(group) < Infinity || tolerationFor(OUT_OF_SERVICE, tolerations)) return false;
  const isByPolicy = tolerations.some((one) => one.key === UNREACHABLE && one.tolerationSeconds !== undefined);
  return (
    volumesOf(group).singleWriter || (isByPolicy && (claims !== undefined || uses?.includes('inlineDisk') === true))
  );
});

/** To follow the reason why a pod stays down. Empty unless a watcher runs, and leaves out a lost node. */
export function uncoveredRemark({ cluster, nodes }: Disruption): string {
  const watcher = cluster.recording.evidence?.fenceWatcher;
  const left = watcher && [...nodes].find(({ recorded }) => !watcher.nodes.includes(recorded.name));
  return left ? `, and the fence watcher does not cover ${left.recorded.name}` : '';
}

/**
 * From NotReady until the group's pod can start elsewhere, if it needs a fence and gets one. Only for a single lost
 * node: with more, the watcher may refuse, or takes them in turn.
 */
export function fenceDelay({ cluster, kind, nodes }: Omit<Disruption, 'evicted'>, group: Group): Duration | undefined {
  const watcher = cluster.recording.evidence?.fenceWatcher;
  if (watcher === undefined || kind !== 'loss' || nodes.size !== 1 || !hasNoOtherLoss(cluster)) return undefined;
  const isCovered = [...nodes].every(
    ({ recorded }) => watcher.nodes.includes(recorded.name) && !recorded.unschedulable,
  );
  const { exclusive } = volumesOf(group);
  if (!isCovered || !(exclusive || group.workload.controller === 'stateful' || awaitsFence(group))) return undefined;
  return plus({ min: 0, max: watcher.afterSeconds }, SWITCHING, ...(exclusive ? [REATTACH] : []));
}

/** From the loss. If a BMC reports "off", the watcher fences the node before it is NotReady. */
export const fencedAfter = (detected: Duration, delay: Duration): Duration => plus({ ...detected, min: 0 }, delay);
