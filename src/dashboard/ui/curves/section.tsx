import { useMemo } from 'preact/hooks';
import { bytes } from '../../../core/terminal/format.ts';
import type { SeriesId } from '../../monitor/picture.ts';
import type { LiveState } from '../model/live.ts';
import { Chart } from './chart.tsx';
import { type ChartData, faultSpans, latestValues, toChartData } from './table.ts';

interface Drawn {
  readonly id: SeriesId;
  readonly title: string;
  readonly atLeast: number;
  readonly isCounter?: boolean;
  readonly format: (value: number) => string;
  /** Distances between the lines of the axis; default: round decimal numbers. */
  readonly steps?: number[];
}

const POWERS = Array.from({ length: 30 }, (_, index) => 2 ** (index + 10));

const milliseconds = (value: number) => `${value < 10 && value % 1 !== 0 ? value.toFixed(1) : Math.round(value)} ms`;

const CHARTS: readonly Drawn[] = [
  { id: 'api-latency', title: 'API read latency through the endpoint', atLeast: 20, format: milliseconds },
  { id: 'etcd-fsync', title: 'etcd WAL fsync duration', atLeast: 10, format: milliseconds },
  {
    id: 'etcd-leader-changes',
    title: 'etcd leader changes',
    atLeast: 3,
    isCounter: true,
    format: (value) => (value % 1 === 0 ? String(value) : ''),
  },
  { id: 'etcd-db-size', title: 'etcd database size', atLeast: 1024 ** 2, format: bytes, steps: POWERS },
];

export function ChartsSection({ points, activity }: Pick<LiveState, 'points' | 'activity'>) {
  const faults = useMemo(() => faultSpans(activity), [activity]);
  return (
    <section aria-labelledby="curves">
      <h2 id="curves">Last 15 minutes</h2>
      <div class="charts">
        {CHARTS.map((drawn) => (
          <Figure key={drawn.id} drawn={drawn} points={points[drawn.id]} faults={faults} />
        ))}
      </div>
    </section>
  );
}

interface FigureProps {
  readonly drawn: Drawn;
  readonly points: LiveState['points'][SeriesId];
  readonly faults: ReturnType<typeof faultSpans>;
}

function Figure({ drawn, points, faults }: FigureProps) {
  const { title, atLeast, isCounter = false, format, steps } = drawn;
  const curves = useMemo(() => toChartData(points ?? [], { isCounter }), [points, isCounter]);
  return (
    <figure>
      <figcaption>{title}</figcaption>
      {curves.names.length === 0 ? (
        <p class="empty">nothing measured yet</p>
      ) : (
        <Chart curves={curves} faults={faults} format={format} atLeast={atLeast} steps={steps} />
      )}
      <Legend curves={curves} format={format} />
    </figure>
  );
}

/** The current value of each line, also for screen readers. */
function Legend({ curves, format }: { readonly curves: ChartData } & Pick<Drawn, 'format'>) {
  return (
    <ul class="legend">
      {latestValues(curves).map(([name, value], index) => (
        <li key={name}>
          <svg class={`key k${index % 7}`} width="18" height="8" aria-hidden="true">
            <path d="M0 4h18" />
          </svg>
          <span dir="auto">{name}</span> <b>{value === null ? 'no response' : format(value)}</b>
        </li>
      ))}
    </ul>
  );
}
