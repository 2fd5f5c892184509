// Data for the timeline: the axis, the bands of series, and who held which role when.
import { machineOfHolder } from '../../../cluster/kube/elections.ts';
import type { OperationType } from '../../history/history.ts';
import type { ChangeMark, DrillRunReport } from '../../judging/report-model.ts';

/** The end of a history and the zero point of the axis, in milliseconds. */
export interface Axis {
  readonly endMs: number;
  readonly zeroMs: number;
}

/** Counts from the first fault, or from the start without one. */
export function axisOf({ faults, durationMs }: Pick<DrillRunReport, 'faults' | 'durationMs'>): Axis {
  const [first] = [...faults].sort((a, b) => a.injectingMs - b.injectingMs);
  return { endMs: Math.max(durationMs, 1), zeroMs: first?.injectedMs ?? first?.injectingMs ?? 0 };
}

/** Percent of the width. */
export function axisPercent(ms: number, { endMs }: Axis): number {
  return Math.round((Math.min(Math.max(ms, 0), endMs) / endMs) * 10_000) / 100;
}

const STEPS_S = [0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 1800, 3600, 7200, 21_600, 86_400];
/** More labels would touch each other on a phone. */
const MOST_TICKS = 8;

/** Labels of the axis, at round seconds. */
export function ticks({ endMs, zeroMs }: Axis): readonly { readonly ms: number; readonly label: string }[] {
  const step = (STEPS_S.find((seconds) => endMs / (seconds * 1000) <= MOST_TICKS) ?? endMs / 1000) * 1000;
  const first = Math.ceil(-zeroMs / step);
  const last = Math.floor((endMs - zeroMs) / step);
  return Array.from({ length: Math.max(0, last - first + 1) }, (_, index) => {
    const ms = (first + index) * step;
    const seconds = Number((ms / 1000).toFixed(1));
    return { ms: zeroMs + ms, label: ms > 0 ? `+${seconds} s` : `${seconds} s`.replace('-', '−') };
  });
}

/** Consecutive slots of one type as an SVG path: `M0 7h120m3 0h77`. */
export function slotPath(slots: readonly (OperationType | null)[], type: OperationType): string {
  // `info` is drawn as two lines, so that it is distinguishable without colours.
  const [y, back] = type === 'info' ? [1.5, -11] : [7, 0];
  let data = '';
  let end = 0;
  for (let at = 0; at < slots.length; at += 1) {
    if (slots[at] !== type) continue;
    const from = at;
    while (slots[at + 1] === type) at += 1;
    const length = at + 1 - from;
    data += data === '' ? `M${from} ${y}` : `m${from - end} ${back}`;
    data += type === 'info' ? `h${length}m-${length} 11h${length}` : `h${length}`;
    end = at + 1;
  }
  return data;
}

export interface Segment {
  readonly fromMs: number;
  readonly toMs: number;
  /** `cp1`, `cp1 + cp2`, `nobody`, `up`, `NotReady`, `3`. */
  readonly value: string;
}

/** The values of one thing over time. */
export interface Track {
  readonly what: ChangeMark['what'];
  readonly title: string;
  readonly segments: readonly Segment[];
}

export const NO_HOLDER = 'nobody';
/** Separates several holders of a role that should have only one. */
export const HOLDER_SEPARATOR = ' + ';

const TITLES: readonly (readonly [what: ChangeMark['what'], title: (subject: string) => string])[] = [
  ['etcd-leader', () => 'etcd leader'],
  ['vip', () => 'virtual IP'],
  ['lease', (subject) => `lease ${subject}`],
  ['backend', (subject) => `backend ${subject}`],
  ['node', (subject) => `node ${subject}`],
  ['pods', (subject) => `ready pods on ${subject}`],
];

export function tracksOf(changes: readonly ChangeMark[], endMs: number): readonly Track[] {
  const sorted = [...changes].sort((a, b) => a.t - b.t);
  return TITLES.flatMap(([what, titleOf]) => {
    const marks = sorted.filter((mark) => mark.what === what);
    const titles = [...new Set(marks.map(({ subject }) => titleOf(subject)))].sort();
    return titles.map((title) => {
      const own = marks.filter(({ subject }) => titleOf(subject) === title);
      const isShared = what === 'etcd-leader' || what === 'vip';
      return { what, title, segments: join(isShared ? holders(own) : own.map(shown), endMs) };
    });
  });
}

type ValueAt = Pick<ChangeMark, 't' | 'value'>;

const shown = ({ t, what, value }: ChangeMark): ValueAt => ({ t, value: what === 'lease' ? machineOf(value) : value });

/** Combines the reports of all members and machines into the holders of the role. */
function holders(marks: readonly ChangeMark[]): ValueAt[] {
  const said = new Map<string, string>();
  return marks.map(({ t, what, subject, value }) => {
    said.set(subject, what === 'etcd-leader' ? value : value === 'yes' ? subject : '');
    const names = [...new Set(said.values())].filter((name) => name !== '').sort();
    return { t, value: names.length === 0 ? NO_HOLDER : names.join(HOLDER_SEPARATOR) };
  });
}

/** Older histories have the whole lease as JSON. */
function machineOf(value: string): string {
  const found = /^\{.*"holder":"([^"]*)"/.exec(value);
  return machineOfHolder(found?.[1] ?? value) || NO_HOLDER;
}

/** The last value at a given time wins; equal neighbours merge into one segment. */
function join(values: readonly ValueAt[], endMs: number): Segment[] {
  const segments: Segment[] = [];
  for (const [at, { t, value }] of values.entries()) {
    const toMs = values[at + 1]?.t ?? Math.max(endMs, t);
    const last = segments.at(-1);
    if (toMs === t && at < values.length - 1) continue;
    if (last?.value === value) segments[segments.length - 1] = { ...last, toMs };
    else segments.push({ fromMs: t, toMs, value });
  }
  return segments;
}
