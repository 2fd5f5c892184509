// A Lease has one holder at a time. A candidate may take it when the holder has released it, or has not renewed it for
// its duration (client-go, tools/leaderelection).

import { MAX_CLOCK_SKEW_MS } from '../../node/thresholds.ts';
import { clockStep } from '../faults/clock.ts';
import { type History, type LeaseValue, leaseOf, type StateRecord } from '../history/history.ts';
import type { Anomaly, CheckResult } from '../judging/report-model.ts';
import { pluralize, seconds, stateLine, toCheckResult } from './evidence.ts';

/** Timestamps from one clock that differ by less are equal: components round them differently. */
export const CLOCK_TOLERANCE_MS = 10;
/** If a Lease is seen later than this after its acquisition, the watch may have missed a release. */
export const MAX_OBSERVATION_DELAY_MS = 250;

interface Seen extends LeaseValue {
  readonly record: StateRecord;
}

interface Judged {
  readonly anomalies: readonly Anomaly[];
  readonly handovers: number;
  /** Handovers that may have come too early: not fully seen, or the clocks do not agree precisely enough. */
  readonly untold: number;
}

/** How far to trust the times in a Lease, which its holders write. */
interface Clocks {
  readonly skewMs: number;
  /** After the first clock step, timestamps prove nothing. */
  readonly steppedAt: number;
}

function clocksOf({ header, faults }: History): Clocks {
  const step = faults.find(({ fault }) => fault === clockStep.name);
  return {
    // One machine may be slow and the other one fast.
    skewMs: header.sharesClock ? CLOCK_TOLERANCE_MS : 2 * MAX_CLOCK_SKEW_MS,
    steppedAt: step?.t ?? Number.POSITIVE_INFINITY,
  };
}

/** No Lease was taken too early, transitions never fall, and the renewals of a holder do not go back in time. */
export function checkLeases(history: History): CheckResult {
  const seen = history.states
    .filter(({ what }) => what === 'lease')
    .map((record): Seen => ({ ...leaseOf(record), record }));
  const leases = Map.groupBy(seen, ({ record }) => record.subject);
  const clocks = clocksOf(history);
  const judged = [...leases.values()].map((ofLease) => checkHandovers(ofLease, history.header.originMs, clocks));
  const sum = (of: (judged: Judged) => number) => judged.reduce((total, one) => total + of(one), 0);
  const anomalies = judged.flatMap((one) => one.anomalies);
  const [handovers, untold] = [sum((one) => one.handovers), sum((one) => one.untold)];
  const stepped = Number.isFinite(clocks.steppedAt)
    ? `; a clock was changed at ${seconds(clocks.steppedAt)}, so later times in a Lease prove nothing`
    : '';
  const why = 'not fully observed, or the clocks do not agree precisely enough';
  const doubt =
    untold > 0
      ? `${pluralize(untold, 'handover')} may have come too early: ${why}${stepped}`
      : leases.size === 0
        ? 'no lease was seen'
        : undefined;
  return toCheckResult('leases', {
    counts: { leases: leases.size, handovers, untold, anomalies: anomalies.length },
    anomalies,
    doubt,
    detail: `${pluralize(leases.size, 'lease')}, ${pluralize(handovers, 'handover')}, none too early${stepped}`,
  });
}

function checkHandovers(seen: readonly Seen[], originMs: number, clocks: Clocks): Judged {
  const anomalies: Anomaly[] = [];
  let handovers = 0;
  let untold = 0;
  /** The last record with a holder, and whether it released the Lease afterwards. */
  let holding: Seen | undefined;
  let isReleased = false;
  let former: Seen | undefined;
  for (const lease of seen) {
    if (former !== undefined) anomalies.push(...wentBack(former, lease, clocks));
    former = lease;
    if (lease.holder === '') {
      isReleased = true;
      continue;
    }
    if (holding !== undefined) {
      const steps = lease.transitions - holding.transitions;
      const isOther = lease.holder !== holding.holder;
      const timing = isOther && !isReleased ? timingOf(holding, lease, clocks) : 'in time';
      const wasBlind = originMs + lease.record.t - lease.acquireMs > MAX_OBSERVATION_DELAY_MS;
      if (isOther) handovers += 1;
      if (steps > 1) untold += steps - 1;
      else if (timing === 'untold' || (timing === 'early' && wasBlind)) untold += 1;
      else if (timing === 'early') anomalies.push(overlap(holding, lease));
      if (isOther && steps === 0) anomalies.push(uncounted(holding, lease));
    }
    holding = lease;
    isReleased = false;
  }
  return { anomalies, handovers, untold };
}

function wentBack(former: Seen, lease: Seen, { skewMs, steppedAt }: Clocks): readonly Anomaly[] {
  const { record } = lease;
  const told = (what: string) => [anomaly([former, lease], `${what} at ${seconds(record.t)}`)];
  if (lease.transitions < former.transitions) {
    return told(`transitions of ${record.subject} fell from ${former.transitions} to ${lease.transitions}`);
  }
  // A new holder uses a different clock, so its timestamps are not comparable.
  if (lease.holder !== former.holder || record.t >= steppedAt) return [];
  const backMs = former.renewMs - lease.renewMs;
  return backMs > skewMs ? told(`renewal of ${record.subject} went back by ${backMs.toFixed(0)} ms`) : [];
}

function uncounted(holding: Seen, lease: Seen): Anomaly {
  const { record, transitions } = lease;
  const text = `${record.subject} went from ${holding.holder} to ${lease.holder} at ${seconds(record.t)}, still at ${transitions} transitions`;
  return anomaly([holding, lease], text);
}

/** How long before the former holder's lease expired the Lease was acquired; negative: after it expired. */
function earliness(holding: Seen, lease: Seen): number {
  return holding.renewMs + holding.durationSeconds * 1000 - lease.acquireMs;
}

function timingOf(holding: Seen, lease: Seen, { skewMs, steppedAt }: Clocks): 'in time' | 'early' | 'untold' {
  if (lease.record.t >= steppedAt) return 'untold';
  const earlyMs = earliness(holding, lease);
  if (earlyMs <= CLOCK_TOLERANCE_MS) return 'in time';
  return earlyMs <= skewMs ? 'untold' : 'early';
}

function overlap(holding: Seen, lease: Seen): Anomaly {
  const { subject, t } = lease.record;
  const early = earliness(holding, lease).toFixed(0);
  const text = `${lease.holder} acquired ${subject} ${early} ms before the lease of ${holding.holder} expired (seen at ${seconds(t)})`;
  return anomaly([holding, lease], text);
}

function anomaly(seen: readonly [Seen, Seen], text: string): Anomaly {
  return { t: seen[1].record.t, text, excerpt: seen.map(({ record }) => stateLine(record)) };
}
