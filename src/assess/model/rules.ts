// What other pods mean for the placement of a pod: host ports, pod affinity, anti-affinity and topology spread.
import type { HostPort, PodAffinityTerm, Requirement, SpreadConstraint } from '../recording.ts';
import {
  type Cluster,
  canSelectNamespaces,
  type Group,
  memo,
  type Node,
  namespaceLabels,
  type Pod,
  selectGroups,
} from './cluster.ts';
import { type Disruption, taintsOf } from './disruption.ts';
import { add, append, cached, common } from './maps.ts';
import { domainOf, EACH_NODE, nodeAffinityOf, type Pool, poolWhere, standingOf } from './pools.ts';
import { meets, ownValues, requirementsOf, tolerates } from './selectors.ts';

/** The pods that a rule counts, before any failure. */
interface Census {
  readonly key: string;
  readonly groups: ReadonlySet<Group>;
  readonly byNode: ReadonlyMap<Node, readonly Pod[]>;
  readonly byDomain: ReadonlyMap<string, number>;
  readonly lowestPriority: number;
}

type Constraint =
  | { readonly kind: 'host-port' | 'anti-affinity' | 'affinity'; readonly census: Census }
  | { readonly kind: 'spread'; readonly census: Census; readonly spread: SpreadConstraint; readonly eligible: Pool };

/** A constraint during a disruption. */
export interface Rule extends Pick<Census, 'key' | 'groups' | 'lowestPriority'> {
  readonly kind: Constraint['kind'];
  /** Its domains have several nodes. */
  readonly wide: boolean;
  /** The most domains that hold a counted pod. */
  readonly occupied: number;
  /** `rise`: by how much the emptiest domain of a spread constraint may have filled up. */
  allows(domain: string | undefined, rise?: number): boolean;
  /** The domains that hold a counted pod. */
  inhabited(): string[];
  readonly spread?: {
    /** A domain is closed once it has this many pods more than the emptiest one. */
    readonly margin: number;
    /** With fewer domains than `minDomains`, the emptiest counts as 0. */
    readonly pinned: boolean;
    readonly domains: number;
    counts(): [string, number][];
  };
}

function censusOf(key: string, groups: Iterable<Group>, counts = (_: Pod, __: Node) => true): Census {
  const census = { key, groups: new Set(groups), byNode: new Map<Node, Pod[]>(), byDomain: new Map<string, number>() };
  let lowestPriority = Number.POSITIVE_INFINITY;
  for (const group of census.groups) {
    lowestPriority = Math.min(lowestPriority, standingOf(group));
    for (const pod of group.pods) {
      const domain = pod.node && domainOf(pod.node, key);
      if (pod.node === undefined || domain === undefined || !counts(pod, pod.node)) continue;
      append(census.byNode, pod.node, pod);
      add(census.byDomain, domain);
    }
  }
  return { ...census, lowestPriority };
}

interface Term {
  readonly key: string;
  /** Undefined matches no pod. */
  readonly pods: Requirement[] | undefined;
  readonly namespaces: readonly string[];
  readonly namespaceSelector: Requirement[] | undefined;
}

function termOf({ spec }: Group, term: PodAffinityTerm): Term {
  const { labelSelector, namespaces = [], namespaceSelector, topologyKey } = term;
  const own = [
    ...ownValues(spec.labels, 'In', term.matchLabelKeys),
    ...ownValues(spec.labels, 'NotIn', term.mismatchLabelKeys),
  ];
  return {
    key: topologyKey,
    pods: labelSelector && [...requirementsOf(labelSelector), ...own],
    namespaces: namespaces.length === 0 && namespaceSelector === undefined ? [spec.namespace] : namespaces,
    namespaceSelector: namespaceSelector && requirementsOf(namespaceSelector),
  };
}

function matching(cluster: Cluster, { pods, namespaces, namespaceSelector }: Term): Group[] {
  if (pods === undefined) return [];
  if (namespaceSelector === undefined) return namespaces.flatMap((name) => selectGroups(cluster, name, pods));
  return selectGroups(cluster, undefined, pods).filter(
    ({ spec: { namespace } }) =>
      namespaces.includes(namespace) ||
      !canSelectNamespaces(cluster, namespaceSelector) ||
      meets(namespaceLabels(cluster, namespace), namespaceSelector),
  );
}

const portId = ({ port, protocol = 'TCP' }: HostPort): string => `${protocol}/${port}`;
const isAnyAddress = ({ hostIP }: HostPort): boolean => !hostIP || hostIP === '0.0.0.0';

