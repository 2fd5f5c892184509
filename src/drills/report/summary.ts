// Summaries that all reports share: the worst repetition, the worst outage, how many scenarios passed.
import { count } from '../../core/terminal/format.ts';
import type {
  Distribution,
  DrillReport,
  DrillRunReport,
  ExpectationResult,
  ScenarioReport,
  Verdict,
} from '../judging/report-model.ts';
import type { Family } from '../scenarios/scenario.ts';
import { formatLimits, formatOptionalAmount, metricName } from './numbers.ts';

/** How a scenario can end. */
export type ScenarioOutcome = Verdict | 'skipped';

const WORST_FIRST: readonly ScenarioOutcome[] = ['fail', 'unknown', 'skipped', 'pass'];

/** Without any outcome, nothing ran. */
export function worstOutcome(endings: readonly ScenarioOutcome[]): ScenarioOutcome {
  return WORST_FIRST.find((ending) => endings.includes(ending)) ?? 'skipped';
}

/** Counts scenarios by outcome. A scenario that ran on two profiles counts twice. */
export function countOutcomes({
  scenarios,
}: Pick<DrillReport, 'scenarios'>): Readonly<Record<ScenarioOutcome | 'notApplicable', number>> {
  const counted = applicable(scenarios);
  const of = (ending: ScenarioOutcome) => counted.filter(({ verdict }) => verdict === ending).length;
  const notApplicable = scenarios.length - counted.length;
  return { pass: of('pass'), fail: of('fail'), unknown: of('unknown'), skipped: of('skipped'), notApplicable };
}

const applicable = (scenarios: readonly ScenarioReport[]) => scenarios.filter(({ notApplicable }) => !notApplicable);

/** `skipped: needs 3 zones`, or `not applicable: needs 3 zones`. */
export function skipText({ skipped, notApplicable }: ScenarioReport): string {
  return `${notApplicable ? 'not applicable' : 'skipped'}: ${skipped}`;
}

/** The verdict as a sentence. */
export function headline(report: Pick<DrillReport, 'scenarios' | 'lost'>): string {
  const { pass, fail, unknown, skipped } = countOutcomes(report);
  const total = pass + fail + unknown + skipped;
  if (total === skipped) return 'No drill ran';
  if (report.lost > 0) return `${count(report.lost, 'acknowledged write')} lost`;
  const all = { 1: 'The drill', 2: 'Both drills' }[total] ?? `All ${total} drills`;
  const of = (some: number) => (some === total ? all : `${some} of ${total} drills`);
  if (fail > 0) return `${of(fail)} failed`;
  if (unknown > 0) return `${of(unknown)} could not be judged`;
  return skipped > 0 ? `${of(skipped)} did not run` : `${of(pass)} passed`;
}

export interface WorstOutage {
  readonly lengthMs: number;
  readonly series: string;
  readonly run: DrillRunReport;
}

/**
 * The longest outage of any repetition; undefined if nothing was sent. Requests to one machine count only if there
 * are no others: the outage of a killed API server is the fault itself. Watched applications are reported apart.
 */
export function worstOutage(runs: readonly DrillRunReport[]): WorstOutage | undefined {
  const all = runs
    .flatMap((run) => run.series.map((series) => ({ run, series })))
    .filter(({ run, series }) => !run.watched?.some(({ name }) => name === series.name));
  const balanced = all.filter(({ series }) => series.machine === undefined);
  let found: WorstOutage | undefined;
  for (const { run, series } of balanced.length > 0 ? balanced : all) {
    const { outageMs } = series;
    if (outageMs > (found?.lengthMs ?? 0)) found = { lengthMs: outageMs, series: series.name, run };
  }
  return found;
}

/** A host with less idle time than this delays everything on it. */
const BUSY_BELOW = 0.1;

/** A warning if the probe host was too busy; undefined if it was not, or if its load is unknown. */
export function busyHostWarning(runs: readonly DrillRunReport[]): string | undefined {
  const least = Math.min(...runs.map(({ cost }) => cost.hostIdle ?? 1));
  if (least >= BUSY_BELOW) return undefined;
  return `the probe host had only ${Math.round(least * 100)} % idle CPU: this may have delayed responses`;
}

/** The repetition to show in full: the worst verdict, then the longest outage. */
export function worstRun(runs: readonly DrillRunReport[]): DrillRunReport | undefined {
  const rank = (run: DrillRunReport) => ({
    run,
    verdict: WORST_FIRST.indexOf(run.verdict),
    outage: worstOutage([run])?.lengthMs ?? 0,
  });
  return runs.map(rank).sort((a, b) => a.verdict - b.verdict || b.outage - a.outage)[0]?.run;
}

/** What one repetition measured of an expectation. */
export function resultOf(run: DrillRunReport, { expectation }: Distribution): ExpectationResult | undefined {
  return run.expectations.find(
    (result) =>
      result.expectation.title === expectation.title &&
      metricName(result.expectation.metric) === metricName(expectation.metric),
  );
}

/** Why a scenario did not pass, a line each. */
export function failureReasons(report: ScenarioReport): readonly string[] {
  const { verdict, checks, spreads, runs } = report;
  if (verdict === 'skipped') return [skipText(report)];
  if (verdict === 'pass') return [];
  return [
    ...checks.filter((check) => check.verdict === verdict).map(({ check, detail }) => `${check}: ${detail}`),
    ...spreads
      .filter((spread) => spread.verdict === verdict)
      .map(
        (spread) =>
          `${spread.expectation.title}: ${formatOptionalAmount(spread.p95, spread.unit)}, limit ${formatLimits(spread)}`,
      ),
    ...runs.flatMap(({ error, repetition }) => (error === undefined ? [] : [`repetition ${repetition}: ${error}`])),
  ];
}

/** The reports of one scenario: one for each profile. */
export interface ScenarioGroup {
  readonly name: string;
  readonly title: string;
  readonly family: Family;
  readonly outcome: ScenarioOutcome;
  readonly reports: readonly ScenarioReport[];
}

export function groupScenarios(scenarios: readonly ScenarioReport[]): readonly ScenarioGroup[] {
  const groups = new Map<string, ScenarioReport[]>();
  for (const report of scenarios) groups.set(report.scenario, [...(groups.get(report.scenario) ?? []), report]);
  return [...groups.entries()].map(([name, reports]) => ({
    name,
    title: reports[0]?.title ?? name,
    family: reports[0]?.family ?? 'soak',
    outcome: worstOutcome(applicable(reports).map(({ verdict }) => verdict)),
    reports,
  }));
}
