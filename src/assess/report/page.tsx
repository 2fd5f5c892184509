// An assessment as one HTML file. It loads nothing.

import { createHash } from 'node:crypto';
import type { ComponentChildren, JSX } from 'preact';
import { renderToString } from 'preact-render-to-string';
import BASE from '../../core/page/base.css';
import COLOURS from '../../core/page/colours.css';
import { memoizeByObject } from '../../core/per-object.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { foldedLines } from './application-words.ts';
import { commandOf, helpOf, yamlOf } from './fix-words.ts';
import { FILTER_SCRIPT, Matrix } from './matrix.tsx';
import STYLES from './page.css';
import { Picture, scenarioId } from './picture.tsx';
import * as words from './words.ts';

/** Tells a page of an earlier run from other files. */
export const PAGE_MARK = '<meta name="generator" content="quorate assess">';
const FIRST_FIXES = 3;
const OPEN_SCENARIOS = 6;
const OPEN_IMPACTS = 12;

export function renderAssessmentHtml(assessment: words.Assessment): string {
  const report = escapeControlCharacters(assessment);
  const script = createHash('sha256').update(FILTER_SCRIPT).digest('base64');
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
${PAGE_MARK}
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; script-src 'sha256-${script}'">
<meta name="viewport" content="width=device-width, initial-scale=1">
${renderToString(<title>{`${words.answerOf(report)}: ${report.name ?? 'cluster'}, quorate assess`}</title>)}
<style>
${COLOURS}${BASE}${STYLES}</style>
</head>
<body>
${renderToString(<Page report={report} />)}
<script>${FILTER_SCRIPT}</script>
</body>
</html>
`;
}

interface Props {
  readonly report: words.Assessment;
}

function Page({ report }: Props): JSX.Element {
  const tone = { 'at-risk': 'bad', unknown: 'warning', survives: 'good' }[report.verdict];
  const scenarios = words.joined(report.scenarios);
  const fixes = report.fixes.map((fix, index) => <FixItem key={fix.id} report={report} index={index} />);
  return (
    <div id="app">
      <header class="top">
        <p class="cluster">
          <b dir="auto">{report.name}</b>
          <span>{words.about(report).join(' · ')}</span>
        </p>
        <p>
          quorate assess, <time dateTime={report.recordedAt}>{new Date(report.recordedAt).toUTCString()}</time>
        </p>
      </header>
      <main>
        <div class={`hero ${tone}`}>
          <h1>{words.answerOf(report)}</h1>
          <ul class="detail">
            {[...words.downNow(report.risks).slice(1, 6), ...foldedLines(report).map(([, text]) => text)].map(
              (sentence) => (
                <li key={sentence}>{sentence}</li>
              ),
            )}
          </ul>
        </div>
        <Section heading="Applications against failures" shown={report.applications.length}>
          <Matrix report={report} scenarios={scenarios} />
        </Section>
        <Section heading="Fix first" shown={fixes.length}>
          <ol class="list">{fixes.slice(0, FIRST_FIXES)}</ol>
        </Section>
        <Section heading="What stops if a node or a zone fails" shown={report.nodes.length}>
          <Picture report={report} scenarios={scenarios} />
        </Section>
        <Section heading="Failures" shown={scenarios.length}>
          {scenarios.map((scenario, index) => (
            <Failure key={scenarioId(index)} report={report} scenario={scenario} index={index} />
          ))}
        </Section>
        <List heading="Risks" items={report.risks.map((risk) => [words.riskTone(risk), words.riskWords(risk)])} />
        <List heading="Unknown" items={report.unknowns.map((each) => ['unknown', words.unknownWords(each)])} />
        <Section heading="More fixes" shown={fixes.length - FIRST_FIXES}>
          <ol class="list">{fixes.slice(FIRST_FIXES)}</ol>
        </Section>
        <List heading="Recognised" items={report.patterns.map((each) => ['', words.patternWords(each)])} />
        <List heading="Not modelled" items={report.notModelled.map((each) => ['', words.notModelledWords(each)])} />
      </main>
    </div>
  );
}

interface SectionProps {
  readonly heading: string;
  /** The number of items; without any, the section is left out. */
  readonly shown: number;
  readonly children: ComponentChildren;
}

function Section({ heading, shown, children }: SectionProps): JSX.Element | null {
  if (shown <= 0) return null;
  return (
    <section>
      <h2>{heading}</h2>
      {children}
    </section>
  );
}

function List({ heading, items }: { heading: string; items: readonly [tone: string, text: string][] }): JSX.Element {
  return (
    <Section heading={heading} shown={items.length}>
      <ul class="list">
        {items.map(([tone, text]) => (
          <li key={text} class={tone === '' ? 'note' : `sign ${tone}`}>
            {text}
          </li>
        ))}
      </ul>
    </Section>
  );
}

function FixItem({ report, index }: Props & { readonly index: number }): JSX.Element | null {
  const fix = report.fixes[index];
  if (fix === undefined) return null;
  const command = commandOf(fix, report.kubectl);
  return (
    <li id={`fix-${index + 1}`}>
      <b>
        {index + 1}. {fix.title}
      </b>{' '}
      <span class="note">{helpOf(fix)}</span>
      {fix.note !== undefined && <p>{fix.note}</p>}
      {command !== undefined && <code class="command">{command}</code>}
      {fix.draft !== undefined && <code class="draft">{yamlOf(fix.draft)}</code>}
    </li>
  );
}

function Failure({
  report,
  scenario,
  index,
}: Props & { readonly scenario: words.Shown; readonly index: number }): JSX.Element {
  const { impacts } = scenario;
  const tone = words.toneOf({ ...scenario, blocksDrain: impacts.some((each) => each.blocksDrain && !each.accepted) });
  if (words.isHarmless(scenario))
    return (
      <p id={scenarioId(index)} class="failure sign ok">
        {words.harmless(scenario)}
      </p>
    );
  const numbers = fixNumbers(report);
  return (
    <details class="failure" open={index < OPEN_SCENARIOS && impacts.length <= OPEN_IMPACTS}>
      <summary>
        <b class={`sign ${tone}`}>{words.title(scenario)}</b>{' '}
        <span class="note">
          {words.listOf(
            impacts.map((one) => words.subjectOf(one)),
            'and',
            3,
          )}
        </span>
      </summary>
      {/* A link to an element inside opens the details. */}
      <table id={scenarioId(index)}>
        <tbody>
          {impacts.map((impact) => (
            <tr key={words.subjectOf(impact)}>
              <th scope="row">{words.subjectOf(impact)}</th>
              <td class={`sign ${words.toneOf(impact)}`}>{words.outcomeOf(impact)}</td>
              <td>{words.reasonOf(impact)}</td>
              <td>
                {impact.fixes.map((id) => (
                  <a key={id} href={`#fix-${numbers.get(id)}`}>
                    fix {numbers.get(id)}
                  </a>
                ))}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </details>
  );
}

const fixNumbers = memoizeByObject(
  ({ fixes }: words.Assessment) => new Map(fixes.map(({ id }, index) => [id, index + 1])),
);
