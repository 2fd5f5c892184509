// The report of drills on a terminal, and a line for each repetition while they run.

import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { count } from '../../core/terminal/format.ts';
import { type Column, renderTable } from '../../core/terminal/table.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import { formatDuration } from '../../core/time/wait.ts';
import { measuredValue } from '../judging/expectations.ts';
import type {
  CheckResult,
  Distribution,
  DrillReport,
  DrillRunReport,
  MeasuredValue,
  ScenarioReport,
} from '../judging/report-model.ts';
import { type WatchedRow, watchedNotes, watchedRows } from '../watched/words.ts';
import { formatAmount, formatCount, formatLimits, formatOptionalAmount, formatTimestamp } from './numbers.ts';
import { busyHostWarning, countOutcomes, type ScenarioOutcome, skipText, worstOutage } from './summary.ts';

const INDENT = '     ';
/** Most records shown for an anomaly; the HTML report shows more. */
const EXCERPT_LINES = 6;

/** A block for each scenario, then the totals. No trailing newline. */
export function renderDrillReport(unsafe: DrillReport, theme: Theme): string {
  const report = escapeControlCharacters(unsafe);
  const spreads = report.scenarios.flatMap((scenario) => scenario.spreads);
  // One table for all blocks, so that their columns line up.
  const [header = '', ...rows] = renderTable(columns(theme), spreads, theme, '  ').split('\n');
  const blocks = report.scenarios.flatMap((scenario) => [
    scenarioLine(scenario, theme),
    ...rows.splice(0, scenario.spreads.length),
    ...evidence(scenario, theme),
    ...watchedTable(scenario, theme),
  ]);
  return [
    ...heading(report, theme),
    ...(spreads.length === 0 ? [] : [header]),
    ...blocks,
    '',
    sums(report, theme),
  ].join('\n');
}

/** `✗ etcd-leader-kill  default #3  worst outage 1.97 s (api-write-reused) · 45 s · lost-writes: …` */
export function renderRunLine(unsafe: DrillRunReport, theme: Theme): string {
  const run = escapeControlCharacters(unsafe);
  const { style, glyphs } = theme;
  const head = `${mark(run.verdict, theme)} ${style.bold(run.scenario)}  ${run.profile} #${run.repetition}`;
  const why = run.verdict === 'pass' ? '' : ` ${glyphs.bullet} ${reason(run)}`;
  return `${head}  ${outageWords([run])} ${style.dim(`${glyphs.bullet} ${formatDuration(run.durationMs)}`)}${why}`;
}

function outageWords(runs: readonly DrillRunReport[]): string {
  const worst = worstOutage(runs);
  return worst === undefined
    ? 'no requests were sent'
    : `worst outage ${formatAmount(worst.lengthMs, 'ms')} (${worst.series})`;
}

/** The first reason why a repetition did not pass. */
function reason({ error, verdict, checks, expectations }: DrillRunReport): string {
  if (error !== undefined) return error;
  const check = checks.find((result) => result.verdict === verdict);
  if (check) return `${check.check}: ${check.detail}`;
  const missed = expectations.find((result) => result.verdict === verdict);
  if (!missed) return verdict;
  const figure = measuredValue(missed);
  const measured = figure === undefined ? 'not measured' : formatOptionalAmount(figure, missed.measurement.unit);
  return `${missed.expectation.title}: ${measured}`;
}

function heading(report: DrillReport, { style, glyphs }: Theme): string[] {
  const facts = [
    `started ${formatTimestamp(report.startedAt)}`,
    `took ${formatDuration(report.durationMs)}`,
    `seed ${report.seed}`,
    `${count(report.repeat, 'repetition')} each`,
  ];
  return [
    `${style.bold(report.cluster)}  Kubernetes ${report.kubernetesVersion}`,
    style.dim(report.environment),
    style.dim(facts.join(` ${glyphs.bullet} `)),
    ...(report.incomplete ?? []).map((text) => style.yellow(`${glyphs.warning} ${text}`)),
    '',
  ];
}

function columns(theme: Theme): Column<Distribution>[] {
  const number = (header: string, pick: (spread: Distribution) => MeasuredValue | undefined): Column<Distribution> => ({
    header,
    value: (spread) => formatOptionalAmount(pick(spread), spread.unit),
    align: 'right',
  });
  return [
    {
      header: ' ',
      value: ({ verdict }) => sign(verdict, theme),
      paint: (text, { verdict }) => paint(text, verdict, theme),
    },
    { header: 'EXPECTED', value: ({ expectation }) => expectation.title, shrinks: true },
    { header: 'LIMIT', value: (spread) => formatLimits(spread, theme.glyphs), align: 'right' },
    number('P50', ({ p50 }) => p50),
    number('P95', ({ p95 }) => p95),
    number('MAX', ({ max }) => max),
    {
      header: 'N',
      value: ({ n, missing }) => (missing === 0 ? String(n) : `${n} of ${n + missing}`),
      align: 'right',
      paint: (text, { missing }) => (missing === 0 ? text : theme.style.yellow(text)),
    },
  ];
}

