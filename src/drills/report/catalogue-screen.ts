// `quorate drill list` and `quorate drill show` on a terminal.
import { count } from '../../core/terminal/format.ts';
import { type Column, renderTable } from '../../core/terminal/table.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import { limitsFor } from '../judging/expectations.ts';
import { unitOf } from '../judging/report-model.ts';
import { describeTarget } from '../planning/targets.ts';
import { FAMILIES } from '../scenarios/families.ts';
import type { Expectation, FaultCall, Prerequisites, Profile, Scenario } from '../scenarios/scenario.ts';
import { describeFaultDuration, formatLimits, formatRoundAmount, metricName } from './numbers.ts';

/** Longer lines of prose are hard to read. */
const PROSE_WIDTH = 100;
const PICTURE_WIDTH = 40;
/** On narrower terminals, each label is printed above its bar. */
const BESIDE_FROM = 120;

export interface ScenarioRow extends Pick<Scenario, 'name' | 'title' | 'family' | 'proves' | 'tags'> {
  /** Why it would not run on this cluster. */
  readonly skipped?: string;
}

/** Scenarios grouped by family. `isPart`: the list is filtered, so the suite counts are omitted. */
export function renderScenarioList(rows: readonly ScenarioRow[], theme: Theme, { isPart = false } = {}): string {
  const { style, glyphs } = theme;
  const sorted = Object.keys(FAMILIES).flatMap((family) => rows.filter((row) => row.family === family));
  const columns: Column<ScenarioRow>[] = [
    { header: 'NAME', value: ({ name }) => name, paint: (text) => style.bold(text) },
    { header: 'WHAT HAPPENS', value: ({ title }) => title, shrinks: true },
    { header: 'PROVES', value: ({ proves }) => proves.join('; '), shrinks: true },
  ];
  // One table for all families, so that their columns line up.
  const [header = '', ...lines] = renderTable(columns, sorted, theme, '  ').split('\n');
  const blocks = Object.entries(FAMILIES).flatMap(([family, title]) => {
    const below = sorted.flatMap((row, at) => {
      if (row.family !== family) return [];
      const why = row.skipped === undefined ? [] : [style.yellow(`    ${glyphs.skipped} skipped: ${row.skipped}`)];
      return [lines[at] ?? '', ...why];
    });
    return below.length === 0 ? [] : [`${style.cyan(title)}  ${style.dim(`--family ${family}`)}`, ...below];
  });
  return [header, ...blocks, ...(isPart ? [] : suites(sorted, theme))].join('\n');
}

/** `Suites  --suite ci (17), --suite targets (9)` */
function suites(rows: readonly ScenarioRow[], { style }: Theme): string[] {
  const tags = rows.flatMap(({ tags = [] }) => tags);
  const parts = [...new Set(tags)].sort().map((tag) => `--suite ${tag} (${tags.filter((one) => one === tag).length})`);
  return parts.length === 0 ? [] : ['', `${style.cyan('Suites')}  ${style.dim(parts.join(', '))}`];
}

/** What happens when, what is expected on both profiles, and what that proves. Without a trailing newline. */
export function renderScenario(scenario: Scenario, theme: Theme): string {
  const { style } = theme;
  const section = (title: string, lines: readonly string[]) => [
    '',
    style.cyan(title),
    ...lines.map((line) => `  ${line}`),
  ];
  const width = Math.min(theme.width, PROSE_WIDTH) - 2;
  return [
    `${style.bold(scenario.name)}  ${scenario.title}`,
    ...wrap([FAMILIES[scenario.family], ...conditions(scenario)].join('; '), width).map((line) => style.dim(line)),
    '',
    ...wrap(scenario.description, width).map((line) => `  ${line}`),
    ...section('Proves', scenario.proves),
    ...section('What happens', picture(scenario, theme)),
    '',
    style.cyan('Expected of every repetition'),
    renderTable(expectationColumns(theme), scenario.expects, theme, '  '),
  ].join('\n');
}

function conditions({ needs, beyondTolerance, prepare }: Scenario): string[] {
  const wanted = needed(needs).join(', ');
  return [
    ...(wanted === '' ? [] : [`needs ${wanted}`]),
    ...(needs.quorumLoss ? ['runs only if it breaks the etcd quorum'] : []),
    ...(beyondTolerance ? ['causes more failures than the cluster tolerates, so it needs --beyond-tolerance'] : []),
    ...(prepare === 'gather-roles' ? ['moves the virtual IP and all leaders to one machine first'] : []),
  ];
}