const indexOf = memo((cluster: Cluster) => {
  const ports = new Map<string, { group: Group; port: HostPort }[]>();
  const terms = new Map<string, { term: Term; holders: Group[] }>();
  for (const group of cluster.groups) {
    for (const port of group.spec.hostPorts ?? []) append(ports, portId(port), { group, port });
    for (const term of (group.spec.podAntiAffinity ?? []).map((one) => termOf(group, one)))
      cached(terms, JSON.stringify(term), () => ({ term, holders: [] })).holders.push(group);
  }
  // Anti-affinity works both ways: a pod also keeps away from the pods whose terms select it.
  const repelled = new Map<Group, Set<Census>>();
  const repel = (group: Group, census: Census) => cached(repelled, group, () => new Set()).add(census);
  for (const { term, holders } of terms.values()) {
    const targets = censusOf(term.key, matching(cluster, term));
    const isMutual = new Set(holders).size === targets.groups.size && holders.every((one) => targets.groups.has(one));
    for (const group of holders) repel(group, targets);
    if (isMutual) continue;
    const census = censusOf(term.key, holders);
    for (const group of targets.groups) repel(group, census);
  }
  return { ports, repelled, censuses: new Map<string, Census>(), ids: new Map<Pool, number>() };
});

function portConstraint({ cluster }: Group, port: HostPort): Constraint {
  const { ports, censuses } = indexOf(cluster);
  const census = cached(censuses, `port ${portId(port)} ${port.hostIP}`, () => {
    const users = (ports.get(portId(port)) ?? []).filter(
      (other) => isAnyAddress(port) || isAnyAddress(other.port) || other.port.hostIP === port.hostIP,
    );
    return censusOf(
      EACH_NODE,
      users.map(({ group }) => group),
    );
  });
  return { kind: 'host-port', census };
}

/** Only a pod that matches all terms counts, for each of them. */
function affinityConstraints(group: Group): Constraint[] {
  const terms = (group.spec.podAffinity ?? []).map((term) => termOf(group, term));
  return terms.map(({ key }) => {
    const census = cached(indexOf(group.cluster).censuses, JSON.stringify(['affinity', key, terms]), () => {
      const sets = terms.map((term) => new Set(matching(group.cluster, term)));
      return censusOf(
        key,
        sets.reduce((a, b) => new Set(common(a, b))),
      );
    });
    return { kind: 'affinity', census };
  });
}

export function hardSpread({ spec }: Group): SpreadConstraint[] {
  return (spec.spread ?? []).filter(({ whenUnsatisfiable }) => whenUnsatisfiable === 'DoNotSchedule');
}

function spreadConstraint(group: Group, spread: SpreadConstraint): Constraint {
  const { cluster, spec } = group;
  const { topologyKey, labelSelector, matchLabelKeys, nodeAffinityPolicy, nodeTaintsPolicy } = spread;
  const keys = hardSpread(group).map((one) => one.topologyKey);
  const tolerations = nodeTaintsPolicy === 'Honor' ? (spec.tolerations ?? []) : undefined;
  const eligible = poolWhere(
    cluster,
    nodeAffinityPolicy === 'Ignore' ? [] : nodeAffinityOf(group),
    ['spread', keys, tolerations],
    (node) =>
      keys.every((key) => domainOf(node, key) !== undefined) &&
      (tolerations === undefined || tolerates(node.taints, tolerations)),
  );
  const by = labelSelector ? [...requirementsOf(labelSelector), ...ownValues(spec.labels, 'In', matchLabelKeys)] : [];
  const { censuses, ids } = indexOf(cluster);
  const id = JSON.stringify([topologyKey, spec.namespace, by, cached(ids, eligible, () => ids.size)]);
  const census = cached(censuses, id, () => {
    // The scheduler counts no pod for an empty selector.
    const groups = by.length === 0 ? [] : selectGroups(cluster, spec.namespace, by);
    return censusOf(topologyKey, groups, (pod, node) => !pod.recorded.terminating && eligible.has(node));
  });
  return { kind: 'spread', census, spread, eligible };
}

const constraintsOf = memo((group: Group): Constraint[] => [
  ...(group.spec.hostPorts ?? []).map((port) => portConstraint(group, port)),
  ...[...(indexOf(group.cluster).repelled.get(group) ?? [])].map((census) => ({
    kind: 'anti-affinity' as const,
    census,
  })),
  ...affinityConstraints(group),
  ...hardSpread(group).map((spread) => spreadConstraint(group, spread)),
]);

