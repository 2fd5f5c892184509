// Finds out why a scenario cannot run on this cluster, before any fault is injected.

import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf } from '../../core/errors.ts';
import { drillBackend } from '../backend.ts';
import { faultNamed } from '../faults/index.ts';
import type { Scenario } from '../scenarios/scenario.ts';
import { type DrillTools, machinesNamed } from '../tools.ts';
import { faultScope } from './blast-radius.ts';
import { missingPrerequisite } from './select.ts';
import { chooseAllTargets, createRandom, roleHolders } from './targets.ts';

/** Checks each possible target. `named`: the value of --target. Undefined: the scenario can run. */
export async function skipReason(
  ctx: Context,
  tools: DrillTools,
  observed: Observation,
  scenario: Scenario,
  named: readonly string[] = [],
): Promise<string | undefined> {
  const { spec } = tools.fleet;
  const missing = missingPrerequisite(scenario, spec) ?? missingTarget(scenario, observed, tools, named);
  if (missing !== undefined) return missing;
  for (const call of scenario.faults) {
    const { among } = faultScope(spec, call, named);
    const { fault, options = {} } = call;
    const reason =
      (await drillBackend(spec).lackOnHosts?.(ctx, tools.fleet, observed, call, among)) ??
      (await faultNamed(fault).whyNot?.(ctx, tools, machinesNamed(tools, among), options));
    if (reason !== undefined) return reason;
  }
  return undefined;
}

function missingTarget(
  { faults }: Scenario,
  observed: Observation,
  { fleet: { spec } }: DrillTools,
  named: readonly string[],
): string | undefined {
  const choice = { spec, roles: roleHolders(spec, observed), random: createRandom(1) };
  try {
    chooseAllTargets(faults, named.length === 0 ? choice : { ...choice, named });
    return undefined;
  } catch (error) {
    if (hasCode(error, 'DRILL_NO_TARGET')) return messageOf(error);
    throw error;
  }
}
