// Node pools and autoscalers, which delete a lost Node and add another.
import { type Cluster, type Group, memo, type Node, servingPods } from './cluster.ts';
import { type Forecast, unknown } from './effects.ts';
import type { Disruption } from './failures/disruption.ts';
import { POOL_LABELS, SPOT_LABELS } from './known.ts';
import { append } from './maps.ts';
import { mainImage } from './patterns.ts';
import { nodeAffinityOf } from './scheduler/pools.ts';
import { HOSTNAME, labelOf } from './scheduler/selectors.ts';

function poolOfNode({ labels }: Node): { name: string; keeper: string } | undefined {
  const [key, keeper] = POOL_LABELS.find(([one]) => labelOf(labels, one) !== undefined) ?? [];
  return key && keeper ? { name: labels[key] ?? '', keeper } : undefined;
}

export const nodePools = memo(({ nodes }: Cluster) => {
  const pools = new Map<string, Node[]>();
  for (const node of nodes.values())
    for (const name of [poolOfNode(node)?.name ?? []].flat()) append(pools, name, node);
  return pools;
});

export const spotNodes = memo(({ nodes }: Cluster): Node[] =>
  [...nodes.values()].filter(({ labels }) =>
    Object.entries(SPOT_LABELS).some(([key, value]) => labelOf(labels, key) === value),
  ),
);

const autoscalers = memo(({ groups }: Cluster) => {
  const running = (image: RegExp) => groups.filter(({ spec }) => image.test(mainImage(spec)));
  return { karpenter: running(/(^|\/)karpenter(\/controller)?$/), other: running(/(^|\/)cluster-autoscaler/) };
});

/** Causes that end when the lost Node is deleted, and those that need a new node. */
const ENDS_WITH_NODE = /^(statefulset|volume-attached|sole-writer|tolerates-forever|eviction-paused)$/;
const NEEDS_CAPACITY = /^(insufficient-resources|placement-order|host-port|taints)$/;
const NEEDS_EQUAL_NODE = /^(node-affinity|anti-affinity|spread|zonal-volume)$/;

function isPinned(group: Group): boolean {
  return nodeAffinityOf(group)
    .flat()
    .some(
      ({ matchFields, matchExpressions }) =>
        matchFields?.length || matchExpressions?.some(({ key }) => key === HOSTNAME),
    );
}

/** The forecast for pods on `home`, if a cloud replaces that node. `survives`: some of these pods run afterwards. */
export function withNewNodes(
  forecast: Forecast,
  { group, home }: { group: Group; home: Node | undefined },
  { cluster, kind, nodes }: Disruption,
  survives: (groups: readonly Group[]) => boolean,
): Forecast {
  const { cause } = forecast;
  const needsNode = NEEDS_CAPACITY.test(cause) || NEEDS_EQUAL_NODE.test(cause);
  if (home === undefined || !(needsNode || ENDS_WITH_NODE.test(cause)) || isPinned(group)) return forecast;
  const { keeper } = poolOfNode(home) ?? {};
  const { karpenter, other } = autoscalers(cluster);
  const isZoneLost =
    kind === 'loss' && nodes.size > 1 && cluster.zones.get(home.zone ?? '')?.every((one) => nodes.has(one));
  if (isZoneLost && NEEDS_EQUAL_NODE.test(cause)) return forecast;
  // A pool keeps its size, so it replaces neither a cordoned node nor a zone.
  const byPool = keeper !== undefined && keeper !== 'Karpenter' && kind === 'loss' && !(isZoneLost && needsNode);
  const [who, pods] =
    keeper === 'Karpenter' ? [keeper, karpenter] : byPool ? [keeper, []] : ['the cluster autoscaler', other];
  if (pods === other && (!needsNode || servingPods(pods).length === 0)) return forecast;
  if (pods.length > 0 && !survives(pods)) return { ...forecast, why: `${forecast.why}, and ${who} stops too` };
  if (isZoneLost && !needsNode)
    return unknown('node-replacement', `it returns only if ${who} deletes the lost Node during the zone's outage`);
  const why = `it returns if ${who} ${needsNode && !byPool ? 'adds a node' : 'replaces the node'}`;
  return { outcome: 'returns', cause: 'node-replacement', why, remedies: [] };
}