/** Whether a term of the pod selects namespaces by labels that were not seen. */
export function selectsUnseenNamespaces({ cluster, spec }: Group): boolean {
  return [...(spec.podAffinity ?? []), ...(spec.podAntiAffinity ?? [])].some(
    ({ namespaceSelector }) => !canSelectNamespaces(cluster, requirementsOf(namespaceSelector ?? {})),
  );
}

const wideKeys = memo((_: Cluster) => new Map<string, boolean>());

function isWide(cluster: Cluster, key: string): boolean {
  return cached(wideKeys(cluster), key, () => {
    const domains = [...cluster.nodes.values()].flatMap((node) => domainOf(node, key) ?? []);
    return new Set(domains).size < domains.length;
  });
}

/** Evaluates the rules of pods during one disruption. */
export class Rules {
  private readonly disruption: Disruption;
  private readonly vanished = new Map<Pool, Map<string, Set<string>>>();

  constructor(disruption: Disruption) {
    this.disruption = disruption;
  }

  of(group: Group): Rule[] {
    return constraintsOf(group).map((constraint) => {
      const { key, groups, lowestPriority, byDomain } = constraint.census;
      const { kind } = constraint;
      const base = { kind, key, groups, lowestPriority, wide: isWide(group.cluster, key), occupied: byDomain.size };
      if (constraint.kind === 'spread') return { ...base, ...this.spread(group, constraint) };
      // Unlike topology spread, these count pods that are Terminating.
      const isGone = (pod: Pod) => this.disruption.kind === 'drain' && this.disruption.evicted.has(pod);
      const { count, inhabited } = this.remaining(constraint.census, isGone);
      const allows = (domain: string | undefined) =>
        (domain !== undefined && count(domain) > 0) === (kind === 'affinity');
      return { ...base, allows, inhabited };
    });
  }

  private remaining({ key, byNode, byDomain }: Census, isGone: (pod: Pod) => boolean) {
    const gone = new Map<string, number>();
    for (const node of common(byNode, this.disruption.nodes))
      add(gone, domainOf(node, key) ?? '', byNode.get(node)?.filter(isGone).length);
    const count = (domain: string) => (byDomain.get(domain) ?? 0) - (gone.get(domain) ?? 0);
    const emptied = [...gone.keys()].filter((domain) => count(domain) === 0).length;
    const inhabited = () => [...byDomain.keys()].filter((domain) => count(domain) > 0);
    return { count, inhabited, inhabitedCount: byDomain.size - emptied };
  }

  /** The domains in which no node is eligible any more. */
  private vanishedFrom(eligible: Pool, key: string): ReadonlySet<string> {
    const byKey = cached(this.vanished, eligible, () => new Map<string, Set<string>>());
    return cached(byKey, key, () => {
      const lost = new Map<string, number>();
      for (const node of this.disruption.nodes) if (eligible.has(node)) add(lost, domainOf(node, key) ?? '');
      const domains = eligible.split(key);
      return new Set([...lost.keys()].filter((domain) => lost.get(domain) === domains.get(domain)?.nodes.length));
    });
  }

  private spread(
    group: Group,
    constraint: Constraint & { kind: 'spread' },
  ): Pick<Rule, 'allows' | 'inhabited' | 'spread'> {
    const { census, eligible, spread } = constraint;
    const { evicted } = this.disruption;
    const dropsNodes =
      spread.nodeTaintsPolicy === 'Honor' && !tolerates(taintsOf(this.disruption), group.spec.tolerations);
    const vanished = dropsNodes ? this.vanishedFrom(eligible, census.key) : new Set<string>();
    const { count, inhabited, inhabitedCount } = this.remaining(census, (pod) => dropsNodes || evicted.has(pod));
    const all = eligible.split(census.key);
    const domains = all.size - vanished.size;
    const pinned = domains < (spread.minDomains ?? 1);
    const least =
      pinned || inhabitedCount < domains ? 0 : inhabited().reduce((low, one) => Math.min(low, count(one)), Infinity);
    const margin = spread.maxSkew + (census.groups.has(group) ? 0 : 1);
    const counts = () =>
      [...all.keys()].flatMap((one): [string, number][] =>
        one === undefined || vanished.has(one) ? [] : [[one, count(one)]],
      );
    return {
      allows: (domain, rise = 0) => domain !== undefined && count(domain) < least + (pinned ? 0 : rise) + margin,
      inhabited,
      spread: { margin, pinned, domains, counts },
    };
  }
}
