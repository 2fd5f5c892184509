// What the fates of pods mean for Services and workloads.
import type { Impact } from '../findings.ts';
import { isDns } from './clients.ts';
import { type Cluster, itemsOf, keyOf, memo, type Subject, staysOnNode } from './cluster.ts';
import { type Effect, type Fate, severity, unknown } from './effects.ts';
import type { Fates } from './fates.ts';
import { append } from './maps.ts';
import { ADD_ROOM, nameOf, replicate } from './remedies.ts';
import { labelOf } from './selectors.ts';
import { gatesByBackend } from './webhooks.ts';

type Route = NonNullable<Impact['routes']>[number];

/** A route needs its backends, and the Service of its ingress controller or Gateway. */
const routesByService = memo(({ recording, services }: Cluster) => {
  const fronts = new Map<string, string[]>();
  for (const [key, { service }] of services) {
    const { labels, external = [], namespace, type } = service ?? {};
    const gateway = labelOf(labels, 'gateway.networking.k8s.io/gateway-name');
    if (gateway !== undefined) append(fronts, `gateway ${namespace}/${gateway}`, key);
    for (const address of new Set(external)) append(fronts, `address ${address}`, key);
    const application = labelOf(labels, 'app.kubernetes.io/name')?.replace(/^rke2-|-?ingress-?/g, '');
    if (type === 'LoadBalancer' || type === 'NodePort') append(fronts, `class ${application}`, key);
  }
  const only = (id: string) => (fronts.get(id)?.length === 1 ? (fronts.get(id) ?? []) : []);
  const byService = new Map<string, Route[]>();
  for (const route of [...itemsOf(recording, 'ingresses'), ...itemsOf(recording, 'routes')]) {
    const { kind, namespace, name, hosts, backends, addresses = [], gateways = [], className } = route;
    const known = [...addresses.map((one) => `address ${one}`), ...gateways.map((one) => `gateway ${one}`)].flatMap(
      only,
    );
    const front = known.length === 0 && className ? only(`class ${className}`) : known;
    for (const key of new Set([...backends, ...front]))
      append(byService, key, { kind, namespace, name, ...(hosts && { hosts }) });
  }
  return byService;
});

/** The part of an impact that does not depend on the failure. */
export function describe(cluster: Cluster, subject: Subject): Pick<Impact, 'subject' | 'role' | 'routes' | 'accepted'> {
  const { name, groups, service, accepted } = subject;
  const isResolver =
    groups[0] !== undefined &&
    isDns(groups[0]) &&
    (service === undefined || /^(kube-dns|coredns|rke2-coredns-rke2-coredns)$/.test(name.name));
  const role = isResolver ? 'dns' : gatesByBackend(cluster).has(subject) ? 'webhook' : undefined;
  const routes = service && routesByService(cluster).get(keyOf(name));
  return {
    subject: name,
    ...(role && { role }),
    ...(routes && { routes }),
    ...(accepted !== undefined && { accepted }),
  };
}

/** For these, more replicas would not return either. */
const NEEDS_OWN_FIX = new Set(['no-room', 'taints', 'node-affinity', 'node-name']);

function outage(subject: Subject, fates: Fates): Fate & Pick<Impact, 'stops'> {
  const { group, fate } = fates.best(subject);
  const spread = staysOnNode(group.workload) ? [] : replicate(group);
  if (fate.outcome !== 'returns') {
    const isOwn = fate.remedies.length > 0 && (fate.remedies.some(({ edit }) => edit) || NEEDS_OWN_FIX.has(fate.cause));
    const remedies = isOwn ? fate.remedies : [...fate.remedies, ...spread];
    return { ...fate, ...(fate.outcome === 'unknown' && { stops: true }), remedies };
  }
  const { serving } = subject;
  if (serving > 1) {
    const note = fates.placements.byGroup.get(group)?.placed === 'some' ? `, and ${PARTIAL.why}` : '';
    const why = `${serving === 2 ? 'both' : `all ${serving}`} pods are there${note}`;
    return { ...fate, cause: 'all-replicas', why, remedies: spread };
  }
  const hasMore = subject.groups.length > 1 || group.pods.length > 1;
  return { ...fate, cause: 'single-replica', why: `its only ${hasMore ? 'ready ' : ''}pod is there`, remedies: spread };
}

/** Why some of the lost pods of a subject that keeps serving do not return. */
function shortfall(hit: readonly Fate[], lost: number, { serving }: Subject): Fate | undefined {
  const fate = hit.reduce<Fate | undefined>(
    (a, b) => (b.outcome !== 'returns' && (a === undefined || severity(b.outcome) > severity(a.outcome)) ? b : a),
    undefined,
  );
  if (fate === undefined) return undefined;
  const left = serving > lost ? `${serving - lost} of ${serving} pods stay` : 'its budget keeps some pods';
  const rest = fate.outcome === 'unknown' ? 'the others may not return' : 'the others do not return';
  const why = `${serving - lost === 1 ? left.replace('stay', 'stays') : left}, and ${rest}: ${fate.why}`;
  return { outcome: 'keeps-serving', cause: fate.cause, why, remedies: fate.remedies };
}

/** Without the subjects that keep serving and get all their pods back. */
export function subjectEffects(cluster: Cluster, fates: Fates, staleEndpoints = false): Map<Subject, Effect> {
  const hit = new Map<Subject, Fate[]>();
  for (const [group, pods] of fates.stopped) {
    if (staysOnNode(group.workload) || !pods.some(({ serving }) => serving)) continue;
    const fate = fates.of(group);
    const isPartial = fate.outcome === 'returns' && fates.placements.byGroup.get(group)?.placed === 'some';
    for (const subject of group.subjects) append(hit, subject, isPartial ? PARTIAL : fate);
  }
  const effects = new Map<Subject, Effect>();
  for (const [subject, lost] of fates.losses) {
    const isStale = staleEndpoints && subject.service !== undefined && hit.has(subject);
    const fate = fates.stops(subject)
      ? outage(subject, fates)
      : isStale
        ? stale(lost, subject)
        : shortfall(hit.get(subject) ?? [], lost, subject);
    if (fate !== undefined) effects.set(subject, { ...describe(cluster, subject), ...fate });
  }
  return effects;
}

const PARTIAL = unknown('placement-order', 'there may be a place for only some of them', ADD_ROOM);

function stale(lost: number, { serving }: Subject): Fate {
  const why = `${lost} of ${serving} endpoints are dead and are not removed, so that share of connections fails`;
  return { outcome: 'keeps-serving', cause: 'stale-endpoints', why, remedies: [] };
}

export function preemptionEffects({ placements: { preemptor } }: Fates): Effect[] {
  if (preemptor === undefined) return [];
  const why = `${nameOf(preemptor.workload)} may preempt pods of a lower priority on other nodes`;
  return [{ subject: { kind: 'Cluster', name: 'Pods' }, ...unknown('preemption', why, ADD_ROOM) }];
}
