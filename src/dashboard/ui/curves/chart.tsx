import { useEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import { useWidth } from '../parts/hooks.ts';
import type { ChartData, ChartFaultSpan } from './table.ts';

export interface ChartProps {
  readonly curves: ChartData;
  readonly faults: readonly ChartFaultSpan[];
  /** With its unit: `12 ms`. */
  readonly format: (value: number) => string;
  /** The smallest axis maximum, so that small changes look small. */
  readonly atLeast: number;
  /** Allowed distances between the lines of the axis. */
  readonly steps: number[] | undefined;
}

const HEIGHT = 132;
/** So that lines can be told apart without colours. */
const DASHES = [[], [6, 3], [2, 3], [9, 3, 2, 3], [1, 2], [12, 4], [4, 4]];

/** The plot is recreated only when its lines or colours change. */
export function Chart(props: ChartProps) {
  const [ref, width] = useWidth();
  const chart = useRef<uPlot | null>(null);
  const latest = useRef(props);
  latest.current = props;
  const names = props.curves.names.join('\n');
  useEffect(() => {
    if (width === 0 || !ref.current) return;
    const host = ref.current;
    const make = () => {
      chart.current?.destroy();
      chart.current = new uPlot(optionsOf(latest, host, width), latest.current.curves.columns, host);
    };
    make();
    const scheme = matchMedia('(prefers-color-scheme: dark)');
    scheme.addEventListener('change', make);
    addEventListener('theme', make);
    return () => {
      scheme.removeEventListener('change', make);
      removeEventListener('theme', make);
      chart.current?.destroy();
      chart.current = null;
    };
  }, [width, names]);
  useEffect(() => {
    chart.current?.setData(props.curves.columns);
  }, [props.curves, props.faults]);
  return <div ref={ref} class="plot" aria-hidden="true" />;
}

function optionsOf(latest: { readonly current: ChartProps }, host: HTMLElement, width: number): uPlot.Options {
  // A canvas does not understand var() and light-dark(), so the browser resolves them.
  const colour = (name: string) => {
    host.style.color = `var(${name})`;
    return getComputedStyle(host).color;
  };
  const axis = {
    stroke: colour('--muted'),
    font: '11px -apple-system, "Segoe UI", Roboto, "Helvetica Neue", Arial, sans-serif',
    ticks: { show: false },
  };
  const { curves, steps } = latest.current;
  return {
    width,
    height: HEIGHT,
    padding: [8, 6, 0, 0],
    legend: { show: false },
    cursor: { show: false },
    scales: { y: { range: (_chart, _low, high) => [0, Math.max(latest.current.atLeast, (high ?? 0) * 1.15)] } },
    axes: [
      { ...axis, size: 22, gap: 4, space: 70, grid: { show: false }, values: (_chart, times) => times.map(clockOf) },
      {
        ...axis,
        size: 52,
        gap: 6,
        space: 34,
        grid: { stroke: colour('--grid'), width: 1 },
        ...(steps === undefined ? {} : { incrs: steps }),
        values: (_chart, values) => values.map((value) => latest.current.format(value)),
      },
    ],
    series: [
      {},
      ...curves.names.map((_name, index) => ({
        stroke: colour(`--line${index % 7}`),
        width: 1.5,
        dash: DASHES[index % DASHES.length] ?? [],
        points: { show: false },
      })),
    ],
    hooks: { drawClear: [(plot) => shade(plot, latest.current.faults, colour('--out'))] },
  };
}

const clockOf = (seconds: number) => new Date(seconds * 1000).toTimeString().slice(0, 5);

/** Marks the times of faults. */
function shade(plot: uPlot, faults: readonly ChartFaultSpan[], colour: string): void {
  const { ctx, bbox } = plot;
  ctx.save();
  ctx.fillStyle = colour;
  for (const { from, to } of faults) {
    const left = Math.max(bbox.left, plot.valToPos(from, 'x', true));
    const right = Math.min(
      bbox.left + bbox.width,
      to === undefined ? Number.POSITIVE_INFINITY : plot.valToPos(to, 'x', true),
    );
    if (right > left) ctx.fillRect(left, bbox.top, Math.max(2, right - left), bbox.height);
  }
  ctx.restore();
}
