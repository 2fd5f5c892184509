// Turns the results of failures around: for each application, the link and the failure that harm it most.
import type { Application, Failure, Link, ObjectName, Options, Outcome, PoolLoss, Recognised } from '../findings.ts';
import { nodePools, spotNodes } from './cloud.ts';
import {
  type Cluster,
  objectName as idOf,
  isSeen,
  keyOf,
  type Node,
  type Subject,
  servingPods,
  workloadsOf,
} from './cluster.ts';
import { type Effect, idsOf, isOutage, lateness, severity, worst } from './effects.ts';
import { type Entry, emptyEntry, entriesOf } from './entries.ts';
import { whyDown, whyUnbacked } from './failures/down.ts';
import { isShown, lostIn, type Simulated, simulate } from './failures/failures.ts';
import { databaseSign } from './fixes/caution.ts';
import { repair } from './fixes/remedies.ts';
import { add, append, byRank, compareText, sum } from './maps.ts';
import { chainsOf, dependentsOf, isMonitoring, isResolver, pauseOf, withNeeds, withoutPods } from './needs.ts';
import { isPerNode, memberSets, ownSign, PRIMARY_VALUE } from './patterns.ts';

interface Harm {
  readonly failure: Failure;
  readonly effect: Effect;
  readonly nodes: ReadonlySet<Node>;
}

const ALL_NODES = idOf({ kind: 'Cluster', name: 'Nodes' });

const isGateway = ({ name }: Subject): boolean => /ingress|gateway|traefik/.test(keyOf(name));

/** How much stops with the subject. A NodePort is rarely the main way in, and a gateway carries unseen routes. */
function reachOf(cluster: Cluster, subject: Subject): number {
  const own = isGateway(subject) ? 4 : subject.service?.type === 'NodePort' ? 1 : 2;
  const entries = chainsOf(cluster).entries.get(subject) ?? [];
  return sum(entries.map(({ kind }) => (kind === 'service' ? own : 2))) + dependentsOf(cluster, subject).length / 100;
}

const isTool = (one: Subject): boolean =>
  isMonitoring(one) ||
  (one.service?.type === 'NodePort' && /^kube-system\/|dashboard|console|headlamp|\bui$/.test(keyOf(one.name)));

class Harms {
  readonly bySubject = new Map<string, Harm[]>();
  private readonly links = new Map<Subject, Link | undefined>();
  private readonly cluster: Cluster;
  private readonly failures = new Map<string, Failure>();
  private readonly reach: ReadonlyMap<ObjectName, number>;
  private suspects: Subject[] | undefined;

  constructor(cluster: Cluster, results: readonly Simulated[]) {
    this.cluster = cluster;
    this.reach = new Map(cluster.subjects.map((subject) => [subject.name, reachOf(cluster, subject)]));
    for (const { kind, loss, effects } of results) {
      if (kind === 'drain' || kind === 'cold-start') continue;
      const { nodes } = lostIn(cluster, loss);
      const name = kind === 'combination' ? 'the chosen nodes' : ((loss.nodes ?? loss.zones)?.[0] ?? '');
      const failure = { kind, name };
      for (const node of nodes) this.failures.set(`${kind} ${node.name}`, failure);
      for (const effect of effects)
        if (effect.outcome !== 'keeps-serving' || effect.seconds)
          append(this.bySubject, idOf(effect.subject), { failure, effect, nodes });
    }
  }

  /** An outage that is certain comes before one that may happen, and a node before its zone. */
  gravity(link: Link): number[] {
    const level = severity(link.stops ? 'returns' : link.outcome);
    const share = link.lost / (link.pods || 1);
    if (level === 0) return [level, lateness(link), share];
    return [level, Number(link.failure.kind !== 'zone'), this.reach.get(link.subject) ?? 1e9, lateness(link), share];
  }

  worstFirst(links: readonly (Link | undefined)[]): Link[] {
    return links.filter((link) => link !== undefined).sort((a, b) => byRank(this.gravity(a), this.gravity(b)));
  }

