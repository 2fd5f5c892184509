// Grafana panels as data, and their layout.

/** Grafana's unit ids. */
export type Unit = 'none' | 's' | 'bytes' | 'percentunit' | 'reqps' | 'short';

export interface Panel {
  readonly type: 'stat' | 'timeseries' | 'state-timeline';
  readonly title: string;
  readonly description: string;
  readonly unit: Unit;
  /** Of 24 columns. */
  readonly width: number;
  readonly height: number;
  readonly queries: readonly PanelQuery[];
  /** Colours by value. */
  readonly steps?: readonly ThresholdStep[];
  readonly shows?: 'value' | 'name';
}

export interface PanelQuery {
  readonly expr: string;
  readonly legend: string;
}

/** Applies from `value` on. */
export interface ThresholdStep {
  readonly color: 'green' | 'orange' | 'red' | 'text';
  readonly value: number | null;
}

export interface PanelSection {
  readonly title: string;
  readonly panels: readonly Panel[];
}

const COLUMNS = 24;
const SOURCE = { type: 'prometheus', uid: '$datasource' };

/** More is worse. */
export function thresholdsLowerIsBetter(poor: number, bad: number): readonly ThresholdStep[] {
  return [
    { color: 'green', value: null },
    { color: 'orange', value: poor },
    { color: 'red', value: bad },
  ];
}

/** Less is worse. */
export function thresholdsHigherIsBetter(healthy: number, poor: number): readonly ThresholdStep[] {
  return [
    { color: 'red', value: null },
    { color: 'orange', value: poor },
    { color: 'green', value: healthy },
  ];
}

/** One number, or a name. */
export function statPanel(title: string, description: string, query: PanelQuery, rest: Partial<Panel> = {}): Panel {
  return { type: 'stat', title, description, unit: 'none', width: 4, height: 4, queries: [query], ...rest };
}

export function timeSeriesPanel(
  title: string,
  description: string,
  unit: Unit,
  queries: readonly PanelQuery[],
  width = 8,
): Panel {
  return { type: 'timeseries', title, description, unit, width, height: 7, queries };
}

/** Places panels from left to right, and wraps at the full width. */
export function layOut(sections: readonly PanelSection[]): readonly object[] {
  const placed: object[] = [];
  let y = 0;
  for (const { title, panels } of sections) {
    placed.push({
      id: placed.length + 1,
      type: 'row',
      title,
      collapsed: false,
      panels: [],
      gridPos: box(0, y, COLUMNS, 1),
    });
    y += 1;
    let x = 0;
    let lineHeight = 0;
    for (const panel of panels) {
      if (x + panel.width > COLUMNS) {
        x = 0;
        y += lineHeight;
        lineHeight = 0;
      }
      placed.push({ id: placed.length + 1, ...render(panel), gridPos: box(x, y, panel.width, panel.height) });
      x += panel.width;
      lineHeight = Math.max(lineHeight, panel.height);
    }
    y += lineHeight;
  }
  return placed;
}

const box = (x: number, y: number, w: number, h: number) => ({ x, y, w, h });

function render({ type, title, description, unit, queries, steps, shows = 'value' }: Panel): object {
  const thresholds = { mode: 'absolute', steps: steps ?? [{ color: 'text', value: null }] };
  const reduceOptions = { calcs: ['lastNotNull'], fields: '', values: false };
  const options = {
    stat: { reduceOptions, textMode: shows, colorMode: 'value', graphMode: 'none' },
    timeseries: { legend: { displayMode: 'list', placement: 'bottom' }, tooltip: { mode: 'multi', sort: 'desc' } },
    'state-timeline': { showValue: 'never', mergeValues: true, rowHeight: 0.8 },
  }[type];
  const isNow = type === 'stat';
  return {
    type,
    title,
    description,
    datasource: SOURCE,
    fieldConfig: {
      defaults: { unit, thresholds, color: { mode: type === 'timeseries' ? 'palette-classic' : 'thresholds' } },
      overrides: [],
    },
    options,
    targets: queries.map(({ expr, legend }, index) => ({
      refId: String.fromCharCode('A'.charCodeAt(0) + index),
      datasource: SOURCE,
      expr,
      legendFormat: legend,
      ...(isNow ? { instant: true, range: false } : { instant: false, range: true }),
    })),
  };
}
