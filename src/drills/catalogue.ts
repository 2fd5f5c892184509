// The scenario catalogue for one cluster: `quorate drill list` and `quorate drill show`.
import { createToolbox } from '../change/engine/toolbox.ts';
import { type DriverOptions, openFleet } from '../change/open/open-fleet.ts';
import type { Context } from '../core/context.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { type DependencyOptions, drillDependencies } from './parts.ts';
import { type ScenarioRadius, scenarioRadius } from './planning/blast-radius.ts';
import { missingPrerequisite, type ScenarioFilter, scenarioNamed, selectScenarios } from './planning/select.ts';
import type { Scenario } from './scenarios/scenario.ts';
import { openFaultJournal } from './storage/fault-journal.ts';

export interface CatalogueOptions
  extends DriverOptions,
    DependencyOptions,
    Pick<ScenarioFilter, 'families' | 'suites'> {
  /** Also checks the machines for prerequisites, such as a kernel module. The machines must be running. */
  readonly probe?: boolean;
}

export interface ScenarioEntry extends Pick<Scenario, 'name' | 'title' | 'family' | 'proves'> {
  readonly tags: readonly string[];
  /** Why it needs --beyond-tolerance on this cluster. */
  readonly beyond?: string;
  /** Why this cluster cannot run it, or not without --beyond-tolerance. */
  readonly skipped?: string;
}

/** In the order of the catalogue; all, unless families or suites are named. Throws DRILL_NOT_FOUND. */
export async function listScenarios(
  ctx: Context,
  spec: ClusterSpec,
  options: CatalogueOptions = {},
): Promise<readonly ScenarioEntry[]> {
  const parts = drillDependencies(options);
  const { families = [], suites = [], probe = false } = options;
  const chosen = selectScenarios(parts.scenarios, { families, suites, all: families.length + suites.length === 0 });
  const whyNot = probe ? await askMachines(ctx, spec, options) : async () => undefined;
  const entries: ScenarioEntry[] = [];
  for (const scenario of chosen) {
    const { name, title, family, tags = [], proves } = scenario;
    const { beyond } = scenarioRadius(spec, scenario);
    const lack = missingPrerequisite(scenario, spec) ?? (await whyNot(scenario));
    const skipped = lack ?? (beyond === undefined ? undefined : `${beyond}; --beyond-tolerance runs it`);
    entries.push({
      name,
      title,
      family,
      tags,
      proves,
      beyond,
      skipped,
    });
  }
  return entries;
}

async function askMachines(ctx: Context, spec: ClusterSpec, options: CatalogueOptions) {
  const { observe, whyNot } = drillDependencies(options);
  const tools = { ...createToolbox(openFleet(ctx, spec, options)), store: openFaultJournal(spec.name) };
  const observed = await observe(ctx, tools.fleet);
  return (scenario: Scenario) => whyNot(ctx, tools, observed, scenario);
}

/** A scenario, and what it may do to this cluster. */
export interface ScenarioDetails {
  readonly cluster: string;
  readonly scenario: Scenario;
  readonly radius: ScenarioRadius;
  /** What the cluster lacks. */
  readonly skipped?: string;
}

/** Uses only the cluster file. Throws DRILL_NOT_FOUND. */
export function showScenario(spec: ClusterSpec, name: string, options: DependencyOptions = {}): ScenarioDetails {
  const scenario = scenarioNamed(drillDependencies(options).scenarios, name);
  const skipped = missingPrerequisite(scenario, spec);
  return {
    cluster: spec.name,
    scenario,
    radius: scenarioRadius(spec, scenario),
    skipped,
  };
}
