import { findByName } from '../../core/per-object.ts';
import { ifPresent } from '../../core/reading.ts';
import { differsIn } from '../../spec/local-differences.ts';
import { isNode } from '../../spec/types.ts';
import { cgroupProblem } from '../cgroups.ts';
import {
  type MachineCheck,
  type MachineCheckInput,
  type MachineProblem,
  type ReachableMachine,
  reachableMachines,
} from './types.ts';

export const machineCgroupCheck: MachineCheck = {
  id: 'machine-cgroups',
  title: 'every node has the cgroup controllers for pods',
  find: (input) =>
    reachableMachines(input).flatMap((seen): MachineProblem[] => {
      const { machine, facts, isNew } = seen;
      if (!isNode(machine) || differsIn('checks', machine)) return [];
      const problem = cgroupProblem(facts, isNew ? undefined : `run here: quorate machine reboot ${machine.name}`);
      if (problem === undefined) return [];
      const state = isNew && !hasReadyPeer(input, seen) ? 'failed' : 'warning';
      return [{ machine: machine.name, state, what: `has ${problem.what}`, fix: { action: problem.fix } }];
    }),
};

/** A cluster that runs on such hosts must be able to replace one. */
function hasReadyPeer(input: MachineCheckInput, { facts }: ReachableMachine): boolean {
  return reachableMachines(input).some(
    (other) =>
      !other.isNew &&
      other.facts.cgroup === facts.cgroup &&
      facts.missingCgroups?.controllers.every((name) => other.facts.missingCgroups?.controllers.includes(name)) &&
      findByName(ifPresent(input.observed.kube)?.nodes, other.machine.name)?.ready,
  );
}
