// The scheduler's filters that depend on other pods: host ports, pod affinity, anti-affinity and topology spread.
import type { HostPort, PodAffinityTerm, Requirement, SpreadConstraint } from '../../recording.ts';
import {
  type Cluster,
  canSelectNamespaces,
  type Group,
  memo,
  type Node,
  namespaceLabels,
  type Pod,
  selectGroups,
} from '../cluster.ts';
import { type Disruption, taintsOf } from '../failures/disruption.ts';
import { add, append, common } from '../maps.ts';
import { domainOf, EACH_NODE, nodeAffinityOf, type Pool, poolWhere, victimPriority } from './pools.ts';
import { meets, ownValues, requirementsOf, tolerates } from './selectors.ts';

/** The pods that a rule counts, before any failure. */
interface CountedPods {
  readonly key: string;
  readonly groups: ReadonlySet<Group>;
  readonly byNode: ReadonlyMap<Node, readonly Pod[]>;
  readonly byDomain: ReadonlyMap<string, number>;
  readonly lowestPriority: number;
}

type Constraint =
  | { readonly kind: 'host-port' | 'anti-affinity' | 'affinity'; readonly counted: CountedPods }
  | {
      readonly kind: 'spread';
      readonly counted: CountedPods;
      readonly spread: SpreadConstraint;
      readonly eligible: Pool;
    };

/** A constraint during a disruption. */
export interface Rule extends Pick<CountedPods, 'key' | 'groups' | 'lowestPriority'> {
  readonly kind: Constraint['kind'];
  /** Some domain of the topology key has several nodes, as a zone does. */
  readonly wide: boolean;
  /** The number of domains that held a counted pod before the disruption. */
  readonly occupied: number;
  /** `rise`: by how much other pods may have raised the global minimum of a spread constraint. */
  allows(domain: string | undefined, rise?: number): boolean;
  /** The domains that hold a counted pod. */
  occupiedDomains(): string[];
  readonly spread?: {
    /** A domain is infeasible once it has this many pods more than the global minimum. */
    readonly margin: number;
    /** There are fewer domains than `minDomains`, so the global minimum is 0. */
    readonly pinned: boolean;
    readonly domains: number;
    counts(): [string, number][];
  };
}

function countPods(key: string, groups: Iterable<Group>, counts = (_: Pod, __: Node) => true): CountedPods {
  const counted = { key, groups: new Set(groups), byNode: new Map<Node, Pod[]>(), byDomain: new Map<string, number>() };
  let lowestPriority = Number.POSITIVE_INFINITY;
  for (const group of counted.groups) {
    lowestPriority = Math.min(lowestPriority, victimPriority(group));
    for (const pod of group.pods) {
      const domain = pod.node && domainOf(pod.node, key);
      if (pod.node === undefined || domain === undefined || !counts(pod, pod.node)) continue;
      append(counted.byNode, pod.node, pod);
      add(counted.byDomain, domain);
    }
  }
  return { ...counted, lowestPriority };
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
      terms.getOrInsertComputed(JSON.stringify(term), () => ({ term, holders: [] })).holders.push(group);
  }
  // Anti-affinity is symmetric: a pod also avoids the pods whose terms select it.
  const repelled = new Map<Group, Set<CountedPods>>();
  const repel = (group: Group, counted: CountedPods) =>
    repelled.getOrInsertComputed(group, () => new Set()).add(counted);
  for (const { term, holders } of terms.values()) {
    const targets = countPods(term.key, matching(cluster, term));
    const isMutual = new Set(holders).size === targets.groups.size && holders.every((one) => targets.groups.has(one));
    for (const group of holders) repel(group, targets);
    if (isMutual) continue;
    const counted = countPods(term.key, holders);
    for (const group of targets.groups) repel(group, counted);
  }
  return { ports, repelled, countedBy: new Map<string, CountedPods>(), ids: new Map<Pool, number>() };
});

function portConstraint({ cluster }: Group, port: HostPort): Constraint {
  const { ports, countedBy } = indexOf(cluster);
  const counted = countedBy.getOrInsertComputed(`port ${portId(port)} ${port.hostIP}`, () => {
    const users = (ports.get(portId(port)) ?? []).filter(
      (other) => isAnyAddress(port) || isAnyAddress(other.port) || other.port.hostIP === port.hostIP,
    );
    return countPods(
      EACH_NODE,
      users.map(({ group }) => group),
    );
  });
  return { kind: 'host-port', counted };
}

