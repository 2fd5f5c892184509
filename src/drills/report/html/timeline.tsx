// One repetition over time: its faults, what clients saw, and which roles moved.
import type { ComponentChildren } from 'preact';
import { count } from '../../../core/terminal/format.ts';
import type { DrillRunReport, FaultSpan, SeriesTimeline } from '../../judging/report-model.ts';
import { formatAmount, formatCount, formatTimestamp } from '../numbers.ts';
import {
  type Axis,
  axisOf,
  axisPercent,
  HOLDER_SEPARATOR,
  NO_HOLDER,
  slotPath,
  type Track,
  ticks,
  tracksOf,
} from './tracks.ts';

/** How many of the longest outages in a series get a duration label. */
const MOST_LABELS = 3;
/** Past this share of the width, a label is placed to the left of its outage. */
const LEFT_FROM = 86;
/** Colours of machines in report.css. */
const COLOURS = 5;

export function Timeline({ run, title }: { readonly run: DrillRunReport; readonly title: string }) {
  const { faults, series, changes, repetition, verdict, seed, startedAt, error } = run;
  const axis = axisOf(run);
  const tracks = tracksOf(changes, axis.endMs);
  const moved = tracks.filter(({ segments }) => segments.length > 1);
  const still = tracks.filter(({ segments }) => segments.length === 1);
  const machines = machinesIn(moved);
  return (
    <figure>
      <figcaption>
        {title}:{' '}
        <span class="note">{`repetition ${repetition}, ${verdict}, seed ${seed}, ${formatTimestamp(startedAt)}`}</span>
      </figcaption>
      {error !== undefined && <p class="bad">{error}</p>}
      <div class="timeline" data-zero={axis.zeroMs} data-end={axis.endMs}>
        <Backdrop faults={faults} axis={axis} />
        <Row sum={faults.length > 0 ? 'since the fault' : 'since the start'}>
          {ticks(axis).map(({ ms, label }) => (
            <Piece key={label} kind="tick" axis={axis} fromMs={ms} label={label} />
          ))}
        </Row>
        {faults.length > 0 && <h4>Faults</h4>}
        {faults.map((fault) => (
          <FaultRow key={fault.id} fault={fault} axis={axis} />
        ))}
        {series.length > 0 && <h4>What clients saw</h4>}
        {series.map((one) => (
          <SeriesRow key={one.name} series={one} axis={axis} />
        ))}
        {moved.length > 0 && <h4>State changes</h4>}
        {moved.map((track) => (
          <TrackRow key={track.title} track={track} axis={axis} machines={machines} />
        ))}
      </div>
      {still.length > 0 && (
        <p class="note">Unchanged: {still.map((track) => `${track.title} ${track.segments[0]?.value}`).join(', ')}.</p>
      )}
    </figure>
  );
}

interface RowProps {
  readonly label?: ComponentChildren;
  readonly sum: ComponentChildren;
  readonly children: ComponentChildren;
}

function Row({ label, sum, children }: RowProps) {
  return (
    <div class="row">
      <div>{label}</div>
      <div class="track">{children}</div>
      <div>{sum}</div>
    </div>
  );
}

interface PieceProps {
  readonly kind: string;
  readonly axis: Axis;
  readonly fromMs: number;
  readonly toMs?: number;
  readonly title?: string;
  readonly label?: string;
}

/** Part of a row, placed by its time. */
function Piece({ kind, axis, fromMs, toMs = fromMs, title, label }: PieceProps) {
  const left = axisPercent(fromMs, axis);
  const width = Math.round((axisPercent(toMs, axis) - left) * 100) / 100;
  return (
    <i class={kind} style={`left:${left}%${width > 0 ? `;width:${width}%` : ''}`} {...(title && { title })}>
      {label && <span>{label}</span>}
    </i>
  );
}

/** Lines of the axis and the time of the faults, behind all rows. */
function Backdrop({ faults, axis }: { readonly faults: readonly FaultSpan[]; readonly axis: Axis }) {
  return (
    <div class="back" aria-hidden="true">
      {ticks(axis).map(({ ms }) => (
        <Piece key={ms} kind="grid" axis={axis} fromMs={ms} />
      ))}
      {faults.map(({ id, injectingMs, injectedMs = injectingMs, healingMs = injectedMs, healedMs = healingMs }) => (
        <Piece key={id} kind="shade" axis={axis} fromMs={injectedMs} toMs={healedMs} />
      ))}
    </div>
  );
}

