// One scenario: what was expected and measured, its worst repetition as a timeline, and all numbers.
import type { ComponentChildren } from 'preact';
import { count } from '../../../core/terminal/format.ts';
import { measuredValue } from '../../judging/expectations.ts';
import type { CheckResult, Distribution, DrillRunReport, ScenarioReport } from '../../judging/report-model.ts';
import { FAMILIES } from '../../scenarios/families.ts';
import { watchedNotes, watchedRows } from '../../watched/words.ts';
import { formatAmount, formatCount, formatLimits, formatOptionalAmount } from '../numbers.ts';
import {
  busyHostWarning,
  resultOf,
  type ScenarioGroup,
  type ScenarioOutcome,
  worstOutage,
  worstRun,
} from '../summary.ts';
import { Timeline } from './timeline.tsx';

/** Most records shown for an anomaly. */
const EXCERPT_LINES = 60;

export function Outcome({ outcome }: { readonly outcome: ScenarioOutcome }) {
  return <span class={`outcome ${outcome}`}>{outcome}</span>;
}

export function NumberCell({ children }: { readonly children: ComponentChildren }) {
  return <td class="num">{children}</td>;
}

interface TableProps {
  readonly title: string;
  /** `#` marks a column of numbers. */
  readonly columns: readonly string[];
  readonly children: ComponentChildren;
}

