// Nodes that fail or are drained, and the pods that are evicted from them.
import type { Taint } from '../../recording.ts';
import type { Cluster, Node, Pod } from '../cluster.ts';
import { CORDONED, UNREACHABLE } from '../scheduler/selectors.ts';

export interface Disruption {
  readonly cluster: Cluster;
  readonly kind: 'loss' | 'drain';
  readonly nodes: ReadonlySet<Node>;
  /** A drain deletes these pods. On a lost node they stay Terminating, because no kubelet confirms the deletion. */
  readonly evicted: ReadonlySet<Pod>;
}

/** The taints that the nodes get. */
export function taintsOf({ kind }: Disruption): readonly Taint[] {
  return kind === 'drain' ? [CORDONED] : ['NoSchedule', 'NoExecute'].map((effect) => ({ key: UNREACHABLE, effect }));
}
