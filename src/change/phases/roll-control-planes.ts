import { CORDON_MARK, uncordonNode } from '../../cluster/kube/cordon.ts';
import type { Observed } from '../../cluster/observe/observed.ts';
import { clusterView } from '../../cluster/view.ts';
import { findByName } from '../../core/per-object.ts';
import { HOLD_CONFLIST_PATH, LAST_GOOD_MARK } from '../../node/paths.ts';
import {
  type ClusterSpec,
  controlPlanes,
  isNode,
  loadBalancers,
  type MachineSpec,
  machinesOf,
} from '../../spec/types.ts';
import { type FileGroupInput, fileGroupInput } from '../files/node-groups.ts';
import { returnToBalancers } from '../machine/balancer-rotation.ts';
import { machineChange } from '../machine/machine-change.ts';
import { rollStep } from '../machine/roll-machine.ts';
import { type Phase, SERIAL_LANE, type Step } from '../step.ts';
import { balancerSteps } from '../steps/load-balancers.ts';
import { metricsSocketSteps } from '../steps/metrics-sockets.ts';
import { upgradeBackupSteps } from '../steps/upgrade-backup.ts';

/**
 * Changes running machines one at a time: load balancers, etcd machines, then control planes, the etcd leader last.
 * Each must be healthy before the next one starts.
 */
export const rollControlPlanes: Phase = {
  id: 'roll-control-planes',
  title: 'Change the control plane, one machine at a time',
  needs: ['etcd', 'kube'],
  needsRunningCluster: true,
  plan: (spec, observed) => {
    const members = inOrder(spec, observed, machinesOf(spec, 'etcd'));
    const planes = inOrder(spec, observed, controlPlanes(spec));
    const changes = [
      ...members.flatMap((machine) => changeSteps(spec, observed, machine)),
      ...planes.flatMap((machine) => changeSteps(spec, observed, machine)),
    ];
    return [
      ...(changes.length === 0 ? [] : upgradeBackupSteps(spec, observed)),
      // A reload drops no connections. Going one at a time limits a bad file to one load balancer.
      ...balancersInOrder(spec, observed).flatMap((machine) => balancerSteps(spec, observed, machine, SERIAL_LANE)),
      ...leftoverSteps(spec, observed, changes),
      ...changes,
    ];
  },
};

/** Machines of an interrupted run come first: they count as planned down, so no other may go down. */
function inOrder(spec: ClusterSpec, observed: Observed, machines: readonly MachineSpec[]): readonly MachineSpec[] {
  const hasBegun = ({ name }: MachineSpec) =>
    observed.machines[name]?.facts?.files[LAST_GOOD_MARK] !== undefined ||
    findByName(observed.kube?.nodes, name)?.cordonedFor === CORDON_MARK;
  const sorted = clusterView(spec, observed).leaderLast(machines);
  return [...sorted.filter(hasBegun), ...sorted.filter((machine) => !hasBegun(machine))];
}

/**
 * Running load balancers come before new ones. keepalived only talks to the peers in its file; an instance that hears
 * no peer takes the virtual IP from its holder. In a cluster that is down, another phase starts them.
 */
function balancersInOrder(spec: ClusterSpec, observed: Observed): readonly MachineSpec[] {
  const isClusterRunning = clusterView(spec, observed).life === 'running';
  const own = spec.machines.filter((machine) => isClusterRunning || isUp(spec, observed, machine));
  const balances = ({ name }: MachineSpec) => observed.machines[name]?.facts?.units['keepalived.service']?.active;
  return [...own.filter(balances), ...own.filter((machine) => !balances(machine))];
}

function isUp(spec: ClusterSpec, observed: Observed, machine: MachineSpec): boolean {
  const { facts, stage } = clusterView(spec, observed).machine(machine.name);
  return facts !== undefined && (machine.role !== 'control-plane' || stage === 'running');
}

function changeSteps(spec: ClusterSpec, observed: Observed, machine: MachineSpec): Step[] {
  const input = fileGroupInput(spec, observed, machine);
  if (input === undefined || clusterView(spec, observed).machine(machine.name).stage !== 'running') return [];
  const change = machineChange(input);
  if (change === undefined) return [];
  // Right after the roll, so that Prometheus misses metrics only for seconds.
  return [rollStep(input, change, SERIAL_LANE), ...metricsSocketSteps(input, SERIAL_LANE)];
}

/** True for a machine that this phase changes. */
export function needsRollingUpdate(input: FileGroupInput): boolean {
  const { stage } = clusterView(input.spec, input.observed).machine(input.machine.name);
  return input.machine.role === 'control-plane' && stage === 'running' && machineChange(input) !== undefined;
}

/** Cleans up after an interrupted run, unless a planned change of the same machine will do so. */
function leftoverSteps(spec: ClusterSpec, observed: Observed, changes: readonly Step[]): Step[] {
  const isChanged = (name: string) => changes.some(({ machine }) => machine === name);
  const balancers = loadBalancers(spec).map(({ name }) => observed.machines[name]?.facts?.backends ?? {});
  return spec.machines.filter(isNode).flatMap((machine): Step[] => {
    const { name } = machine;
    const about = { lane: SERIAL_LANE, machine: name, why: 'left over from an interrupted run' };
    const node = observed.kube?.nodes.find((candidate) => candidate.name === name);
    const isHeld = observed.machines[name]?.facts?.files[HOLD_CONFLIST_PATH] !== undefined;
    const isCordoned =
      !isChanged(name) && !isHeld && node?.cordonedFor === CORDON_MARK && machine.role === 'control-plane';
    const isOut = balancers.some((backends) => /DRAIN|MAINT|no check/.test(backends[name] ?? ''));
    return [
      ...(isOut
        ? [
            {
              ...about,
              id: `${name}/rotation`,
              title: 'put its API server back into the load balancers',
              run: (ctx, tools) => returnToBalancers(ctx, tools, name),
            } satisfies Step,
          ]
        : []),
      ...(isCordoned
        ? [
            {
              ...about,
              id: `${name}/uncordon`,
              title: 'uncordon the node',
              run: async (ctx, tools) => uncordonNode(await tools.kube(ctx), name),
            } satisfies Step,
          ]
        : []),
    ];
  });
}