/** A table that scrolls by itself when it is too wide, also with the keyboard. */
export function Table({ title, columns, children }: TableProps) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls has to be reached by keyboard.
    <section class="scroll" tabIndex={0} aria-label={title}>
      <table>
        <thead>
          <tr>
            {columns.map((column) => (
              <th key={column} scope="col" class={column.startsWith('#') ? 'num' : ''}>
                {column.replace('#', '')}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </section>
  );
}

/** The text that the page's filter searches. */
export const searchableText = ({ name, title, family }: ScenarioGroup) =>
  `${name} ${title} ${FAMILIES[family]}`.toLowerCase();

export function Scenario({ group, id }: { readonly group: ScenarioGroup; readonly id: string }) {
  const { description = '', proves = [] } = group.reports[0] ?? {};
  return (
    <section id={id} data-outcome={group.outcome} data-words={searchableText(group)}>
      <h2>
        {group.title} <code>{group.name}</code>
      </h2>
      <p class="lead">{description}</p>
      {proves.length > 0 && <p class="note">Proves: {proves.join('; ')}.</p>}
      {group.reports.map((report) => (
        <OnProfile key={report.profile} report={report} />
      ))}
    </section>
  );
}

function OnProfile({ report }: { readonly report: ScenarioReport }) {
  const { verdict, profile, runs, skipped = '', spreads, checks } = report;
  const run = worstRun(runs);
  const outage = worstOutage(runs);
  const facts = [
    verdict === 'skipped' ? skipped : count(runs.length, 'repetition'),
    outage && `worst outage ${formatAmount(outage.lengthMs, 'ms')} (${outage.series})`,
    busyHostWarning(runs),
  ];
  return (
    <>
      <h3>
        <Outcome outcome={verdict} /> on profile {profile} <span class="note">{facts.filter(Boolean).join(', ')}</span>
      </h3>
      {run !== undefined && (
        <>
          <Table
            title={`Expected and measured, ${profile}`}
            columns={['Expected', '#Limit', '#p50', '#p95', '#Max', 'Each repetition', 'Verdict']}
          >
            {spreads.map((spread) => (
              <Expected key={spread.expectation.title} spread={spread} runs={runs} />
            ))}
          </Table>
          <Watched report={report} />
          <Timeline
            run={run}
            title={runs.length === 1 ? 'The repetition' : `The worst of ${runs.length} repetitions`}
          />
          <ul class="checks">
            {checks.map((check) => (
              <Check key={check.check} check={check} runs={runs} />
            ))}
          </ul>
          <Repetitions report={report} />
          <SeriesTable run={run} />
        </>
      )}
    </>
  );
}

function Watched({ report: { runs, profile } }: { readonly report: ScenarioReport }) {
  const rows = watchedRows(runs);
  if (rows.length === 0) return null;
  const columns = ['Watched', '#Repetition', 'Predicted', 'Measured', 'Result', 'Reason for the prediction'];
  return (
    <>
      <Table title={`Watched applications, ${profile}`} columns={columns}>
        {rows.map(({ name, repetition, predicted, measured, kept, comparison, result, why }) => (
          <tr key={`${name} ${repetition}`}>
            <th scope="row">
              <code>{name}</code>
            </th>
            <NumberCell>{repetition}</NumberCell>
            <td>{predicted}</td>
            <td>{kept ? `${measured}; ${kept}` : measured}</td>
            <td>{comparison === 'as-predicted' ? result : <b>{result}</b>}</td>
            <td>{why}</td>
          </tr>
        ))}
      </Table>
      <p class="note">Note: {watchedNotes(runs).join('; ')}.</p>
    </>
  );
}

function Expected({ spread, runs }: { readonly spread: Distribution; readonly runs: readonly DrillRunReport[] }) {
  const { expectation, unit, p50, p95, max, n, missing, verdict } = spread;
  return (
    <tr>
      <th scope="row">{expectation.title}</th>
      <NumberCell>{formatLimits(spread)}</NumberCell>
      <NumberCell>{formatOptionalAmount(p50, unit)}</NumberCell>
      <NumberCell>{formatOptionalAmount(p95, unit)}</NumberCell>
      <NumberCell>{formatOptionalAmount(max, unit)}</NumberCell>
      <td>
        <Dots spread={spread} runs={runs} />
        {missing > 0 && (
          <span class="note">
            {n} of {n + missing} measured
          </span>
        )}
      </td>
      <td>
        <Outcome outcome={verdict} />
      </td>
    </tr>
  );
}

const WIDTH = 140;
/** Rows over which dots are spread, so that equal ones do not hide each other. */
const ROWS = [11, 6, 16, 8.5, 13.5];

/** All repetitions as dots on a line; values beyond the limit are shaded. */
function Dots({ spread, runs }: { readonly spread: Distribution; readonly runs: readonly DrillRunReport[] }) {
  const { atMost, atLeast, unit } = spread;
  const values = runs.flatMap((run) => resultOf(run, spread)?.measurement.value ?? []);
  const end = Math.max(...values, atMost ?? 0, atLeast ?? 0, Number.MIN_VALUE) * 1.12;
  const x = (value: number) => Math.round((4 + (value / end) * (WIDTH - 8)) * 10) / 10;
  const range =
    values.length > 0 ? `${formatAmount(Math.min(...values), unit)} to ${formatAmount(Math.max(...values), unit)}` : '';
  return (
    <svg class="dots" viewBox={`0 0 ${WIDTH} 22`} role="img" aria-label={`${values.length} values, ${range}`}>
      <path class="line" d={`M4 11H${WIDTH - 4}`} />
      {/* A dot on the limit stands on the allowed side. */}
      {atMost !== undefined && <path class="beyond" d={`M${x(atMost) + 4} 22V0H${WIDTH}V22`} />}
      {atLeast !== undefined && atLeast > 0 && <path class="beyond" d={`M${x(atLeast) - 4} 22V0H0V22`} />}
      <path class="values" d={values.map((value, at) => `M${x(value)} ${ROWS[at % ROWS.length]}h0`).join('')} />
    </svg>
  );
}

function Check({ check, runs }: { readonly check: CheckResult; readonly runs: readonly DrillRunReport[] }) {
  const { verdict, detail, counts } = check;
  const numbers = Object.entries(counts).map(([name, value]) => `${name} ${formatCount(value)}`);
  return (
    <li>
      <Outcome outcome={verdict} /> <b>{check.check}</b> {detail} <span class="note">{numbers.join(', ')}</span>
      {verdict !== 'pass' && <Anomaly check={check} runs={runs} />}
    </li>
  );
}

function Anomaly({ check, runs }: { readonly check: CheckResult; readonly runs: readonly DrillRunReport[] }) {
  const found = runs.flatMap(({ repetition, checks }) =>
    checks.flatMap(({ check: name, anomaly }) => (name === check.check && anomaly ? [{ repetition, anomaly }] : [])),
  );
  const anomaly = check.anomaly ?? found[0]?.anomaly;
  if (anomaly === undefined) return null;
  const where = found.find(({ anomaly: { t, text } }) => t === anomaly.t && text === anomaly.text);
  const more = anomaly.excerpt.length - EXCERPT_LINES;
  return (
    <>
      <p>
        First anomaly{where && `, repetition ${where.repetition}`}, {formatAmount(anomaly.t, 'ms')} into the history:{' '}
        {anomaly.text}
      </p>
      <pre>
        {anomaly.excerpt.slice(0, EXCERPT_LINES).join('\n')}
        {more > 0 && `\n${more} more in the history`}
      </pre>
    </>
  );
}

function Repetitions({ report: { spreads, runs, profile } }: { readonly report: ScenarioReport }) {
  const titles = spreads.map(({ expectation }) => `#${expectation.title}`);
  const columns = ['#No.', 'Verdict', '#Worst outage', ...titles, 'Did not pass', '#Seed', '#Took', '#Probes', 'Run'];
  return (
    <details>
      <summary>Measurements of all repetitions</summary>
      <p class="note">Probes: CPU usage as a share of one core, and the worst timer lag.</p>
      <Table title={`Repetitions, ${profile}`} columns={columns}>
        {runs.map((run) => (
          <tr key={`${run.run} ${run.repetition}`}>
            <NumberCell>{run.repetition}</NumberCell>
            <td>
              <Outcome outcome={run.verdict} />
            </td>
            <NumberCell>{formatOptionalAmount(worstOutage([run])?.lengthMs, 'ms')}</NumberCell>
            {spreads.map((spread) => {
              const result = resultOf(run, spread);
              return (
                <td key={spread.expectation.title} class={result?.verdict === 'fail' ? 'num bad' : 'num'}>
                  {formatOptionalAmount(result && measuredValue(result), spread.unit)}
                </td>
              );
            })}
            <td>
              {[...run.checks.flatMap(({ verdict, check }) => (verdict === 'pass' ? [] : [check])), run.error]
                .filter(Boolean)
                .join('; ')}
            </td>
            <NumberCell>{run.seed}</NumberCell>
            <NumberCell>{formatAmount(run.durationMs, 'ms')}</NumberCell>
            <NumberCell>{`${Math.round(run.cost.cpu * 100)} %, ${formatAmount(run.cost.lagMs, 'ms')}`}</NumberCell>
            <td>
              <code>{run.run}</code>
            </td>
          </tr>
        ))}
      </Table>
    </details>
  );
}

function SeriesTable({ run: { series, repetition } }: { readonly run: DrillRunReport }) {
  const columns = ['Series', '#Operations', '#Failed', '#p50', '#p99', '#Outages', '#Longest', 'Most frequent errors'];
  return (
    <details>
      <summary>Measurements of each series in repetition {repetition}</summary>
      <Table title={`Series of repetition ${repetition}`} columns={columns}>
        {series.map(({ name, title, operations, failed, p50Ms, p99Ms, outages, outageMs }) => {
          const [worst] = [...outages].sort((a, b) => b.toMs - b.fromMs - (a.toMs - a.fromMs));
          return (
            <tr key={name}>
              <th scope="row">
                {title} <code>{name}</code>
              </th>
              <NumberCell>{formatCount(operations)}</NumberCell>
              <NumberCell>{formatCount(failed)}</NumberCell>
              <NumberCell>{formatAmount(p50Ms, 'ms')}</NumberCell>
              <NumberCell>{formatAmount(p99Ms, 'ms')}</NumberCell>
              <NumberCell>{outages.length}</NumberCell>
              <NumberCell>{outageMs === 0 ? '-' : formatAmount(outageMs, 'ms')}</NumberCell>
              <td>{worst?.errors.slice(0, 3).join(', ')}</td>
            </tr>
          );
        })}
      </Table>
    </details>
  );
}
