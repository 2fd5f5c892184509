// What each machine of cluster.yaml is to a kubeadm cluster. Pure.

import type { Observed } from '../../cluster/observed.ts';
import { hasJoinedBefore, isJoining, isMember, isWorkerToPromote } from '../../cluster/view/kubeadm-joins.ts';
import { clusterView, runsEtcd } from '../../cluster/view/view.ts';
import { QuorateError } from '../../core/errors.ts';
import { findByName } from '../../core/per-object.ts';
import { isPresent } from '../../core/reading.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import type { Layout } from '../../node/facts/layout.ts';
import { UPGRADING_ETCD_PATH, UPGRADING_PATH } from '../../node/paths.ts';
import { versionOn } from '../../spec/settings/held-workers.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../../spec/types.ts';
import { refuseTaintedPromotions } from '../lifecycle/join.ts';
import { splitImage } from './differences.ts';

export function isUpgrading(facts: MachineFacts | undefined): boolean {
  return facts?.files[UPGRADING_PATH] !== undefined;
}

export function isUpgradingEtcd(facts: MachineFacts | undefined): boolean {
  return facts?.files[UPGRADING_ETCD_PATH] !== undefined;
}

export function hasUnfinishedUpgrade(facts: MachineFacts): boolean {
  return isUpgrading(facts) || isUpgradingEtcd(facts);
}

/** An upgrade or a rollback has begun and not finished. */
export function isChangingVersion({ kube }: Observed): boolean {
  return (kube?.record?.upgradingTo ?? kube?.record?.rollingBackTo) !== undefined;
}

/** The version in its API server's image. */
export function apiVersionOf(layout: Layout): string | undefined {
  return splitImage(layout.components['kube-apiserver']?.image).tag || undefined;
}

/** Machines that are empty, half joined, or workers to promote. A plan also has those that an earlier phase resets. */
export function joiningMachines(spec: ClusterSpec, observed: Observed): readonly MachineSpec[] {
  const view = clusterView(spec, observed);
  return spec.machines.filter(isNode).filter((machine) => {
    const { state, facts, node, member } = view.machine(machine.name);
    if (state !== 'running' || facts?.foreign !== undefined) return false;
    if (isWorkerToPromote(spec, observed, machine)) return true;
    return isJoining(facts) || (!(facts && hasJoinedBefore(facts)) && node === undefined && member === undefined);
  });
}

/** Why a machine that responds is neither part of the cluster nor ready to join it. */
function brokenJoin(spec: ClusterSpec, observed: Observed, machine: MachineSpec): string | undefined {
  const { facts, node, member } = clusterView(spec, observed).machine(machine.name);
  if (facts === undefined || facts.foreign !== undefined || isJoining(facts)) return undefined;
  if (isWorkerToPromote(spec, observed, machine)) return undefined;
  if (!hasJoinedBefore(facts))
    return (node ?? member) && `is empty, but the cluster still has its ${member ? 'etcd member' : 'Node'}`;
  if (node === undefined) return member ? 'has an etcd member, but no Node' : 'has joined before, but has no Node';
  const isControlPlane = (facts.layout.apiServer ?? member) !== undefined || node.roles.includes('control-plane');
  if (isControlPlane !== (machine.role === 'control-plane'))
    return `is a ${isControlPlane ? 'control plane' : 'worker'}, and cluster.yaml has it as ${machine.role}`;
  return runsEtcd(spec, machine) && isPresent(observed.etcd) && member === undefined ? 'has no etcd member' : undefined;
}

/** Nothing is wiped unless the user names the machine. Throws KUBEADM_UNFIT. */
export function refuseBrokenJoins(spec: ClusterSpec, observed: Observed): void {
  refuseTaintedPromotions(spec.machines.filter((machine) => isWorkerToPromote(spec, observed, machine)));
  const broken = spec.machines.filter(isNode).flatMap((machine) => {
    const why = brokenJoin(spec, observed, machine);
    return why === undefined ? [] : [{ name: machine.name, why }];
  });
  const [first] = broken;
  if (first === undefined) return;
  // machine replace joins its machine in the same run, which any other broken one would refuse.
  const isReplacing = Object.values(observed.machines).some(({ state, facts }) => state === 'running' && !facts);
  const resets = broken.map(({ name }) => `quorate reset ${name}; `).join('');
  const commands =
    broken.length === 1 && !isReplacing
      ? `quorate machine replace ${first.name}`
      : `${resets}then run the same command again`;
  throw new QuorateError('KUBEADM_UNFIT', broken.map(({ name, why }) => `${name} ${why}`).join('\n'), {
    hint: `delete its Kubernetes data, so that it can join again: ${commands}`,
  });
}

export interface Model {
  readonly machine: MachineSpec;
  readonly facts: MachineFacts;
  readonly version: string;
}

/**
 * The node whose software and files a new one gets: Ready, of the same role, and at the version that kubeadm joins. A
 * held worker prefers a node at its own version. Without one, it goes back to that version after it has joined.
 */
export function modelFor(spec: ClusterSpec, observed: Observed, joining: MachineSpec, version: string): Model {
  const { role, name } = joining;
  const held = versionOn(spec, joining) === spec.kubernetesVersion ? undefined : versionOn(spec, joining);
  const arch = observed.machines[name]?.facts?.arch;
  const candidates = spec.machines.flatMap((machine) => {
    const facts = observed.machines[machine.name]?.facts;
    const node = findByName(observed.kube?.nodes, machine.name);
    if (facts === undefined || node === undefined || !isMember(observed, machine.name) || isUpgrading(facts)) return [];
    const runs = apiVersionOf(facts.layout);
    const has = runs ?? node.version;
    if ((role === 'control-plane' && runs === undefined) || (has !== version && has !== held)) return [];
    const merits = [has === held, node.ready, facts.arch === arch, machine.role === role];
    return [{ machine, facts, version: has, rank: merits.reduce((sum, is) => 2 * sum + Number(is), 0) }];
  });
  const [best] = candidates.sort((a, b) => b.rank - a.rank);
  if (best !== undefined) return best;
  throw new QuorateError(
    'KUBEADM_UNFIT',
    `${name} cannot join: no reachable control plane runs ${version}, as kubeadm-config says`,
    {
      hint: 'start the control planes that are down, or finish the upgrade without the new machine in cluster.yaml',
    },
  );
}
