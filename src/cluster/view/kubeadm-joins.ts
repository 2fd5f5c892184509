// How far a machine has joined a kubeadm cluster. Pure.
import { findByName } from '../../core/per-object.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { hasJoined } from '../../node/facts/joined.ts';
import { JOINING_PATH } from '../../node/paths.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import type { Observed } from '../observed.ts';
import { clusterView } from './view.ts';

export function isJoining(facts: MachineFacts | undefined): boolean {
  return facts?.files[JOINING_PATH] !== undefined;
}

export function hasJoinedBefore(facts: MachineFacts): boolean {
  return hasJoined(facts) || facts.hasEtcdData;
}

type Membership = Pick<Observed, 'machines' | 'kube' | 'etcd'>;

/** It responds, and has finished joining. */
export function isMember(observed: Membership, name: string): boolean {
  const facts = observed.machines[name]?.facts;
  if (facts === undefined || isJoining(facts)) return false;
  return hasJoinedBefore(facts) && findByName(observed.kube?.nodes, name) !== undefined;
}

/** A working node that cluster.yaml has as a control plane. */
export function isWorkerToPromote(spec: ClusterSpec, observed: Membership, { name, role }: MachineSpec): boolean {
  const { facts, node, member } = clusterView(spec, observed).machine(name);
  const isPlain =
    facts?.layout.apiServer === undefined && !facts?.hasEtcdData && !node?.roles.includes('control-plane');
  return role === 'control-plane' && isMember(observed, name) && isPlain && member === undefined;
}
