// The injectable dependencies of drills. Tests replace some of them.
import { observeWithRetries } from '../change/open-cluster.ts';
import type { Observed } from '../cluster/observe/observed.ts';
import type { Context } from '../core/context.ts';
import type { Fleet } from '../machines/fleet.ts';
import { readHistory } from './history/read-history.ts';
import type { Judges } from './judging/assemble-report.ts';
import { judgeRun, summarize } from './judging/judge.ts';
import { whyNot } from './planning/skip-reasons.ts';
import { removeWorkload } from './probes/workload.ts';
import { healOutstanding } from './running/healing.ts';
import { runScenario } from './running/run-scenario.ts';
import { SCENARIOS } from './scenarios/index.ts';
import type { Scenario } from './scenarios/scenario.ts';

export interface DrillParts extends Judges {
  readonly scenarios: readonly Scenario[];
  readonly runScenario: typeof runScenario;
  readonly whyNot: typeof whyNot;
  readonly healOutstanding: typeof healOutstanding;
  readonly removeWorkload: typeof removeWorkload;
  readonly observe: (ctx: Context, fleet: Fleet) => Promise<Observed>;
}

export interface PartsOptions {
  readonly parts?: Partial<DrillParts>;
}

export function partsOf({ parts = {} }: PartsOptions): DrillParts {
  return {
    scenarios: SCENARIOS,
    runScenario,
    whyNot,
    healOutstanding,
    removeWorkload,
    readHistory,
    judgeRun,
    summarize,
    observe: observeWithRetries,
    ...parts,
  };
}
