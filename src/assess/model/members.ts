// What a failure does to a set that needs a majority or a primary.
import { AVAILABILITY_ANNOTATION } from '../recording.ts';
import { type MemberSet, type Subject, servingPods } from './cluster.ts';
import { type Forecast, lateness, staysDown, unknown, type Verdict } from './effects.ts';
import type { Forecasts } from './forecasts.ts';
import { neededBy } from './patterns.ts';
import { declare, replicate, spreadMembers } from './remedies.ts';

/** Undefined if the general rule holds: it serves while a pod is ready. */
export function setVerdict(subject: Subject, forecasts: Forecasts): Verdict | undefined {
  const { set, serving } = subject;
  const left = forecasts.left(subject);
  if (set === undefined || left === 0 || serving < neededBy(set)) return undefined;
  if (left < neededBy(set)) return set.pattern === 'majority' ? lostMajority(set, left, forecasts) : doubt(set, left);
  const lost = set.groups.flatMap((group) => forecasts.stopped.get(group) ?? []);
  if (set.pattern === 'replicated' && new Set(lost.map(({ node }) => node)).size > 1)
    return unknown('failure-domain', 'it loses several nodes, and which of them hold the same data is not known');
  if (subject.needsPrimary && !forecasts.spares(set.primary)) return failover(set, forecasts);
  return undefined;
}

const remain = ({ size }: MemberSet, left: number): string =>
  `${left} of ${size} members ${left === 1 ? 'remains' : 'remain'}`;

function doubt(set: MemberSet, left: number): Verdict {
  const remedies = [...(set.size > 2 ? spreadMembers(set) : []), declare(set, AVAILABILITY_ANNOTATION)];
  return unknown('maybe-quorum', `${remain(set, left)}, and it may need a majority (${set.sign})`, ...remedies);
}

function stopping(forecast: Forecast): Verdict {
  return { ...forecast, ...(forecast.outcome === 'unknown' && { stops: true }) };
}

function lostMajority(set: MemberSet, left: number, forecasts: Forecasts): Verdict {
  const returns = set.groups
    .flatMap((group) =>
      (forecasts.stopped.get(group) ?? []).flatMap(({ serving }) => (serving ? forecasts.of(group) : [])),
    )
    .sort((a, b) => lateness(a) - lateness(b));
  const last = returns[neededBy(set) - left - 1] as Forecast;
  const why = `${remain(set, left)}, which is no majority (${set.sign})${last.seconds ? '' : `; ${last.why}`}`;
  return { ...stopping(last), cause: 'quorum', why, remedies: spreadMembers(set) };
}

function failover({ operator }: MemberSet, forecasts: Forecasts): Verdict {
  const { noReplacement, disruption } = forecasts;
  // The label of the primary moves through the API.
  if (noReplacement?.cause === 'api-down')
    return staysDown('api-down', 'no standby becomes the primary while the API is down', ...noReplacement.remedies);
  if (operator.length > 0 && servingPods(operator).length === 0)
    return staysDown('failover', 'its operator is down, so no standby becomes the primary');
  if (operator.length === 0 || disruption.kind === 'drain' || forecasts.spares(operator))
    return { outcome: 'keeps-serving', cause: 'failover', why: 'a standby becomes the primary', remedies: [] };
  const { group, forecast } = forecasts.best({ groups: operator });
  const why = 'its primary and its operator are there, and the failover waits for the operator';
  return { ...stopping(forecast), cause: 'failover', why, remedies: replicate(group) };
}