  worstOf(id: string, subject?: Subject): Link | undefined {
    const pods = servingPods(subject?.groups ?? []);
    const links = this.bySubject.get(id)?.map(({ failure, effect, nodes }): Link => {
      const { routes: _, neededBy: _by, accepted: _reason, blocksDrain: _blocks, remedies: _all, ...rest } = effect;
      const lost = pods.filter(({ node }) => node && nodes.has(node)).length;
      return { ...rest, failure, lost, pods: pods.length, fixes: idsOf([effect]) };
    });
    return this.worstFirst(links ?? [])[0];
  }

  /** The failure that harms the subject most. If none harms it, the failure that takes most of its pods. */
  linkOf(subject: Subject): Link | undefined {
    return this.links.getOrInsertComputed(subject, () => {
      const harmed = this.worstOf(idOf(subject.name), subject);
      if (harmed !== undefined) return harmed;
      const shares = new Map<Failure, number>();
      for (const kind of ['node', 'zone', 'combination'])
        for (const { node } of servingPods(subject.groups))
          for (const failure of [this.failures.get(`${kind} ${node?.name}`) ?? []].flat()) add(shares, failure);
      const [failure, lost = 0] = [...shares].sort((a, b) => b[1] - a[1])[0] ?? [];
      const about = { subject: subject.name, pods: subject.serving, ...(subject.set && { sign: subject.set.sign }) };
      return failure && { ...about, outcome: 'keeps-serving', failure, lost, fixes: [] };
    });
  }

  failuresOf(ids: readonly string[]): Application['failures'] {
    const outcomes = new Map<Failure, Outcome>();
    for (const { failure, effect } of ids.flatMap((id) => this.bySubject.get(id) ?? []))
      outcomes.set(failure, worst([outcomes.get(failure) ?? 'keeps-serving', effect.outcome]));
    return [...outcomes].flatMap(([failure, outcome]) => (outcome === 'keeps-serving' ? [] : { ...failure, outcome }));
  }

  /**
   * Why an entry may need more than is known: its pods take settings from ConfigMaps or Secrets, which are not read.
   * Those may name something that stops, such as a Service nearby or a database without known clients.
   */
  private unreadBy({ backends }: Entry): { why: string; link?: Link } | undefined {
    const { cluster } = this;
    const hasServices = ({ namespace }: ObjectName) => isSeen(cluster.recording, 'services', namespace);
    this.suspects ??= cluster.subjects.filter(
      (one) =>
        (one.service || !hasServices(one.name)) &&
        this.bySubject
          .get(idOf(one.name))
          ?.some(({ effect }) => severity(effect.outcome) && !effect.accepted && !effect.role),
    );
    const chain = withNeeds(cluster, backends);
    for (const { spec, workload } of [...chain].flatMap((one) => (isResolver(one) ? [] : (one.groups[0] ?? [])))) {
      if (spec.noStatus) return { why: 'its pods were saved without their status' };
      const isBlind = !hasServices(workload.name);
      const mayName = (one: Subject) =>
        (isBlind && isGateway(one)) ||
        one.name.namespace === spec.namespace ||
        (spec.unread !== 'volume' && !dependentsOf(cluster, one)[0] && one.groups.some(databaseSign));
      const suspects = spec.unread || isBlind ? this.suspects.filter((one) => !chain.has(one) && mayName(one)) : [];
      const [link] = this.worstFirst(suspects.map((one) => this.linkOf(one)));
      const what = isBlind
        ? 'Services were not seen, and it may need'
        : `the ${spec.unread} of ${workload.name.name} was not read, and may name`;
      if (link) return { link, why: `${what} ${keyOf(link.subject)}` };
    }
    return undefined;
  }

