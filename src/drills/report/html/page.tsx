// The report as one HTML file that needs nothing else. It has the dashboard's styles.
import type { ComponentChildren } from 'preact';
import { renderToString } from 'preact-render-to-string';
import BASE from '../../../core/page/base.css';
import COLOURS from '../../../core/page/colours.css';
import { escapeControlCharacters } from '../../../core/terminal/escape.ts';
import { count } from '../../../core/terminal/format.ts';
import { formatDuration } from '../../../core/time/wait.ts';
import type { DrillReport } from '../../judging/report-model.ts';
import { formatAmount, formatCount, formatTimestamp } from '../numbers.ts';
import { countOutcomes, failureReasons, groupScenarios, headline, worstOutage } from '../summary.ts';
import STYLES from './report.css';
import { NumberCell, Outcome, Scenario, searchableText, Table } from './scenario.tsx';
import { SCRIPT } from './script.ts';
import { Legend } from './timeline.tsx';

/** Content Security Policy: the page loads no external resources. */
const POLICY = "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'";

export function renderDrillHtml(report: DrillReport): string {
  const shown = escapeControlCharacters(report);
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${POLICY}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="referrer" content="no-referrer">
${renderToString(<title>{`${headline(shown)}: ${shown.cluster}, quorate drills`}</title>)}
<style>
${COLOURS}${BASE}${STYLES}</style>
</head>
<body>
${renderToString(<Page report={shown} />)}
<script>${SCRIPT}</script>
</body>
</html>
`;
}

const TONES = { pass: 'good', fail: 'bad', unknown: 'warning' };

function Page({ report }: { readonly report: DrillReport }) {
  const { cluster, kubernetesVersion, verdict, incomplete = [], scenarios } = report;
  const groups = groupScenarios(scenarios);
  return (
    <div id="app">
      <a class="skip" href="#results">
        Skip to the results
      </a>
      <header class="top">
        <p class="cluster">
          <b dir="auto">{cluster}</b>
          <span>Kubernetes {kubernetesVersion}</span>
        </p>
        <p>quorate drill report</p>
      </header>
      <main>
        <div class={`hero ${TONES[verdict]}`}>
          <h1>{headline(report)}</h1>
          <p class="detail">{sumWords(report)}</p>
          {incomplete.map((text) => (
            <p key={text} class="detail">
              {text}
            </p>
          ))}
        </div>
        <Figures report={report} />
        <Results groups={groups} />
        {groups.map((group, index) => (
          <Scenario key={group.name} group={group} id={idOf(index)} />
        ))}
        <Legend />
      </main>
      <footer class="note">
        Verdicts come from stored histories. <code>quorate drill check</code> computes them again.
      </footer>
    </div>
  );
}

function sumWords({ scenarios }: DrillReport): string {
  const { pass, fail, unknown } = countOutcomes({ scenarios });
  return `${count(pass, 'scenario')} passed, ${fail} failed, ${unknown} could not be judged.`;
}

/** Names come from files and may contain anything, so ids use the index. */
const idOf = (index: number) => `scenario-${index + 1}`;

function Figures({ report }: { readonly report: DrillReport }) {
  const { pass, fail, unknown, skipped, notApplicable } = countOutcomes(report);
  const runs = report.scenarios.flatMap((scenario) => scenario.runs);
  const worst = worstOutage(runs);
  const { lost, acknowledged, startedAt, durationMs, environment, seed, repeat } = report;
  return (
    <section>
      <dl class="figures">
        <Figure name="Scenarios passed" value={`${pass} of ${pass + fail + unknown + skipped}`}>
          {skipped} skipped, {notApplicable} not applicable; counted once per profile
        </Figure>
        <Figure name="Acknowledged writes lost" value={formatCount(lost)} isBad={lost > 0}>
          of {formatCount(acknowledged)}, in {count(runs.length, 'repetition')}
        </Figure>
        <Figure name="Worst outage" value={worst === undefined ? '-' : formatAmount(worst.lengthMs, 'ms')}>
          {worst &&
            `${worst.series} in ${worst.run.scenario}, ${worst.run.profile}, repetition ${worst.run.repetition}`}
        </Figure>
        <Figure name="Duration" value={formatDuration(durationMs)}>
          Started <time dateTime={startedAt}>{formatTimestamp(startedAt)}</time>, {count(repeat, 'repetition')} each,
          seed {seed}
        </Figure>
      </dl>
      <p class="note">
        {environment}. Runs: <code>{report.runs.join(' ')}</code>
      </p>
    </section>
  );
}

interface FigureProps {
  readonly name: string;
  readonly value: string;
  readonly isBad?: boolean;
  readonly children: ComponentChildren;
}

function Figure({ name, value, isBad = false, children }: FigureProps) {
  return (
    <div>
      <dt>{name}</dt>
      <dd class={isBad ? 'value bad' : 'value'}>{value}</dd>
      <dd>{children}</dd>
    </div>
  );
}

const FILTERS = [
  ['', 'All'],
  ['fail', 'Failed'],
  ['unknown', 'Unknown'],
  ['pass', 'Passed'],
  ['skipped', 'Skipped'],
] as const;

/** All scenarios at a glance. The filter is hidden until the script runs. */
function Results({ groups }: { readonly groups: ReturnType<typeof groupScenarios> }) {
  return (
    <section id="results">
      <div class="bar">
        <h2>Scenarios</h2>
        <search class="filter" hidden>
          <fieldset>
            <legend class="sr">Filter scenarios by verdict</legend>
            {FILTERS.map(([value, label]) => (
              <button key={value} type="button" data-filter={value}>
                {label}
              </button>
            ))}
          </fieldset>
          <input type="search" aria-label="Find" placeholder="etcd, kill, …" />
          <output class="note" />
        </search>
      </div>
      <Table
        title="Scenarios"
        columns={['Verdict', 'Scenario', 'Profile', '#Repetitions', '#Worst outage', 'Unmet expectations']}
      >
        {groups.flatMap((group, index) =>
          group.reports.map((report) => (
            <tr
              key={`${group.name} ${report.profile}`}
              data-outcome={report.verdict}
              data-words={searchableText(group)}
            >
              <td>
                <Outcome outcome={report.verdict} />
              </td>
              <th scope="row">
                <a href={`#${idOf(index)}`}>{group.title}</a> <code>{group.name}</code>
              </th>
              <td>{report.profile}</td>
              <NumberCell>{report.runs.length}</NumberCell>
              <NumberCell>{formatAmount(worstOutage(report.runs)?.lengthMs ?? 0, 'ms')}</NumberCell>
              <td>{failureReasons(report).join('; ')}</td>
            </tr>
          )),
        )}
      </Table>
    </section>
  );
}
