// Turns the forecasts for pods into impacts on Services and workloads.
import type { Impact } from '../findings.ts';
import { isDns } from './clients.ts';
import { type Cluster, itemsOf, keyOf, memo, type Subject, staysOnNode } from './cluster.ts';
import { type Effect, type Forecast, severity, unknown } from './effects.ts';
import type { Forecasts } from './forecasts.ts';
import { append } from './maps.ts';
import { ADD_CAPACITY, nameOf, replicate } from './remedies.ts';
import { labelOf } from './selectors.ts';
import { webhooksByService } from './webhooks.ts';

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
  const role = isResolver ? 'dns' : webhooksByService(cluster).has(subject) ? 'webhook' : undefined;
  const routes = service && routesByService(cluster).get(keyOf(name));
  return {
    subject: name,
    ...(role && { role }),
    ...(routes && { routes }),
    ...(accepted !== undefined && { accepted }),
  };
}

/** With these causes, another replica could not be scheduled either. */
const NEEDS_OWN_FIX = new Set(['insufficient-resources', 'taints', 'node-affinity', 'node-name']);

function outage(subject: Subject, forecasts: Forecasts): Forecast & Pick<Impact, 'stops'> {
  const { group, forecast } = forecasts.best(subject);
  const spread = staysOnNode(group.workload) ? [] : replicate(group);
  if (forecast.outcome !== 'returns') {
    const isOwn =
      forecast.remedies.length > 0 && (forecast.remedies.some(({ edit }) => edit) || NEEDS_OWN_FIX.has(forecast.cause));
    const remedies = isOwn ? forecast.remedies : [...forecast.remedies, ...spread];
    return { ...forecast, ...(forecast.outcome === 'unknown' && { stops: true }), remedies };
  }
  const { serving } = subject;
  if (serving > 1) {
    const note = forecasts.placements.byGroup.get(group)?.placed === 'some' ? `, and ${PARTIAL.why}` : '';
    const why = `${serving === 2 ? 'both' : `all ${serving}`} pods are there${note}`;
    return { ...forecast, cause: 'all-replicas', why, remedies: spread };
  }
  const hasMore = subject.groups.length > 1 || group.pods.length > 1;
  return {
    ...forecast,
    cause: 'single-replica',
    why: `its only ${hasMore ? 'ready ' : ''}pod is there`,
    remedies: spread,
  };
}

/** Why some of the lost pods of a subject that keeps serving do not return. */
function shortfall(hit: readonly Forecast[], lost: number, { serving }: Subject): Forecast | undefined {
  const forecast = hit.reduce<Forecast | undefined>(
    (a, b) => (b.outcome !== 'returns' && (a === undefined || severity(b.outcome) > severity(a.outcome)) ? b : a),
    undefined,
  );
  if (forecast === undefined) return undefined;
  const left = serving - lost;
  const remain =
    left > 0 ? `${left} of ${serving} pods ${left === 1 ? 'remains' : 'remain'}` : 'its budget keeps some pods';
  const verb = forecast.outcome === 'unknown' ? 'may' : lost === 1 ? 'does' : 'do';
  const why = `${remain}, and ${lost === 1 ? 'the other' : 'the others'} ${verb} not return: ${forecast.why}`;
  return { outcome: 'keeps-serving', cause: forecast.cause, why, remedies: forecast.remedies };
}

/** Leaves out the subjects that keep serving and get all their pods back. */
export function subjectEffects(cluster: Cluster, forecasts: Forecasts, staleEndpoints = false): Map<Subject, Effect> {
  const hit = new Map<Subject, Forecast[]>();
  for (const [group, pods] of forecasts.stopped) {
    if (staysOnNode(group.workload) || !pods.some(({ serving }) => serving)) continue;
    const forecast = forecasts.of(group);
    const isPartial = forecast.outcome === 'returns' && forecasts.placements.byGroup.get(group)?.placed === 'some';
    for (const subject of group.subjects) append(hit, subject, isPartial ? PARTIAL : forecast);
  }
  const effects = new Map<Subject, Effect>();
  for (const [subject, lost] of forecasts.losses) {
    const isStale = staleEndpoints && subject.service !== undefined && hit.has(subject);
    const forecast = forecasts.stops(subject)
      ? outage(subject, forecasts)
      : isStale
        ? stale(lost, subject)
        : shortfall(hit.get(subject) ?? [], lost, subject);
    if (forecast !== undefined) effects.set(subject, { ...describe(cluster, subject), ...forecast });
  }
  return effects;
}

const PARTIAL = unknown('placement-order', 'only some of them may be scheduled again', ADD_CAPACITY);

function stale(lost: number, { serving }: Subject): Forecast {
  const why = `${lost} of ${serving} endpoints are dead and are not removed, so that share of connections fails`;
  return { outcome: 'keeps-serving', cause: 'stale-endpoints', why, remedies: [] };
}

export function preemptionEffects({ placements: { preemptor } }: Forecasts): Effect[] {
  if (preemptor === undefined) return [];
  const why = `${nameOf(preemptor.workload)} may preempt pods of a lower priority on other nodes`;
  return [{ subject: { kind: 'Cluster', name: 'Pods' }, ...unknown('preemption', why, ADD_CAPACITY) }];
}