/** A fault's bar: pale during injection and healing, solid while the fault is active. */
function FaultRow({ fault, axis }: { readonly fault: FaultSpan; readonly axis: Axis }) {
  const { title, injectingMs, injectedMs, healingMs, healedMs } = fault;
  const endMs = healedMs ?? healingMs;
  const lasted = endMs === undefined ? 'heals itself' : formatAmount(endMs - injectingMs, 'ms');
  return (
    <Row label={<b>{title}</b>} sum={injectedMs === undefined ? 'had no effect' : lasted}>
      <Piece kind="fault pale" axis={axis} fromMs={injectingMs} toMs={healedMs ?? injectedMs ?? axis.endMs} />
      {injectedMs !== undefined && (
        <Piece kind="fault" axis={axis} fromMs={injectedMs} toMs={healingMs ?? injectedMs} />
      )}
    </Row>
  );
}

function SeriesRow({ series, axis }: { readonly series: SeriesTimeline; readonly axis: Axis }) {
  const { title, name, connection, operations, failed, slots, outages, outageMs } = series;
  const lengthOf = ({ fromMs, toMs }: (typeof outages)[number]) => toMs - fromMs;
  const labelled = [...outages].sort((a, b) => lengthOf(b) - lengthOf(a)).slice(0, MOST_LABELS);
  const howOften =
    connection === 'stream'
      ? count(outages.length, 'interruption')
      : `${formatCount(failed)} of ${formatCount(operations)} failed`;
  const label = (
    <>
      {title} <code>{name}</code>
    </>
  );
  const sum =
    outages.length > 0 ? (
      <>
        <b>{formatAmount(outageMs, 'ms')}</b> {howOften}
      </>
    ) : failed > 0 ? (
      howOften
    ) : (
      `no failure${outageMs === 0 ? '' : `, ${formatAmount(outageMs, 'ms')} at most`}`
    );
  return (
    <Row label={label} sum={sum}>
      <svg class="band" viewBox={`0 0 ${Math.max(slots.length, 1)} 14`} preserveAspectRatio="none" aria-hidden="true">
        {(['ok', 'fail', 'info'] as const).map((type) => (
          <path key={type} class={type} d={slotPath(slots, type)} />
        ))}
      </svg>
      {outages.map((outage) => (
        <Piece
          key={outage.fromMs}
          kind={axisPercent(outage.toMs, axis) > LEFT_FROM ? 'out left' : 'out'}
          axis={axis}
          fromMs={outage.fromMs}
          toMs={outage.toMs}
          title={`${formatAmount(lengthOf(outage), 'ms')}, ${formatCount(outage.failed)} failed. ${outage.errors.slice(0, 3).join(', ')}`}
          label={labelled.includes(outage) ? formatAmount(lengthOf(outage), 'ms') : ''}
        />
      ))}
    </Row>
  );
}

interface TrackProps {
  readonly track: Track;
  readonly axis: Axis;
  readonly machines: readonly string[];
}

function TrackRow({ track: { title, segments }, axis, machines }: TrackProps) {
  const kindOf = (value: string): string => {
    if (value.includes(HOLDER_SEPARATOR) || ['down', 'NotReady', 'Unknown'].includes(value)) return 'held wrong';
    if (value === NO_HOLDER || value === '') return 'held none';
    return machines.includes(value) ? `held m${machines.indexOf(value) % COLOURS}` : 'held';
  };
  return (
    <Row label={title} sum={count(segments.length - 1, 'change')}>
      {segments.map(({ fromMs, toMs, value }) => (
        <Piece
          key={fromMs}
          kind={kindOf(value)}
          axis={axis}
          fromMs={fromMs}
          toMs={toMs}
          title={`${value}, ${formatAmount(toMs - fromMs, 'ms')}`}
          label={value}
        />
      ))}
    </Row>
  );
}

/** A machine has the same colour in all tracks. */
function machinesIn(tracks: readonly Track[]): readonly string[] {
  const roles = tracks.filter(({ what }) => what === 'etcd-leader' || what === 'vip' || what === 'lease');
  const names = roles.flatMap(({ segments }) => segments.flatMap(({ value }) => value.split(HOLDER_SEPARATOR)));
  return [...new Set(names)].filter((name) => name !== NO_HOLDER).sort();
}

/** The legend of the timelines. */
export function Legend() {
  const band = (type: string, d: string) => (
    <svg class="band key" viewBox="0 0 40 14" aria-hidden="true">
      <path class={type} d={d} />
    </svg>
  );
  return (
    <section>
      <h2>How to read the timelines</h2>
      <ul class="legend">
        <li>{band('ok', 'M0 7h40')} every request succeeded</li>
        <li>{band('fail', 'M0 7h40')} at least one failed</li>
        <li>{band('info', 'M0 1.5h40m-40 11h40')} unclear: it may have taken effect</li>
        <li>
          <i class="key out" /> an outage: from the last success to the first of three consecutive successes
        </li>
        <li>
          <i class="key fault" /> a fault; pale while it is injected or healed
        </li>
      </ul>
    </section>
  );
}