  ofEntry(entry: Entry): Application {
    const all = [...(chainsOf(this.cluster).links.get(entry) ?? entry.backends)];
    const backends = [...entry.backends];
    const accepted = backends.every((one) => one.accepted !== undefined) ? backends[0]?.accepted : undefined;
    // An accepted outage is still shown. It does not count against an entry that merely needs its subject.
    const links = accepted === undefined ? all.filter((one) => one.accepted === undefined) : all;
    const ranked = this.worstFirst([...links.map((subject) => this.linkOf(subject)), this.worstOf(ALL_NODES)]);
    const [link] = ranked;
    const unread = link && isOutage(link) ? undefined : this.unreadBy(entry);
    const empty = withoutPods(this.cluster, entry);
    const broken = links.find(whyDown);
    const down = whyUnbacked(this.cluster, entry) ?? (broken && `${idOf(broken.name)} ${whyDown(broken)}`);
    const hasNoKnownPods = [...entry.backends].every(({ groups }) => groups.length === 0) && down === undefined;
    const unknown = entry.unserved
      ? `the controller of ${idOf(entry.unserved)} was not found`
      : empty && !down
        ? `Service ${keyOf(empty.name)} has no pods: check its selector and replicas`
        : hasNoKnownPods
          ? 'no pod is behind it'
          : unread?.why;
    const repairs = broken ? repair(broken.groups).map(({ id }) => id) : [];
    return {
      name: entry.name,
      kind: entry.kind,
      ...(backends.length > 0 && backends.every(isTool) && { minor: true }),
      outcome: worst([link?.outcome ?? 'keeps-serving', unknown ? 'unknown' : 'keeps-serving']),
      ...(down && { down }),
      ...(unknown && { unknown }),
      ...(accepted !== undefined && { accepted }),
      ...(link && { weakest: link }),
      fixes: down ? repairs : [...new Set([...ranked, unread?.link].flatMap((one) => one?.fixes ?? []))],
      failures: this.failuresOf([...links.map(({ name }) => idOf(name)), ALL_NODES]),
    };
  }
}

/** An entry shows accepted outages only if all of its backends have accepted them. */
function shownOf(backends: readonly Subject[]): readonly Subject[] {
  const open = backends.filter(({ accepted }) => accepted === undefined);
  return open.length === 0 ? backends : open;
}

/** The applications that are the backend of no entry. Several Services of one workload are one application. */
function others(cluster: Cluster, harms: Harms, options: Options): Application[] {
  const subjects = new Map(cluster.subjects.map((subject) => [idOf(subject.name), subject]));
  const entries = entriesOf(cluster);
  const keyFor = (subject: Subject) => subject.set ?? subject.groups[0]?.workload;
  const reached = new Set(entries.flatMap(({ backends }) => shownOf([...backends])).map(keyFor));
  const found = new Map<unknown, Application>();
  const isForWrites = (id: string) =>
    Object.values(subjects.get(id)?.service?.selector ?? {}).some((one) => PRIMARY_VALUE.test(one));
  const rank = (id: string) => [Number(isForWrites(id)), -id.length];
  for (const [id, [first]] of [...harms.bySubject].sort(([a], [b]) => byRank(rank(a), rank(b)) || compareText(a, b))) {
    const subject = subjects.get(id);
    const link = harms.worstOf(id, subject);
    if (!first || !link || (subject && !link.role && reached.has(keyFor(subject)))) continue;
    const pause = subject && subject.accepted === undefined ? pauseOf(cluster, subject)?.pattern : undefined;
    const isPart = (link.role !== undefined && link.role !== 'webhook') || link.subject.namespace === undefined;
    const kind = pause === 'controller' || pause === 'monitoring' ? pause : isPart ? 'cluster' : 'internal';
    const { accepted } = first.effect;
    const key = (subject && keyFor(subject)) ?? id;
    const former = found.get(key);
    const isWorse = former?.accepted !== undefined || harms.worstFirst([former?.weakest, link])[0] === link;
    if (former && (accepted !== undefined || !isWorse)) continue;
    const name = keyOf(link.subject);
    found.set(key, {
      name,
      kind,
      outcome: link.outcome,
      ...(accepted !== undefined && { accepted }),
      weakest: link,
      fixes: link.fixes,
      failures: harms.failuresOf([id]),
    });
  }
  // Without Services, no entry would show the workloads that keep serving.
  for (const subject of cluster.subjects) {
    const { name, serving } = subject;
    if (found.has(keyFor(subject)) || reached.has(keyFor(subject)) || name.namespace === 'kube-system') continue;
    if (isSeen(cluster.recording, 'services', name.namespace) || !serving || !isShown(cluster, options, name)) continue;
    const entry = { ...emptyEntry(keyOf(name), 'workload'), backends: new Set([subject]) };
    found.set(keyFor(subject), { ...harms.ofEntry(entry), kind: 'internal' });
  }
  return [...found.values()];
}

