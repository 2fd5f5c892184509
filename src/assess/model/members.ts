import type { Duration } from '../findings.ts';
import { type MemberSet, type Subject, servingPods } from './cluster.ts';
import { type Forecast, lateness, staysDown, unknown, type Verdict } from './effects.ts';
import { declare, repair, replicate, spreadMembers } from './fixes/remedies.ts';
import type { Forecasts } from './forecasts.ts';
import { neededBy } from './patterns.ts';
import { detection, PROMOTION, plus } from './timing.ts';

/** Undefined if the general rule holds: it serves while a pod is ready. */
export function setVerdict(subject: Subject, forecasts: Forecasts): Verdict | undefined {
  const { set, serving } = subject;
  const left = forecasts.left(subject);
  if (set?.pattern === 'sharded' && left < serving) return lostMembers(set, left, serving, forecasts);
  if (set === undefined || left === 0) return undefined;
  if (set.pattern === 'unknown' && left < neededBy(set)) return doubt(set, left);
  if (serving < neededBy(set)) return undefined;
  if (left < neededBy(set)) return lostMembers(set, left, neededBy(set), forecasts);
  if (set.pattern === 'unknown' && set.groups.some(({ spec }) => spec.claims || spec.storage))
    return unknown('maybe-sharded', 'no sign says that other members have the same data', declare(set));
  const lost = set.groups.flatMap((group) => forecasts.stopped.get(group) ?? []);
  if (set.pattern === 'replicated' && new Set(lost.map(({ node }) => node)).size > 1)
    return unknown('failure-domain', 'it loses several nodes, and which of them hold the same data is not known');
  if (subject.needsPrimary && !forecasts.spares(set.primary)) return failover(set, forecasts);
  return undefined;
}

const remain = ({ size }: MemberSet, left: number): string =>
  `${left} of ${size} members ${left === 1 ? 'remains' : 'remain'}`;

function doubt(set: MemberSet, left: number): Verdict {
  const remedies = [...(set.size > 2 ? spreadMembers(set) : []), declare(set)];
  return unknown('maybe-quorum', `${remain(set, left)}, and it may need a majority (${set.sign})`, ...remedies);
}

function stopping(forecast: Forecast): Verdict {
  return { ...forecast, ...(forecast.outcome === 'unknown' && { stops: true }) };
}

function lostMembers(set: MemberSet, left: number, needed: number, forecasts: Forecasts): Verdict {
  const returns = set.groups
    .flatMap((group) =>
      (forecasts.stopped.get(group) ?? []).flatMap(({ serving }) => (serving ? forecasts.of(group) : [])),
    )
    .sort((a, b) => lateness(a) - lateness(b));
  const last = returns[needed - left - 1] as Forecast;
  const [cause, lack] = set.pattern === 'sharded' ? ['shard', 'and it needs all'] : ['quorum', 'which is no majority'];
  const why = `${remain(set, left)}, ${lack} (${set.sign})${last.seconds ? '' : `; ${last.why}`}`;
  return { ...stopping(last), cause, why, remedies: spreadMembers(set) };
}

const PROMOTED: Verdict = { outcome: 'keeps-serving', cause: 'failover', why: 'a standby takes over', remedies: [] };

function failover({ operator }: MemberSet, forecasts: Forecasts): Verdict {
  const { noReplacement, disruption } = forecasts;
  // The label of the primary moves through the API.
  if (noReplacement?.cause === 'api-down')
    return staysDown('api-down', 'no standby becomes the primary while the API is down', ...noReplacement.remedies);
  if (operator[0] && servingPods(operator).length === 0)
    return staysDown('failover', 'its operator is down, so no standby becomes the primary', ...repair(operator));
  if (operator.length === 0 || disruption.kind === 'drain') return PROMOTED;
  const after = (wait?: Duration) => wait && { seconds: plus(wait, PROMOTION) };
  if (forecasts.spares(operator)) return { ...PROMOTED, ...after(detection(disruption.cluster, disruption.nodes)) };
  const { group, forecast } = forecasts.best({ groups: operator });
  const why = 'its primary and its operator are there, and the failover waits for the operator';
  return { ...stopping(forecast), ...after(forecast.seconds), cause: 'failover', why, remedies: replicate(group) };
}
