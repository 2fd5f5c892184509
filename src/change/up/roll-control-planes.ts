import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import type { FileGroupInput } from '../files/node-groups.ts';
import { rollSteps } from '../lifecycle/roll.ts';
import { balancerSteps } from '../load-balancers/load-balancers.ts';
import { ownBackend } from '../own/backend.ts';
import { type Phase, SERIAL_LANE } from '../plan/step.ts';
import { upgradeBackupSteps } from '../upgrade/upgrade-backup.ts';
import { explainingNodeTimings } from './node-timings.ts';

/**
 * Changes running machines one at a time: load balancers, etcd machines, then control planes, the etcd leader last.
 * Each must be healthy before the next one starts.
 */
export const rollControlPlanes: Phase = {
  id: 'roll-control-planes',
  title: 'Change the control plane, one machine at a time',
  needs: 'best-effort',
  needsRunningCluster: true,
  startsApi: true,
  writesConfiguration: true,
  plan: (spec, observed) => {
    const changes = (['etcd', 'control-plane'] as const).flatMap((role) => rollSteps(spec, observed, ownBackend, role));
    const needsBackup = changes.length > 0 && !isStalled(spec, observed);
    return [
      ...(needsBackup ? upgradeBackupSteps(spec, observed) : []),
      // A reload drops no connections. Going one at a time limits a bad file to one load balancer.
      ...balancersInOrder(spec, observed).flatMap((machine) => balancerSteps(spec, observed, machine, SERIAL_LANE)),
      ...explainingNodeTimings(spec, observed, changes),
    ];
  },
};

/** True if etcd is down in the middle of a change. The run that began the change has saved its backup. */
function isStalled(spec: ClusterSpec, observed: Observation): boolean {
  const isChanging = Object.values(observed.machines).some(({ facts }) => ownBackend.isChanging(facts));
  return isChanging && clusterView(spec, observed).life === 'down';
}

/**
 * Running load balancers come before new ones. keepalived only talks to the peers in its file; an instance that hears
 * no peer takes the virtual IP from its holder. In a cluster that is down, another phase starts them.
 */
function balancersInOrder(spec: ClusterSpec, observed: Observation): readonly MachineSpec[] {
  const isClusterRunning = clusterView(spec, observed).life === 'running';
  const own = spec.machines.filter((machine) => isClusterRunning || isUp(spec, observed, machine));
  const balances = ({ name }: MachineSpec) => observed.machines[name]?.facts?.units['keepalived.service']?.active;
  return [...own.filter(balances), ...own.filter((machine) => !balances(machine))];
}

function isUp(spec: ClusterSpec, observed: Observation, machine: MachineSpec): boolean {
  const { facts, stage } = clusterView(spec, observed).machine(machine.name);
  return facts !== undefined && (machine.role !== 'control-plane' || stage === 'running');
}

/** True for a machine that this phase changes. */
export function needsRollingUpdate({ spec, observed, machine }: FileGroupInput): boolean {
  return machine.role === 'control-plane' && ownBackend.changeOf(spec, observed, machine) !== undefined;
}
