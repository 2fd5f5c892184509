// The injectable dependencies of drills. Tests replace some of them.
import { observeWithRetries } from '../change/open/open-cluster.ts';
import type { Observation } from '../cluster/observed.ts';
import type { Context } from '../core/context.ts';
import type { Fleet } from '../machines/fleet.ts';
import { readHistory } from './history/read-history.ts';
import type { Evaluators } from './judging/assemble-report.ts';
import { judgeRun, summarize } from './judging/judge.ts';
import { skipReason } from './planning/skip-reasons.ts';
import { removeWorkload } from './probes/workload.ts';
import { healOutstanding } from './running/healing.ts';
import { runScenario } from './running/run-scenario.ts';
import { SCENARIOS } from './scenarios/index.ts';
import type { Scenario } from './scenarios/scenario.ts';

export interface DrillDependencies extends Evaluators {
  readonly scenarios: readonly Scenario[];
  readonly runScenario: typeof runScenario;
  readonly whyNot: typeof skipReason;
  readonly healOutstanding: typeof healOutstanding;
  readonly removeWorkload: typeof removeWorkload;
  readonly observe: (ctx: Context, fleet: Fleet) => Promise<Observation>;
}

export interface DependencyOptions {
  readonly parts?: Partial<DrillDependencies>;
}

export function drillDependencies({ parts = {} }: DependencyOptions): DrillDependencies {
  return {
    scenarios: SCENARIOS,
    runScenario,
    whyNot: skipReason,
    healOutstanding,
    removeWorkload,
    readHistory,
    judgeRun,
    summarize,
    observe: observeWithRetries,
    ...parts,
  };
}
