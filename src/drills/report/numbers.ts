// Measured numbers and their limits, as all reports write them.
import { formatDuration } from '../../core/time/wait.ts';
import type { Distribution, MeasuredValue, MetricQuery, MetricUnit } from '../judging/report-model.ts';

/** `2026-12-20 17:51 UTC` */
export const formatTimestamp = (iso: string): string => iso.replace(/T(\d\d:\d\d).*/, ' $1 UTC');

/** 214,310 */
export function formatCount(count: number): string {
  return count.toLocaleString('en-US');
}

/** `820 ms`, `3.01 s`, `12 min 5 s`, `1,204`. Precise enough to tell a value from the limit that it just exceeds. */
export function formatAmount(value: number, unit: MetricUnit): string {
  if (unit === 'count') return formatCount(value);
  if (Math.round(value) < 1000) return `${Math.round(value)} ms`;
  if (value < 100_000) return `${(value / 1000).toFixed(2)} s`;
  if (value < 600_000) return `${(value / 1000).toFixed(1)} s`;
  return formatDuration(value);
}

/** A dash where there is no figure. */
export function formatOptionalAmount(figure: MeasuredValue | undefined, unit: MetricUnit): string {
  if (figure === undefined) return '-';
  return figure === 'never' ? figure : formatAmount(figure, unit);
}

/** `3 s`, `1.5 s`, `250 ms`, `0 s`: without trailing zeros. */
export function formatRoundAmount(value: number, unit: MetricUnit): string {
  if (unit === 'ms' && value === 0) return '0 s';
  if (unit === 'count' || value < 1000 || value >= 600_000) return formatAmount(value, unit);
  return `${Number((value / 1000).toFixed(2))} s`;
}

/** How long a fault lasts: `for 20 s`, `for 20 s, or until everything is measured (430 s at most)`. */
export function describeFaultDuration({
  forMs,
  atMostMs,
}: {
  readonly forMs: number;
  readonly atMostMs?: number;
}): string {
  const until =
    atMostMs === undefined ? '' : `, or until everything is measured (${formatRoundAmount(atMostMs, 'ms')} at most)`;
  return `for ${formatRoundAmount(forMs, 'ms')}${until}`;
}

const SIGNS = { atMost: '≤', atLeast: '≥' };

/** `≤ 3 s`, `≥ 1`, both, or a dash. */
export function formatLimits(
  { atMost, atLeast, unit }: Pick<Distribution, 'atMost' | 'atLeast' | 'unit'>,
  signs = SIGNS,
): string {
  const parts = [
    ...(atLeast === undefined ? [] : [`${signs.atLeast} ${formatRoundAmount(atLeast, unit)}`]),
    ...(atMost === undefined ? [] : [`${signs.atMost} ${formatRoundAmount(atMost, unit)}`]),
  ];
  return parts.join(', ') || '-';
}

/** A metric's identifier: `outage.api-write-new.return`, `leader`. Unique in a scenario. */
export function metricName(metric: MetricQuery): string {
  const parts: Readonly<Record<string, unknown>> = { ...metric };
  return ['name', 'series', 'lease', 'what', 'from', 'during', 'on'].flatMap((part) => parts[part] ?? []).join('.');
}