function scenarioLine(report: ScenarioReport, theme: Theme): string {
  const { scenario, title, verdict, profile, runs } = report;
  const { style, glyphs } = theme;
  const how = verdict === 'skipped' ? skipText(report) : count(runs.length, 'repetition');
  return `\n${mark(verdict, theme)} ${style.bold(scenario)}  ${title}  ${style.dim(`${profile} ${glyphs.bullet} ${how}`)}`;
}

/** Below the numbers: the worst outage, the checks, and what went wrong. */
function evidence({ runs, checks }: ScenarioReport, theme: Theme): string[] {
  if (runs.length === 0) return [];
  const { style } = theme;
  const worst = worstOutage(runs);
  const busy = busyHostWarning(runs);
  const lines = [
    style.dim(`${outageWords(runs)}${worst === undefined ? '' : `, repetition ${worst.run.repetition}`}`),
    ...(busy === undefined ? [] : [style.yellow(busy)]),
    checks.map(({ check, verdict }) => `${mark(verdict, theme)} ${check}`).join('  '),
    ...checks.filter(({ verdict }) => verdict !== 'pass').flatMap((check) => failedCheck(check, theme)),
    ...runs.flatMap(({ error, repetition }) =>
      error === undefined ? [] : [style.yellow(`repetition ${repetition}: ${error}`)],
    ),
  ];
  return lines.filter((line) => line !== '').map((line) => `${INDENT}${line}`);
}

function watchedTable({ runs }: ScenarioReport, theme: Theme): string[] {
  const rows = watchedRows(runs);
  if (rows.length === 0) return [];
  const { style } = theme;
  const number: Column<WatchedRow> = { header: '#', value: ({ repetition }) => String(repetition), align: 'right' };
  const columns: Column<WatchedRow>[] = [
    { header: 'WATCHED', value: ({ name }) => name },
    ...(runs.length > 1 ? [number] : []),
    { header: 'PREDICTED', value: ({ predicted }) => predicted },
    { header: 'MEASURED', value: ({ measured }) => measured },
    {
      header: 'RESULT',
      value: ({ result }) => result,
      paint: (text, { comparison }) => (comparison === 'as-predicted' ? text : style.yellow(text)),
    },
  ];
  // Reasons are too long for a column.
  const reasons = rows.flatMap(({ name, predicted, why }) => (predicted.startsWith('keeps') ? [] : `${name}: ${why}`));
  const kept = rows.flatMap(({ name, repetition, kept }) =>
    kept ? `${name}${runs.length > 1 ? ` #${repetition}` : ''}: ${kept}` : [],
  );
  const notes = [...new Set(reasons), ...kept, ...watchedNotes(runs)].map((line) => `${INDENT}${style.dim(line)}`);
  return ['', renderTable(columns, rows, theme, INDENT), ...notes];
}

function failedCheck({ check, verdict, detail, anomaly }: CheckResult, theme: Theme): string[] {
  const { style, glyphs } = theme;
  const lines = (anomaly?.excerpt ?? []).slice(0, EXCERPT_LINES);
  return [
    `${paint(check, verdict, theme)}: ${detail}`,
    ...(anomaly === undefined ? [] : [`  at ${formatAmount(anomaly.t, 'ms')}: ${anomaly.text}`]),
    ...lines.map((line) => style.dim(`  ${glyphs.bullet} ${line}`)),
  ];
}

function sums(report: DrillReport, theme: Theme): string {
  const { pass, fail, unknown, skipped, notApplicable } = countOutcomes(report);
  const { style } = theme;
  const lost = `${formatCount(report.lost)} lost`;
  const writes = `${formatCount(report.acknowledged)} acknowledged writes, ${report.lost > 0 ? style.red(lost) : lost}`;
  const profiles = new Set(report.scenarios.map(({ profile }) => profile));
  const apart = profiles.size > 1 ? style.dim(' (counted once per profile)') : '';
  const leftOut = `${skipped} skipped${notApplicable === 0 ? '' : `, ${notApplicable} not applicable`}`;
  const ended = `${count(pass, 'scenario')} passed, ${fail} failed, ${unknown} unknown, ${leftOut}${apart}`;
  return `${mark(report.verdict, theme)} ${writes}; ${ended}`;
}

function sign(ending: ScenarioOutcome, { glyphs }: Theme): string {
  return { pass: glyphs.ok, fail: glyphs.failed, unknown: glyphs.unknown, skipped: glyphs.skipped }[ending];
}

function paint(text: string, ending: ScenarioOutcome, { style }: Theme): string {
  return { pass: style.green, fail: style.red, unknown: style.yellow, skipped: style.dim }[ending](text);
}

function mark(ending: ScenarioOutcome, theme: Theme): string {
  return paint(sign(ending, theme), ending, theme);
}