function isChosen({ namespaces = [] }: Options, { routes, backends }: Entry): boolean {
  const names = [...routes, ...[...backends].map(({ name }) => name)];
  return namespaces.length === 0 || names.some(({ namespace = '' }) => namespaces.includes(namespace));
}

export function applicationsOf(cluster: Cluster, results: readonly Simulated[], options: Options): Application[] {
  const harms = new Harms(cluster, results);
  const entries = entriesOf(cluster).filter((entry) => isChosen(options, entry));
  const rank = ({ down, accepted, outcome, weakest: link, kind, minor }: Application) => {
    const [level = 0, ...rest] = link ? harms.gravity(link) : [];
    // An internal Service ranks above a workload, because it has clients. A pod without a controller ranks last.
    const weight = kind === 'internal' ? ({ Service: 2, Pod: 0 }[link?.subject.kind ?? ''] ?? 1) : minor ? 0 : 3;
    const stopping = level >= severity('returns') ? 1 + weight : 0;
    const classes = [accepted === undefined, !!down, kind === 'cluster'].map(Number);
    return [...classes, stopping, Math.max(level, severity(outcome)), ...rest];
  };
  return [...entries.map((entry) => harms.ofEntry(entry)), ...others(cluster, harms, options)]
    .map((application) => ({ application, rank: rank(application) }))
    .sort((a, b) => byRank(a.rank, b.rank) || compareText(a.application.name, b.application.name))
    .map(({ application }) => application);
}

export function poolLosses(cluster: Cluster, options: Options): PoolLoss[] {
  const losses = [
    { nodes: spotNodes(cluster).length, loss: { spot: true } },
    ...[...nodePools(cluster)].map(([pool, { length }]) => ({ pool, nodes: length, loss: { pools: [pool] } })),
  ];
  // One node is a single failure, and the loss of all nodes says nothing, unless they are spot nodes.
  return losses
    .filter(({ nodes, loss }) => nodes > 1 && (nodes < cluster.nodes.size || 'spot' in loss))
    .map(({ loss, ...about }) => {
      const all = applicationsOf(cluster, [simulate(cluster, { kind: 'combination', loss }, options)], options);
      const stops = all.filter(({ accepted, weakest: link }) => accepted === undefined && link && isOutage(link));
      return { ...about, stops: stops.map(({ name }) => name) };
    });
}

/** Everything that is not judged as interchangeable pods, with the sign that decided. */
export function patternsOf(cluster: Cluster, options: Options): Recognised[] {
  const sets = memberSets(cluster).map(({ name, pattern, sign }) => ({ subject: name, pattern, sign }));
  const rest = workloadsOf(cluster).flatMap(({ name, groups: [group] }) => {
    const pauses =
      group?.subjects.filter(({ isAuxiliary }) => !isAuxiliary).map((subject) => pauseOf(cluster, subject)) ?? [];
    const sign = group && isPerNode(group) ? ownSign(group.workload) : pauses.every(Boolean) && pauses[0];
    return sign ? { subject: name, ...sign } : [];
  });
  return [...sets, ...rest].filter(({ subject }) => isShown(cluster, options, subject));
}
