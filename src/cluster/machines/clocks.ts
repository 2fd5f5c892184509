// Each machine's clock is read against this host's. If the machines agree with each other, this host is off.
import { QuorateError } from '../../core/errors.ts';
import { formatDuration } from '../../core/terminal/format.ts';
import { MAX_CLOCK_SKEW_MS } from '../../node/thresholds.ts';
import type { Observation } from '../observed.ts';

/** Certificates are valid from five minutes before they are issued. */
const MAX_ISSUING_SKEW_MS = 240_000;

type Machines = Pick<Observation, 'machines'>;

export interface Clocks {
  /** Add it to this host's time to get the cluster's. 0 unless this host differs from most machines. */
  readonly offsetMs: number;
  /** By machine: how far it is certain to be from the cluster's time. */
  readonly skews: readonly { readonly name: string; readonly skewMs: number }[];
}

export function clocksOf({ machines }: Machines): Clocks {
  const read = Object.values(machines).flatMap(({ name, facts }) =>
    facts ? { name, skewMs: facts.clockSkewMs, slackMs: facts.clockSlackMs ?? 0 } : [],
  );
  const median = [...read].sort((a, b) => a.skewMs - b.skewMs)[Math.floor(read.length / 2)];
  const own = { offsetMs: 0, skews: read };
  if (median === undefined || Math.abs(median.skewMs) <= MAX_CLOCK_SKEW_MS) return own;
  const skews = read.map(({ name, skewMs, slackMs }) => {
    const apart = skewMs - median.skewMs;
    return { name, skewMs: Math.sign(apart) * Math.max(0, Math.abs(apart) - Math.max(slackMs, median.slackMs)) || 0 };
  });
  const agreeing = skews.filter(({ skewMs }) => Math.abs(skewMs) <= MAX_CLOCK_SKEW_MS);
  return agreeing.length > read.length / 2 ? { offsetMs: median.skewMs, skews } : own;
}

/** `this host's clock is 20 min ahead of all machines`; undefined if it agrees with them. */
export function hostClockProblem(observed: Machines): string | undefined {
  const { offsetMs, skews } = clocksOf(observed);
  if (offsetMs === 0) return undefined;
  const isAll = skews.every(({ skewMs }) => Math.abs(skewMs) <= MAX_CLOCK_SKEW_MS);
  const others = skews.length === 1 ? skews[0]?.name : `${isAll ? 'all' : 'most'} machines`;
  const amount = Math.abs(offsetMs) < 600_000 ? Math.abs(offsetMs) : Math.round(Math.abs(offsetMs) / 60_000) * 60_000;
  return `this host's clock is ${formatDuration(amount)} ${offsetMs < 0 ? 'ahead of' : 'behind'} ${others}`;
}

export const HOST_CLOCK_FIX =
  "compare `date -u` with the real time; correct this host's clock, or else the machines' (docs/runbooks/clock-skew.md)";

/** Throws HOST_UNFIT. */
export function refuseWrongClock(observed: Machines): void {
  if (Math.abs(clocksOf(observed).offsetMs) <= MAX_ISSUING_SKEW_MS) return;
  throw new QuorateError('HOST_UNFIT', `${hostClockProblem(observed)}, so it cannot issue certificates`, {
    hint: HOST_CLOCK_FIX,
  });
}
