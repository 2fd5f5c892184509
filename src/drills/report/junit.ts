// Drills as JUnit XML: a testsuite for each profile, a testcase for each scenario. There is no one schema; these are
// the elements that Jenkins, GitLab and GitHub Actions all read.

import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import type { CheckResult, Distribution, DrillReport, ScenarioReport } from '../judging/report-model.ts';
import type { Profile } from '../scenarios/scenario.ts';
import { formatAmount, formatLimits, formatOptionalAmount, metricName } from './numbers.ts';
import { countOutcomes, skipText } from './summary.ts';

type Values = Readonly<Record<string, string | number | undefined>>;

/** CI counts <skipped> as green, so only a scenario that does not apply gets it. Any other skip is an <error>. */
export function renderJUnit(unsafe: DrillReport): string {
  const report = escapeControlCharacters(unsafe);
  const profiles = [...new Set(report.scenarios.map(({ profile }) => profile))];
  const lines = [
    '<?xml version="1.0" encoding="UTF-8"?>',
    open('testsuites', { name: `drills of ${report.cluster}`, ...totals(report.scenarios) }),
    ...profiles.flatMap((profile) => suite(report, profile)),
    '</testsuites>',
  ];
  return `${lines.join('\n')}\n`;
}

function suite(report: DrillReport, profile: Profile): string[] {
  const { cluster, kubernetesVersion, environment, seed, repeat: repetitions, runs, startedAt: timestamp } = report;
  const scenarios = report.scenarios.filter((scenario) => scenario.profile === profile);
  return [
    `  ${open('testsuite', { name: `${cluster} ${profile}`, timestamp, ...totals(scenarios) })}`,
    ...properties(
      { cluster, profile, kubernetesVersion, environment, seed, repetitions, runs: runs.join(' ') },
      '    ',
    ),
    ...scenarios.flatMap((scenario) => testcase(cluster, scenario)),
    '  </testsuite>',
  ];
}

function totals(scenarios: readonly ScenarioReport[]): Values {
  const { fail, unknown, skipped, notApplicable } = countOutcomes({ scenarios });
  return {
    tests: scenarios.length,
    failures: fail,
    errors: unknown + skipped,
    skipped: notApplicable,
    time: seconds(scenarios),
  };
}

function seconds(scenarios: readonly ScenarioReport[]): string {
  const runs = scenarios.flatMap((scenario) => scenario.runs);
  return (runs.reduce((sum, { durationMs }) => sum + durationMs, 0) / 1000).toFixed(3);
}

function testcase(cluster: string, scenario: ScenarioReport): string[] {
  const { scenario: name, profile, family, title, proves, spreads, checks, runs } = scenario;
  const measured = Object.assign({}, ...spreads.map(measurements));
  const evidence = [
    ...checks.map(({ check, verdict, detail }) => `${verdict} ${check}: ${detail}`),
    ...spreads.map((spread) => `${spread.verdict} ${spreadLine(spread)}`),
  ];
  return [
    `    ${open('testcase', { classname: `${cluster}.${profile}.${family}`, name, time: seconds([scenario]) })}`,
    ...properties({ title, proves: proves.join('; '), ...measured }, '      '),
    ...outcome(scenario),
    ...(runs.length === 0 ? [] : [`      <system-out>${escapeXml(evidence.join('\n'))}</system-out>`]),
    '    </testcase>',
  ];
}

/** `outage.api-write-new.p95` = 2040, in milliseconds or as a count: `unit` says which. */
function measurements({ expectation, unit, n, missing, p50, p95, max, atMost, atLeast }: Distribution): Values {
  const rounded = (value: string | number | undefined) =>
    typeof value === 'number' ? Math.round(value * 1000) / 1000 : value;
  return Object.fromEntries(
    Object.entries({ unit, n, missing, p50, p95, max, atMost, atLeast }).map(([name, value]) => [
      `${metricName(expectation.metric)}.${name}`,
      rounded(value),
    ]),
  );
}

function outcome(report: ScenarioReport): string[] {
  const { verdict, notApplicable, checks, spreads, runs } = report;
  if (verdict === 'pass') return [];
  if (notApplicable) return [`      ${open('skipped', { message: skipText(report) }, '/>')}`];
  if (verdict === 'skipped') return [`      ${open('error', { message: skipText(report), type: verdict }, '/>')}`];
  const element = verdict === 'fail' ? 'failure' : 'error';
  const reasons = [
    ...checks.filter((check) => check.verdict === verdict).flatMap(checkLines),
    ...spreads.filter((spread) => spread.verdict === verdict).map(spreadLine),
    ...runs.flatMap(({ error, repetition }) => (error === undefined ? [] : [`repetition ${repetition}: ${error}`])),
  ];
  const attributes = { message: reasons[0] ?? verdict, type: verdict };
  return [`      ${open(element, attributes)}${escapeXml(reasons.join('\n'))}</${element}>`];
}

function checkLines({ check, detail, anomaly }: CheckResult): string[] {
  const first =
    anomaly === undefined ? [] : [`at ${formatAmount(anomaly.t, 'ms')}: ${anomaly.text}`, ...anomaly.excerpt];
  return [`${check}: ${detail}`, ...first.map((line) => `  ${line}`)];
}

function spreadLine(spread: Distribution): string {
  const { unit, p50, p95, max, n, missing, expectation } = spread;
  const limit = formatLimits(spread, { atMost: '<=', atLeast: '>=' });
  const measured = `p50 ${formatOptionalAmount(p50, unit)}, p95 ${formatOptionalAmount(p95, unit)}, max ${formatOptionalAmount(max, unit)}`;
  return `${expectation.title}: expected ${limit}, measured ${measured} (n ${n}, missing ${missing})`;
}

function properties(values: Values, indent: string): string[] {
  const lines = Object.entries(values).flatMap(([name, value]) =>
    value === undefined ? [] : [`${indent}  ${open('property', { name, value }, '/>')}`],
  );
  return [`${indent}<properties>`, ...lines, `${indent}</properties>`];
}

function open(element: string, attributes: Values, end = '>'): string {
  const pairs = Object.entries(attributes).map(([name, value]) => ` ${name}="${escapeXml(String(value))}"`);
  return `<${element}${pairs.join('')}${end}`;
}

const ENTITIES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&apos;',
};

function escapeXml(text: string): string {
  return text.replace(/[&<>"']/g, (character) => ENTITIES[character] ?? '');
}
