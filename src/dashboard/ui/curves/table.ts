// Points as the columns that uPlot needs.
import type { Activity, Point } from '../../monitor/picture.ts';

export interface ChartData {
  /** Machines, or `endpoint`. */
  readonly names: readonly string[];
  /** Times in seconds, then the values of each name; null: no answer. */
  readonly columns: [number[], ...(number | null)[][]];
}

/** For a counter: how much it has grown since the first point. */
export function toChartData(points: readonly Point[], { isCounter = false } = {}): ChartData {
  const names = [...new Set(points.flatMap(({ values }) => Object.keys(values)))];
  const times = points.map(({ t }) => t / 1000);
  const rows = names.map((name) => {
    const row = points.map(({ values }) => values[name] ?? null);
    return isCounter ? growth(row) : row;
  });
  return { names, columns: [times, ...rows] };
}

/** A counter falls when its process restarts. */
function growth(row: readonly (number | null)[]): (number | null)[] {
  let sum = 0;
  let before: number | undefined;
  return row.map((value) => {
    if (value === null) return null;
    if (before !== undefined) sum += value >= before ? value - before : 0;
    before = value;
    return sum;
  });
}

export function latestValues({
  names,
  columns: [, ...rows],
}: ChartData): readonly (readonly [name: string, value: number | null])[] {
  return names.map((name, index) => [name, rows[index]?.at(-1) ?? null]);
}

/** Seconds since the epoch. */
export interface ChartFaultSpan {
  readonly from: number;
  readonly to?: number;
}

export function faultSpans(activity: readonly Activity[]): readonly ChartFaultSpan[] {
  const spans: ChartFaultSpan[] = [];
  for (const { t, fault } of activity) {
    if (fault === 'injected') spans.push({ from: t / 1000 });
    const open = spans.findIndex(({ to }) => to === undefined);
    if (fault === 'healed' && open >= 0) spans[open] = { from: spans[open]?.from ?? t / 1000, to: t / 1000 };
  }
  return spans;
}