function needed({
  controlPlanes,
  members,
  stackedEtcd,
  workers,
  zones,
  vip,
  balancer,
  ownClock,
}: Prerequisites): string[] {
  const counted: readonly (readonly [number | undefined, string])[] = [
    [controlPlanes, 'control plane'],
    [members, 'etcd member'],
    [workers, 'worker'],
    [zones, 'zone'],
  ];
  return [
    ...counted.flatMap(([number, noun]) => (number === undefined ? [] : [count(number, noun)])),
    ...(stackedEtcd ? ['etcd on control planes'] : []),
    ...(vip === undefined ? [] : [vip === true ? 'a virtual IP' : 'a virtual IP on control planes']),
    ...(balancer === undefined ? [] : ['HAProxy']),
    ...(ownClock ? ['a machine with its own clock'] : []),
  ];
}

function expectationColumns({ glyphs, style }: Theme): Column<Expectation>[] {
  const limitOn = (profile: Profile) => (expectation: Expectation) =>
    formatLimits({ ...limitsFor(expectation, profile), unit: unitOf(expectation.metric) }, glyphs);
  const dim = (text: string) => style.dim(text);
  return [
    { header: 'WHAT', value: ({ title }) => title },
    { header: 'DEFAULT', value: limitOn('default'), align: 'right' },
    { header: 'FAST', value: limitOn('fast'), align: 'right' },
    { header: 'MEASURED AS', value: ({ metric }) => metricName(metric), shrinks: true, paint: dim },
    { header: 'LIMIT FROM', value: ({ source }) => source, shrinks: true, paint: dim },
  ];
}

/** Faults as labelled bars over time, and how long the probes run. */
function picture(scenario: Scenario, { glyphs, style, width }: Theme): string[] {
  const { faults, observeMs, deadlineMs } = scenario;
  const lastMs = Math.max(0, ...faults.map(({ atMs, forMs = 0 }) => atMs + forMs));
  const totalMs = Math.max(lastMs + observeMs, 1);
  const column = (ms: number) => Math.round((ms / totalMs) * (PICTURE_WIDTH - 1));
  const bar = (fromMs: number, toMs: number, sign: string) =>
    (' '.repeat(column(fromMs)) + sign.repeat(Math.max(1, column(toMs) - column(fromMs)))).padEnd(PICTURE_WIDTH);
  const row = (drawn: string, words: string) =>
    width < BESIDE_FROM ? [...wrap(words, width - 2), drawn] : [`${drawn}  ${words}`];
  const end = formatRoundAmount(totalMs, 'ms');
  const watched = `probes run for ${formatRoundAmount(observeMs, 'ms')}, or until everything is measured (${formatRoundAmount(deadlineMs, 'ms')} at most)`;
  return [
    ...faults.flatMap((fault) => {
      const { atMs, forMs } = fault;
      const drawn =
        forMs === undefined
          ? style.yellow(bar(atMs, atMs, glyphs.moment))
          : style.red(bar(atMs, atMs + forMs, glyphs.span));
      return row(drawn, faultWords(fault));
    }),
    ...row(style.green(bar(lastMs, totalMs, glyphs.maybe)), watched),
    style.dim(glyphs.rule.repeat(PICTURE_WIDTH)),
    style.dim(`0 s${end.padStart(PICTURE_WIDTH - 3)}  after the steady state`),
  ];
}

function faultWords({ fault, options = {}, target, atMs, forMs, atMostMs }: FaultCall): string {
  const values = Object.entries(options).map(([name, value]) => `${name} ${value}`);
  const what = values.length === 0 ? fault : `${fault} (${values.join(', ')})`;
  const lasts = forMs === undefined ? 'heals itself' : describeFaultDuration({ forMs, atMostMs });
  return `at ${formatRoundAmount(atMs, 'ms')}: ${what}: ${describeTarget(target)}; ${lasts}`;
}

function wrap(text: string, width: number): string[] {
  const lines = [''];
  for (const word of text.split(/\s+/)) {
    const longer = `${lines.at(-1)} ${word}`.trim();
    if (longer.length > width && lines.at(-1) !== '') lines.push(word);
    else lines[lines.length - 1] = longer;
  }
  return lines;
}
