// Builds one report from one or more stored runs, across profiles and days.
import { join } from 'node:path';
import { messageOf } from '../../core/errors.ts';
import type { History } from '../history/history.ts';
import type { Profile, Scenario } from '../scenarios/scenario.ts';
import type { RunManifest, StoredRepetition, StoredRun } from '../storage/store.ts';
import {
  type DrillReport,
  type DrillRunReport,
  type ScenarioReport,
  verdictOfAll,
  worstVerdict,
} from './report-model.ts';

export interface Evaluators {
  /** The catalogue of this release. */
  readonly scenarios: readonly Scenario[];
  readHistory(path: string): History | Promise<History>;
  judgeRun(history: History, scenario: Scenario): DrillRunReport;
  summarize(scenario: Scenario, runs: readonly DrillRunReport[]): ScenarioReport;
}

/** A repetition that ended early does not pass; one whose cluster did not recover fails. Never throws. */
export async function evaluateStoredRepetition(
  { manifest, directory }: StoredRun,
  scenario: Scenario,
  stored: StoredRepetition,
  judges: Pick<Evaluators, 'readHistory' | 'judgeRun'>,
): Promise<DrillRunReport> {
  let report: DrillRunReport;
  try {
    report = judges.judgeRun(await judges.readHistory(join(directory, stored.history)), scenario);
  } catch (error) {
    report = unjudged(manifest, scenario, stored, stored.error ?? messageOf(error));
  }
  if (stored.error === undefined) return report;
  const verdict = worstVerdict([report.verdict, stored.isUnrecovered === true ? 'fail' : 'unknown']);
  return { ...report, verdict, error: stored.error };
}

/** All repetitions of a run, except the one that is still running. */
export async function evaluateRepetitions(
  run: StoredRun,
  judges: Omit<Evaluators, 'summarize'>,
  isInProgress = false,
): Promise<readonly DrillRunReport[]> {
  const reports: DrillRunReport[] = [];
  const current = isInProgress ? begunLast(run.manifest) : undefined;
  for (const { definition, repetitions } of run.manifest.scenarios) {
    const scenario = judges.scenarios.find(({ name }) => name === definition.name) ?? definition;
    // One at a time: in memory, a history is ten times as large as on the disk.
    for (const stored of repetitions) {
      if (stored !== current) reports.push(await evaluateStoredRepetition(run, scenario, stored, judges));
    }
  }
  return reports;
}

/**
 * The repetition that began last. Scenarios take turns, so it is the last entry with the highest number. An entry with
 * an error has ended.
 */
function begunLast({ scenarios }: RunManifest): StoredRepetition | undefined {
  const all = scenarios.flatMap(({ repetitions }) => repetitions);
  const highest = Math.max(0, ...all.map(({ repetition }) => repetition));
  const last = all.findLast(({ repetition }) => repetition === highest);
  return last?.error === undefined ? last : undefined;
}

function unjudged(
  { id: run, cluster, profile, startedAt }: RunManifest,
  { name: scenario }: Scenario,
  { repetition, seed }: StoredRepetition,
  error: string,
): DrillRunReport {
  return {
    run,
    scenario,
    repetition,
    seed,
    cluster,
    profile,
    startedAt,
    error,
    durationMs: 0,
    verdict: 'unknown',
    cost: { cpu: 0, lagMs: 0, rssBytes: 0 },
    faults: [],
    checks: [],
    expectations: [],
    series: [],
    changes: [],
  };
}

export interface JudgedRun {
  readonly manifest: RunManifest;
  readonly runs: readonly DrillRunReport[];
  /** The quorate process of the run is still alive. If not, a run without an end time was killed. */
  readonly isInProgress?: boolean;
}

const PROFILES: readonly Profile[] = ['default', 'fast'];

/**
 * Repetitions of the same scenario and profile are put together, whichever run they are from. A scenario counts as
 * skipped if no run has a repetition of it.
 */
