// Turns the forecasts for pods into impacts on Services and workloads.

import type { Impact } from '../findings.ts';
import { type Cluster, type Group, keyOf, memo, type Subject, staysOnNode } from './cluster.ts';
import { type Effect, type Forecast, isOutage, PODS, severity, unknown, type Verdict } from './effects.ts';
import type { RouteName } from './entries.ts';
import { cutOff } from './failures/cut-off.ts';
import { FENCED, fenceDelay } from './fencing.ts';
import { lostData } from './fixes/caution.ts';
import { ADD_CAPACITY, nameOf, replicate, useService } from './fixes/remedies.ts';
import type { Forecasts } from './forecasts.ts';
import { append } from './maps.ts';
import { setVerdict } from './members.ts';
import { chainsOf, dependentsOf, isResolver, pauseOf } from './needs.ts';
import { volumesOf } from './scheduler/volumes.ts';
import { timingsOf, tolerationSeconds } from './timing.ts';
import { webhooksByService } from './webhooks.ts';

const descriptions = memo((_: Cluster) => new Map<Subject, Description>());

type Description = Pick<Impact, 'subject' | 'role' | 'routes' | 'neededBy' | 'accepted'>;

function routesTo(cluster: Cluster, subject: Subject): RouteName[] {
  const routes = new Map<string, RouteName>();
  for (const route of chainsOf(cluster)
    .entries.get(subject)
    ?.flatMap((entry) => entry.routes) ?? []) {
    const hosts = [...(routes.get(`${route.kind} ${keyOf(route)}`)?.hosts ?? []), ...(route.hosts ?? [])];
    routes.set(`${route.kind} ${keyOf(route)}`, { ...route, ...(hosts.length > 0 && { hosts }) });
  }
  return [...routes.values()];
}

/** The part of an impact that does not depend on the failure. */
export function describe(cluster: Cluster, subject: Subject): Description {
  return descriptions(cluster).getOrInsertComputed(subject, () => {
    const role = isResolver(subject) ? 'dns' : webhooksByService(cluster).has(subject) ? 'webhook' : undefined;
    const routes = role === 'dns' ? [] : routesTo(cluster, subject);
    const neededBy = dependentsOf(cluster, subject).map(({ name }) => name);
    const pause = pauseOf(cluster, subject);
    const accepted =
      subject.accepted ?? (pause && !pause.unseen ? `no client notices its pause: ${pause.sign}` : undefined);
    return {
      subject: subject.name,
      ...(role && { role }),
      ...(routes.length > 0 && { routes }),
      ...(neededBy.length > 0 && { neededBy }),
      ...(accepted !== undefined && { accepted }),
    };
  });
}

/** With these causes, another replica could not be scheduled either, or would only hide a deadlock. */
const NEEDS_OWN_FIX = /^(insufficient-resources|taints|node-affinity|node-name|spread|webhook.*)$/;

/**
 * The verdict on a subject that stops. It names lost data, such as an emptyDir, whatever the outcome: also if the pod
 * returns only after a repair.
 */
function outage(subject: Subject, forecasts: Forecasts): Verdict {
  const { group, forecast } = forecasts.best(subject);
  const [verdict, lost] = [stopped(subject, group, forecast, forecasts), lostData(group)];
  if (lost === undefined) return verdict;
  return { ...verdict, why: `${verdict.why}; ${lost}`, remark: verdict.remark ? `${verdict.remark}; ${lost}` : lost };
}

