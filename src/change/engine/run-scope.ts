// What a run changes from its beginning to its end. Pure.

import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { findByName } from '../../core/per-object.ts';
import { isPresent } from '../../core/reading.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { isNode } from '../../spec/types.ts';
import type { RunScope } from '../records/run-description.ts';
import type { PlanReport } from './plan.ts';

const OF_THE_WHOLE_CLUSTER = ['restore', 'recover quorum', 'recover split', 'down', 'drill run', 'drill heal'];

/** Machines that join or leave look broken long before and after their own steps. */
export function scopeOf({ spec, leaving }: Fleet, observed: Observation, verb: string, plan?: PlanReport): RunScope {
  const { kube, machines } = observed;
  const planned = new Set(plan?.phases.flatMap(({ steps }) => steps.map(({ machine }) => machine)));
  const joining = spec.machines.filter((machine) => {
    const { state, facts } = machines[machine.name] ?? {};
    const isBare = state === 'absent' || (facts !== undefined && (facts.cluster ?? facts.adopted) === undefined);
    const lacksNode = isNode(machine) && isPresent(kube) && findByName(kube.nodes, machine.name) === undefined;
    return planned.has(machine.name) && (isBare || lacksNode);
  });
  return {
    machines: [...joining, ...leaving].map(({ name }) => name),
    isWhole: OF_THE_WHOLE_CLUSTER.includes(verb) || (plan !== undefined && clusterView(spec, observed).life === 'new'),
    hasPlan: plan !== undefined,
  };
}
