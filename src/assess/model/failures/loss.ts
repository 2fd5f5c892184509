// The loss of nodes: they stop at once and stay off, and their Node objects remain.

import type { Outcome } from '../../findings.ts';
import { type Cluster, isSeen, memo, type Pod, type Subject } from '../cluster.ts';
import { controlPlaneAfter, type Lost } from '../control-plane/control-plane.ts';
import { type Effect, staysDown, unseen } from '../effects.ts';
import { awaitsFence, fenceDelay } from '../fencing.ts';
import { ADD_NODES } from '../fixes/remedies.ts';
import { Forecasts } from '../forecasts.ts';
import { isPerNode } from '../patterns.ts';
import { clusterEffects, reportedEffects, subjectEffects } from '../subjects.ts';
import { taintDelays, tolerationSeconds } from '../timing.ts';

export interface Result {
  readonly api: Outcome;
  readonly effects: readonly Effect[];
}

export interface LossResult extends Result {
  readonly forecasts: Forecasts;
  readonly bySubject: ReadonlyMap<Subject, Effect>;
  readonly staleEndpoints: boolean;
}

const readyNodes = memo(({ nodes }: Cluster) => [...nodes.values()].filter(({ ready }) => ready).length);

export function unseenPods({ recording }: Cluster): Effect[] {
  return recording.objects.pods?.seen ? [] : [unseen('the pods were not seen')];
}

export function simulateLoss(cluster: Cluster, lost: Lost): LossResult {
  const { api, effects, noReplacement, staleEndpoints = false } = controlPlaneAfter(cluster, lost);
  const delays = taintDelays(cluster, lost.nodes);
  const running = [...lost.nodes].filter(({ ready }) => ready);
  const stopped = running.flatMap(({ pods }) =>
    pods.filter(({ recorded, group }) => !recorded.terminating && !isPerNode(group)),
  );
  const loss = { cluster, kind: 'loss', nodes: lost.nodes } as const;
  const isEvicted = ({ group, node }: Pod) =>
    awaitsFence(group)
      ? fenceDelay(loss, group) !== undefined
      : tolerationSeconds(group) + ((node && delays.get(node)) ?? 0) < Infinity;
  const evicted = new Set(stopped.filter(isEvicted));
  const forecasts = new Forecasts({ ...loss, evicted }, { stopped, delays, noReplacement });
  const bySubject = subjectEffects(cluster, forecasts, staleEndpoints);
  const result = { api, forecasts, bySubject, staleEndpoints };
  if (running.length > 0 && running.length === readyNodes(cluster) && isSeen(cluster.recording, 'nodes')) {
    const remedy = running.length === 1 ? ADD_NODES : { id: 'add-zones', title: 'Add nodes in other zones' };
    const forecast = staysDown(
      'all-nodes',
      running.length === 1 ? 'the only ready node is there' : 'all ready nodes are there',
      remedy,
    );
    return { ...result, effects: [{ subject: { kind: 'Cluster', name: 'Nodes' }, role: 'api', ...forecast }] };
  }
  return {
    ...result,
    effects: [...effects, ...reportedEffects(bySubject), ...clusterEffects(forecasts), ...unseenPods(cluster)],
  };
}