/** The scheduler counts only pods that match all affinity terms. */
function affinityConstraints(group: Group): Constraint[] {
  const terms = (group.spec.podAffinity ?? []).map((term) => termOf(group, term));
  return terms.map(({ key }) => {
    const counted = indexOf(group.cluster).countedBy.getOrInsertComputed(
      JSON.stringify(['affinity', key, terms]),
      () => {
        const sets = terms.map((term) => new Set(matching(group.cluster, term)));
        return countPods(
          key,
          sets.reduce((a, b) => new Set(common(a, b))),
        );
      },
    );
    return { kind: 'affinity', counted };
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
      // The policy reads only real taints, and not `spec.unschedulable`.
      (tolerations === undefined || tolerates(node.recorded.taints ?? [], tolerations)),
  );
  const by = labelSelector ? [...requirementsOf(labelSelector), ...ownValues(spec.labels, 'In', matchLabelKeys)] : [];
  const { countedBy, ids } = indexOf(cluster);
  const id = JSON.stringify([topologyKey, spec.namespace, by, ids.getOrInsertComputed(eligible, () => ids.size)]);
  const counted = countedBy.getOrInsertComputed(id, () => {
    // The scheduler counts no pod for an empty selector.
    const groups = by.length === 0 ? [] : selectGroups(cluster, spec.namespace, by);
    return countPods(topologyKey, groups, (pod, node) => !pod.recorded.terminating && eligible.has(node));
  });
  return { kind: 'spread', counted, spread, eligible };
}

const constraintsOf = memo((group: Group): Constraint[] => [
  ...(group.spec.hostPorts ?? []).map((port) => portConstraint(group, port)),
  ...[...(indexOf(group.cluster).repelled.get(group) ?? [])].map((counted) => ({
    kind: 'anti-affinity' as const,
    counted,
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
  return wideKeys(cluster).getOrInsertComputed(key, () => {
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
      const { key, groups, lowestPriority, byDomain } = constraint.counted;
      const { kind } = constraint;
      const { allows, occupiedDomains, spread } =
        constraint.kind === 'spread' ? this.spread(group, constraint) : this.presence(constraint);
      return {
        kind,
        key,
        groups,
        lowestPriority,
        wide: isWide(group.cluster, key),
        occupied: byDomain.size,
        allows,
        occupiedDomains,
        spread,
      };
    });
  }

  private presence({ kind, counted }: Constraint): Pick<Rule, 'allows' | 'occupiedDomains' | 'spread'> {
    // Unlike topology spread, these filters count Terminating pods.
    const isGone = (pod: Pod) => this.disruption.kind === 'drain' && this.disruption.evicted.has(pod);
    const { count, occupiedDomains } = this.remaining(counted, isGone);
    const allows = (domain: string | undefined) =>
      (domain !== undefined && count(domain) > 0) === (kind === 'affinity');
    return { allows, occupiedDomains };
  }

  private remaining({ key, byNode, byDomain }: CountedPods, isGone: (pod: Pod) => boolean) {
    const gone = new Map<string, number>();
    for (const node of common(byNode, this.disruption.nodes))
      add(gone, domainOf(node, key) ?? '', byNode.get(node)?.filter(isGone).length);
    const count = (domain: string) => (byDomain.get(domain) ?? 0) - (gone.get(domain) ?? 0);
    const emptied = [...gone.keys()].filter((domain) => count(domain) === 0).length;
    const occupiedDomains = () => [...byDomain.keys()].filter((domain) => count(domain) > 0);
    return { count, occupiedDomains, occupiedCount: byDomain.size - emptied };
  }

  /** The domains in which no node is eligible any more. */
  private vanishedFrom(eligible: Pool, key: string): ReadonlySet<string> {
    const byKey = this.vanished.getOrInsertComputed(eligible, () => new Map<string, Set<string>>());
    return byKey.getOrInsertComputed(key, () => {
      const lost = new Map<string, number>();
      for (const node of this.disruption.nodes) if (eligible.has(node)) add(lost, domainOf(node, key) ?? '');
      const domains = eligible.split(key);
      return new Set([...lost.keys()].filter((domain) => lost.get(domain) === domains.get(domain)?.nodes.length));
    });
  }

  private spread(
    group: Group,
    constraint: Constraint & { kind: 'spread' },
  ): Pick<Rule, 'allows' | 'occupiedDomains' | 'spread'> {
    const { counted, eligible, spread } = constraint;
    const { evicted } = this.disruption;
    const dropsNodes =
      spread.nodeTaintsPolicy === 'Honor' && !tolerates(taintsOf(this.disruption), group.spec.tolerations);
    const vanished = dropsNodes ? this.vanishedFrom(eligible, counted.key) : new Set<string>();
    const { count, occupiedDomains, occupiedCount } = this.remaining(counted, (pod) => dropsNodes || evicted.has(pod));
    const all = eligible.split(counted.key);
    const domains = all.size - vanished.size;
    const pinned = domains < (spread.minDomains ?? 1);
    const least =
      pinned || occupiedCount < domains
        ? 0
        : occupiedDomains().reduce((low, one) => Math.min(low, count(one)), Infinity);
    const margin = spread.maxSkew + (counted.groups.has(group) ? 0 : 1);
    const counts = () =>
      [...all.keys()].flatMap((one): [string, number][] =>
        one === undefined || vanished.has(one) ? [] : [[one, count(one)]],
      );
    return {
      allows: (domain, rise = 0) => domain !== undefined && count(domain) < least + (pinned ? 0 : rise) + margin,
      occupiedDomains,
      spread: { margin, pinned, domains, counts },
    };
  }
}
