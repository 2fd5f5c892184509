// A report as drills make it, of repetitions that are made by hand.
import { distributionOf } from '../../../../src/drills/judging/expectations.ts';
import type {
  Distribution,
  DrillReport,
  DrillRunReport,
  ScenarioReport,
} from '../../../../src/drills/judging/report-model.ts';
import { type CheckResult, verdictOfAll, worstVerdict } from '../../../../src/drills/judging/report-model.ts';
import type { Profile } from '../../../../src/drills/scenarios/scenario.ts';
import { type Recipe, runOf } from './fixture-run.ts';

function spreadsOf(runs: readonly DrillRunReport[], profile: Profile): Distribution[] {
  return (runs[0]?.expectations ?? []).map(({ expectation }, at) =>
    distributionOf(
      expectation,
      profile,
      runs.map((run) => run.expectations[at]?.measurement.value),
    ),
  );
}

/** Checks of all repetitions as one each: the worst verdict with its evidence, counts summed. */
function checksOf(runs: readonly DrillRunReport[]): CheckResult[] {
  return (runs[0]?.checks ?? []).map((first, at) => {
    const all = runs.flatMap((run) => run.checks[at] ?? []);
    const verdict = worstVerdict(all.map((check) => check.verdict));
    const names = Object.keys(first.counts);
    const counts = Object.fromEntries(
      names.map((name) => [name, all.reduce((sum, check) => sum + (check.counts[name] ?? 0), 0)]),
    );
    return { ...(all.find((check) => check.verdict === verdict) ?? first), counts };
  });
}

/** A scenario on a profile. */
export function scenarioOf(recipe: Recipe, profile: Profile): ScenarioReport {
  const { name, title, family, description, proves } = recipe;
  const runs = Array.from({ length: recipe.repetitions }, (_, at) => runOf(recipe, profile, at + 1));
  const spreads = spreadsOf(runs, profile);
  const checks = checksOf(runs);
  const verdict = worstVerdict([...spreads, ...checks, ...runs].map((part) => part.verdict));
  return { scenario: name, title, family, description, proves, profile, verdict, spreads, checks, runs };
}

/** One that was asked for, and did not run. */
export function skippedScenario(recipe: Recipe, profile: Profile, skipped: string): ScenarioReport {
  const { name, title, family, description, proves } = recipe;
  return {
    scenario: name,
    title,
    family,
    description,
    proves,
    profile,
    verdict: 'skipped',
    skipped,
    spreads: [],
    checks: [],
    runs: [],
  };
}

/** A report of such scenarios. */
export function reportOf(scenarios: readonly ScenarioReport[]): DrillReport {
  const counted = (name: string) =>
    scenarios.reduce((sum, { checks }) => sum + checks.reduce((more, { counts }) => more + (counts[name] ?? 0), 0), 0);
  return {
    runs: ['2026-10-05T12-00-00-default', '2026-10-05T13-10-00-fast'],
    cluster: 'demo',
    kubernetesVersion: 'v1.36.3',
    environment: '2 cores, 23 GiB, Linux 6.18.5, machines: 3 control planes, 2 workers (local)',
    startedAt: '2026-10-05T12:00:00.000Z',
    durationMs: 4_325_000,
    seed: 42,
    repeat: 10,
    verdict: verdictOfAll(scenarios),
    acknowledged: counted('acknowledged'),
    lost: counted('lost'),
    scenarios,
  };
}
