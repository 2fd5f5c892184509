// Scenarios and repetitions made by hand, for tests of what is around them.
import type { DrillRunReport, ScenarioReport } from '../../../src/drills/judging/report-model.ts';
import { type Verdict, worstVerdict } from '../../../src/drills/judging/report-model.ts';
import type { Scenario } from '../../../src/drills/scenarios/scenario.ts';

/** A scenario that kills one API server, unless told otherwise. */
export function makeScenario(fields: Partial<Scenario> & { readonly name: string }): Scenario {
  return {
    title: `Title of ${fields.name}`,
    family: 'api-server',
    description: 'Something breaks.',
    proves: ['one API server fails, requests still work'],
    needs: {},
    faults: [
      {
        fault: 'process-kill',
        target: { pick: 'one', of: 'control-plane' },
        atMs: 1_000,
        options: { component: 'kube-apiserver', signal: 'KILL' },
      },
    ],
    observeMs: 10_000,
    deadlineMs: 60_000,
    expects: [
      {
        title: 'new connections are served again',
        metric: { name: 'outage', series: 'api-write-new' },
        atMost: { default: 3_000, fast: 1_000 },
        source: 'issue',
      },
    ],
    ...fields,
  };
}

/** A repetition with a verdict, and `acknowledged` and `lost` writes. */
export function makeRun(fields: Partial<DrillRunReport> & { readonly scenario: string }, lost = 0): DrillRunReport {
  const verdict: Verdict = lost > 0 ? 'fail' : 'pass';
  return {
    run: 'r',
    repetition: 1,
    seed: 1,
    cluster: 'demo',
    profile: 'default',
    startedAt: '2026-11-21T21:36:00.000Z',
    durationMs: 20_000,
    verdict,
    faults: [],
    checks: [{ check: 'lost-writes', verdict, detail: '', counts: { acknowledged: 100, lost } }],
    expectations: [],
    series: [],
    changes: [],
    cost: { cpu: 0.1, lagMs: 1, rssBytes: 1e8 },
    ...fields,
  };
}

/** Repetitions of a scenario as one, without the arithmetic of the real judge. */
export function sumUp(scenario: Scenario, runs: readonly DrillRunReport[]): ScenarioReport {
  const { name, title, family, description, proves } = scenario;
  return {
    scenario: name,
    title,
    family,
    description,
    proves,
    profile: runs[0]?.profile ?? 'default',
    verdict: worstVerdict(runs.map(({ verdict }) => verdict)),
    spreads: [],
    checks: runs.flatMap(({ checks }) => checks),
    runs,
  };
}