function stopped(subject: Subject, group: Group, forecast: Forecast, forecasts: Forecasts): Verdict {
  const stops = forecast.outcome === 'unknown' && { stops: true };
  if (subject.namedBy) {
    const why = `${keyOf(subject.namedBy.name)} names this member, and ${forecast.why}`;
    const remedies = [useService(subject.namedBy, nameOf(subject))];
    return { ...forecast, ...stops, cause: 'named-member', why, remedies };
  }
  const spread = replicate(group, subject);
  if (forecast.outcome !== 'returns') {
    // Another replica ends the outage. The forecast's own fix only lets the pod return.
    const isOwn = forecast.remedies.length > 0 && NEEDS_OWN_FIX.test(forecast.cause);
    const remedies = isOwn ? forecast.remedies : [...spread, ...forecast.remedies];
    return { ...forecast, ...stops, remedies };
  }
  if (forecast.cause === 'node-replacement') return { ...forecast, remedies: spread };
  const { serving } = subject;
  const hasMore = subject.groups.length > 1 || group.pods.length > 1;
  const [cause, pods] =
    serving > 1
      ? ['all-replicas', `${serving === 2 ? 'both' : `all ${serving}`} pods are`]
      : ['single-replica', `its only ${hasMore ? 'ready ' : ''}pod is`];
  const remark = remarkOn(group, serving, forecasts);
  const why = `${pods} there${remark ? `, and ${remark}` : ''}`;
  return { ...forecast, cause, why, ...(remark && { remark }), remedies: spread };
}

function remarkOn(group: Group, serving: number, { placements, disruption }: Forecasts): string | false {
  if (serving > 1 && placements.byGroup.get(group)?.placed === 'some') return PARTIAL.why;
  if (fenceDelay(disruption, group)) return FENCED;
  if (disruption.kind === 'loss' && volumesOf(group).singleWriter)
    return 'its volume gets a second writer if the node is only cut off';
  const [own, usual] = [tolerationSeconds(group), timingsOf(group.cluster).tolerationSeconds];
  return disruption.kind === 'loss' && own > usual && `its toleration is ${own} s, not the cluster's ${usual} s`;
}

/** Why some of the lost pods of a subject that keeps serving do not return. */
function shortfall(hit: readonly Forecast[], lost: number, { serving, set }: Subject): Forecast | undefined {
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
  // A member is tied to its place by design.
  return { outcome: 'keeps-serving', cause: forecast.cause, why, remedies: set ? [] : forecast.remedies };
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
    const rest = () => (isStale ? stale(lost, subject) : shortfall(hit.get(subject) ?? [], lost, subject));
    const verdict = setVerdict(subject, forecasts) ?? (forecasts.stops(subject) ? outage(subject, forecasts) : rest());
    if (verdict !== undefined) effects.set(subject, effectOn(cluster, subject, verdict));
  }
  for (const [subject, verdict] of cutOff(forecasts))
    if (effects.get(subject)?.outcome !== 'stays-down') effects.set(subject, effectOn(cluster, subject, verdict));
  return effects;
}

function effectOn(cluster: Cluster, subject: Subject, verdict: Verdict): Effect {
  const sign = subject.set && { sign: subject.set.sign };
  const pause = pauseOf(cluster, subject);
  const why = `whether a client notices its pause is not known: ${pause?.unseen} were not seen`;
  const own = pause?.unseen && isOutage(verdict) ? unknown('not-seen', why) : verdict;
  return { ...describe(cluster, subject), ...own, ...sign, ...((subject.isAuxiliary || pause) && { remedies: [] }) };
}

/** Leaves out auxiliary subjects, such as a Service for metrics. */
export function reportedEffects(effects: ReadonlyMap<Subject, Effect>): Effect[] {
  return [...effects].flatMap(([{ isAuxiliary }, effect]) => (isAuxiliary ? [] : effect));
}

const PARTIAL = unknown('placement-order', 'only some of them may be scheduled again', ADD_CAPACITY);

function stale(lost: number, { serving }: Subject): Forecast {
  const why = `${lost} of ${serving} endpoints are dead and are not removed, so that share of connections fails`;
  return { outcome: 'keeps-serving', cause: 'stale-endpoints', why, remedies: [] };
}

/** What may happen to the pods of other nodes. */
export function clusterEffects({ placements: { preemptor }, withoutLeases }: Forecasts): Effect[] {
  if (withoutLeases !== undefined) return [{ subject: PODS, role: 'api', ...withoutLeases }];
  if (preemptor === undefined) return [];
  const why = `${nameOf(preemptor.workload)} may preempt pods of a lower priority on other nodes`;
  return [{ subject: PODS, ...unknown('preemption', why, ADD_CAPACITY) }];
}
