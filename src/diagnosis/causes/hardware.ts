// A bad disk or link makes components look broken. It is reported first, with those findings as its consequences.

import type { Situation, SituationId } from '../../cluster/findings/finding.ts';
import { machineOf, machinesOf, rolesOf } from '../../cluster/findings/where.ts';
import { type ClusterSpec, etcdMachines } from '../../spec/types.ts';
import { type Cause, titlesOf } from '../fold.ts';

const CAUSES: readonly SituationId[] = ['disk-stalled', 'link-faulty', 'disk-slow'];
const SYMPTOMS: readonly SituationId[] = [
  'control-plane-lost',
  'machine-down',
  'node-broken',
  'node-cut-off',
  'services-unreachable',
  'api-server-trouble',
  'load-balancer-trouble',
];

export const isHardwareFault = ({ id }: Situation): boolean => CAUSES.includes(id);

function follows(spec: ClusterSpec, situation: Situation, fault: Situation): boolean {
  const [{ id }, machine, { targets }] = [fault, machineOf(fault), rolesOf(situation)];
  const isOnlyThere = (names: readonly string[] = []) => names.length > 0 && names.every((name) => name === machine);
  const machines = machinesOf(situation);
  // A read-only file system is also reported as one without space.
  if (situation.id === 'disk-nearly-full') return id === 'disk-stalled' && isOnlyThere(machines);
  if (!SYMPTOMS.includes(situation.id)) return false;
  const isOverLink = id === 'link-faulty' && situation.id === 'node-cut-off' && machines.some((one) => one === machine);
  // A slow etcd member, above all the leader, makes the readiness of every API server flap.
  const isThroughEtcd =
    situation.id === 'load-balancer-trouble' &&
    targets !== undefined &&
    etcdMachines(spec).some(({ name }) => name === machine);
  return isOverLink || isThroughEtcd || isOnlyThere(machines) || isOnlyThere(targets);
}

/** Folds the symptoms that lowestLayers leaves, such as a machine that seems down or a path to it that fails. */
export function hardwareCauses(spec: ClusterSpec, situations: readonly Situation[]): readonly Cause[] {
  const faults = situations.filter(isHardwareFault);
  return faults.map((fault) => {
    const symptoms = situations.filter((one) => faults.find((cause) => follows(spec, one, cause)) === fault);
    // These symptoms, such as "w1 is down", are more basic than the consequences so far, so they are listed first.
    const consequences = [...titlesOf(symptoms), ...(fault.consequences ?? [])];
    return { finding: { ...fault, ...(symptoms.length > 0 && { consequences }) }, replaces: [fault], symptoms };
  });
}
