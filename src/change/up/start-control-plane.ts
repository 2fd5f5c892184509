import { refuseLostMembers } from '../../cluster/health/await-healthy.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView, runsEtcd } from '../../cluster/view/view.ts';
import { QuorateError } from '../../core/errors.ts';
import { type ClusterSpec, controlPlanes, loadBalancers, type MachineSpec } from '../../spec/types.ts';
import { managedFilesStep } from '../files/managed-files.ts';
import { type FileGroupInput, fileGroupInput, startupFileGroup } from '../files/node-groups.ts';
import { balancerSteps, isLoadBalancerReady } from '../load-balancers/load-balancers.ts';
import { nodeBalancerSteps } from '../load-balancers/node-balancers.ts';
import { pendingControllers } from '../own/controllers.ts';
import { firstStartStep } from '../own/first-start.ts';
import { withKubeletCheck } from '../own/try-kubelet.ts';
import type { RepairPhase, Step } from '../plan/step.ts';

/** Starts all control planes that are down or new at once. etcd members find each other through a static list. */
export const startControlPlane: RepairPhase = {
  id: 'start-control-plane',
  title: 'Start the control plane',
  needs: 'best-effort',
  startsApi: true,
  writesConfiguration: true,
  plan: (spec, observed) => {
    refuseUnknown(spec, observed);
    refuseLostMembers(spec, observed);
    refuseTotalLoss(spec, observed);
    return [
      ...(clusterView(spec, observed).life === 'new' ? nodeBalancerSteps(spec, observed) : []),
      ...spec.machines.filter(({ role }) => role === 'etcd').flatMap((machine) => memberSteps(spec, observed, machine)),
      ...balancersAlone(spec).flatMap((machine) => newBalancerSteps(spec, observed, machine)),
      ...controlPlanes(spec).flatMap((machine) => planeSteps(spec, observed, machine)),
    ];
  },
};

/** A new cluster must not take over the endpoint and workers of an existing cluster that is merely unreachable. */
function refuseUnknown(spec: ClusterSpec, observed: Observation): void {
  const { life, unseen } = clusterView(spec, observed);
  if (life !== 'unknown') return;
  // An earlier phase has started the machines that were powered off.
  const unreachable = unseen.filter(({ name }) => observed.machines[name]?.state === 'unreachable');
  if (unreachable.length === 0) return;
  const names = unreachable.map(({ name }) => name).join(', ');
  const errors = unreachable.flatMap(({ name }) => observed.machines[name]?.error ?? []);
  const reasons = errors.map(({ message }) => `\n  ${message}`).join('');
  const isAlone = spec.machines.every(({ name }) => observed.machines[name]?.facts === undefined);
  if (isAlone && errors[0] !== undefined) {
    throw new QuorateError('MACHINE_UNREACHABLE', `no control plane can be reached:${reasons}`, {
      hint: `check the addresses in cluster.yaml, and your VPN; ${errors[0].hint}`,
    });
  }
  const text = `${names}: no answer, so cannot check whether a cluster already exists${reasons}`;
  throw new QuorateError('MACHINE_UNREACHABLE', text, {
    hint: 'bring the machine back, or remove it from cluster.yaml if there has never been a cluster',
  });
}

/** Throws ETCD_MEMBER_LOST for a cluster that has lost all etcd data: starting it would make an empty one. */
function refuseTotalLoss(spec: ClusterSpec, observed: Observation): void {
  const { life, unseen, hasFormed } = clusterView(spec, observed);
  if (life !== 'down' || unseen.length > 0 || !hasFormed) return;
  if (Object.values(observed.machines).some(({ facts }) => facts?.hasEtcdData)) return;
  throw new QuorateError('ETCD_MEMBER_LOST', 'no machine has any etcd data left', {
    hint: 'if a disk for /var/lib/etcd is not mounted, mount it; otherwise restore a backup: quorate restore latest',
  });
}

function memberSteps(spec: ClusterSpec, observed: Observation, machine: MachineSpec): Step[] {
  const input = fileGroupInput(spec, observed, machine);
  if (input === undefined || clusterView(spec, observed).machine(machine.name).stage !== 'start') return [];
  return startSteps(input);
}

function startSteps(input: FileGroupInput): Step[] {
  const { spec, machine, facts } = input;
  const isFirst = runsEtcd(spec, machine) && !facts.hasEtcdData;
  const group = startupFileGroup(input);
  const later = pendingControllers(input);
  const files = group.files.filter(({ path }) => !later.includes(path));
  const steps = managedFilesStep(machine, facts, { ...group, files }).map((step) => withKubeletCheck(input, step));
  return [...(isFirst ? [firstStartStep(input)] : []), ...steps];
}

function balancersAlone(spec: ClusterSpec): readonly MachineSpec[] {
  return loadBalancers(spec).filter(({ role }) => role !== 'control-plane');
}

/**
 * In a running cluster, rollControlPlanes starts new load balancers, because the existing ones must learn of them
 * first.
 */
function newBalancerSteps(spec: ClusterSpec, observed: Observation, machine: MachineSpec): Step[] {
  if (clusterView(spec, observed).life === 'running') return [];
  return isLoadBalancerReady(spec, observed, machine) ? [] : balancerSteps(spec, observed, machine);
}

function planeSteps(spec: ClusterSpec, observed: Observation, machine: MachineSpec): Step[] {
  const input = fileGroupInput(spec, observed, machine);
  if (input === undefined || clusterView(spec, observed).machine(machine.name).stage !== 'start') return [];
  return [
    // Start load balancers before the kubelet: afterwards etcd and the API servers use all cores.
    ...newBalancerSteps(spec, observed, machine),
    ...startSteps(input),
  ];
}