export function assembleReport(
  judged: readonly JudgedRun[],
  { scenarios: catalogue, summarize }: Pick<Evaluators, 'scenarios' | 'summarize'>,
): DrillReport {
  const manifests = judged.map(({ manifest }) => manifest);
  const scenarios = definitionsOf(manifests, catalogue).flatMap((scenario) =>
    PROFILES.flatMap((profile) => reportOf(scenario, profile, judged, summarize)),
  );
  const texts = (of: (manifest: RunManifest) => string, separator = ', ') =>
    [...new Set(manifests.map(of))].join(separator);
  const writes = scenarios.flatMap(({ checks }) => checks).filter(({ check }) => check === 'lost-writes');
  const sum = (name: string) => writes.reduce((total, { counts }) => total + (counts[name] ?? 0), 0);
  const incomplete = judged.flatMap((run) => incompleteOf(run, judged.length > 1));
  return {
    ...(incomplete.length === 0 ? {} : { incomplete }),
    runs: manifests.map(({ id }) => id),
    cluster: texts(({ cluster }) => cluster),
    kubernetesVersion: texts(({ kubernetesVersion }) => kubernetesVersion),
    environment: texts(({ environment }) => environment, '; '),
    startedAt: manifests.map(({ startedAt }) => startedAt).sort()[0] ?? '',
    durationMs: judged.reduce((total, run) => total + durationOf(run), 0),
    seed: manifests[0]?.seed ?? 0,
    repeat: Math.max(0, ...manifests.map(({ repeat }) => repeat)),
    verdict: verdictOfAll(scenarios),
    acknowledged: sum('acknowledged'),
    lost: sum('lost'),
    scenarios,
  };
}

function incompleteOf({ manifest, runs, isInProgress = false }: JudgedRun, isOneOfMany: boolean): readonly string[] {
  const { id, outcome, reason, scenarios, repeat } = manifest;
  if (outcome === 'done') return [];
  const planned = scenarios.filter(({ skipped }) => skipped === undefined).length * repeat;
  const part = `${runs.length} of ${planned} repetitions`;
  const ended = `ended early: ${reason ?? 'quorate was killed'}; ${part}`;
  const text = isInProgress ? `still running: ${part}` : ended;
  return [isOneOfMany ? `${id}: ${text}` : text];
}

/** Scenarios in catalogue order, then scenarios that are no longer in the catalogue. */
function definitionsOf(manifests: readonly RunManifest[], catalogue: readonly Scenario[]): readonly Scenario[] {
  const stored = new Map(
    manifests.flatMap(({ scenarios }) => scenarios).map(({ definition }) => [definition.name, definition]),
  );
  const known = catalogue.filter(({ name }) => stored.delete(name));
  return [...known, ...stored.values()];
}

function reportOf(
  scenario: Scenario,
  profile: Profile,
  judged: readonly JudgedRun[],
  summarize: Evaluators['summarize'],
): readonly ScenarioReport[] {
  const runs = judged
    .flatMap((run) => run.runs)
    .filter((run) => run.scenario === scenario.name && run.profile === profile);
  if (runs.length > 0) return [summarize(scenario, runs)];
  const entries = judged
    .filter(({ manifest }) => manifest.profile === profile)
    .flatMap(({ manifest }) => manifest.scenarios)
    .filter(({ definition }) => definition.name === scenario.name);
  // If one of the merged runs needed the scenario, the report needs it too.
  const entry = entries.find(({ notApplicable }) => !notApplicable) ?? entries[0];
  if (entry === undefined) return [];
  const { name, title, family, description, proves } = scenario;
  return [
    {
      scenario: name,
      title,
      family,
      description,
      proves,
      profile,
      verdict: 'skipped',
      skipped: entry.skipped ?? 'the run ended before this scenario started',
      ...(entry.notApplicable && { notApplicable: true }),
      spreads: [],
      checks: [],
      runs: [],
    },
  ];
}

/** A run that was killed lasted until its last repetition ended. */
function durationOf({ manifest: { startedAt, endedAt }, runs }: JudgedRun): number {
  const begin = Date.parse(startedAt);
  if (endedAt !== undefined) return Date.parse(endedAt) - begin;
  return Math.max(0, ...runs.map((run) => Date.parse(run.startedAt) + run.durationMs - begin));
}
