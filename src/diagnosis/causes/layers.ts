// Keeps the lowest broken layer of each machine, and lists what is broken above it as its consequences.

import type { Situation } from '../../cluster/findings/finding.ts';
import { byLayer, isAbove, isBelow } from '../../cluster/findings/layers.ts';
import { explanationsOf } from '../../cluster/findings/views.ts';
import { machineOf, machinesOf, scopeOf } from '../../cluster/findings/where.ts';
import { isSymptom } from '../advice/suspects.ts';
import type { Cause } from '../fold.ts';
import { isHardwareFault } from './hardware.ts';

/**
 * The broken machines that can explain failed requests from the machines `own`: these, if all are broken, or else any.
 * Example: DNS queries from w2 fail because w1, which runs CoreDNS, is down.
 */
function brokenFor(own: readonly string[], lowest: ReadonlyMap<string, Situation>): readonly string[] {
  if (own.length > 0 && own.every((name) => lowest.has(name))) return own;
  return [...lowest].flatMap(([name, { isLocal }]) => (isLocal ? [] : name));
}

/** A node's load balancer is in a lower layer than etcd, but etcd does not use it. */
const mayCause = (cause: Situation, finding: Situation): boolean =>
  cause.fails !== 'node-balancers' || finding.breaks !== 'etcd-members';

/** Within a layer, the earlier finding is the cause. The order of the others is kept. */
export function lowestLayers(findings: readonly Situation[]): readonly Cause[] {
  const lowest = new Map<string, Situation>();
  const causesOf = new Map<Situation, readonly Situation[]>();
  // The findings of the other layers are about the whole cluster, also if they quote the log of a machine.
  const ofMachines = findings.filter((one) => one.layer === 'operation' || isAbove(one, 'quorum'));
  for (const finding of byLayer(ofMachines)) {
    const names = finding.layer === 'requests' ? brokenFor(machinesOf(finding), lowest) : scopeOf(finding);
    const causes = names.flatMap((name) => lowest.get(name) ?? []).filter((cause) => mayCause(cause, finding));
    // No fault of the cluster puts something foreign on a host, such as a program that takes the kubelet's port.
    const mayFollow = isAbove(finding, 'machine') && finding.place !== 'host';
    if (mayFollow && causes.length > 0 && causes.length === names.length) causesOf.set(finding, causes);
    else if (!finding.isContained && isBelow(finding, 'add-ons'))
      for (const name of names) lowest.set(name, lowest.get(name) ?? finding);
  }
  return [...new Set([...causesOf.values()].flat())].map((finding) => {
    const following = [...causesOf].flatMap(([one, causes]) => (causes.includes(finding) ? one : []));
    return { finding, symptoms: following, unlisted: following.filter(({ isUnlisted }) => isUnlisted) };
  });
}

/**
 * A fault of a host drops the findings without a layer on that machine, because their repair would fail there.
 * Example: a new etcd member would not start on a full disk. hardwareCauses lists such findings instead.
 */
export function hostFaults(faults: readonly Situation[], others: readonly Situation[]): readonly Cause[] {
  return faults
    .filter((fault) => machineOf(fault) !== undefined && !isHardwareFault(fault))
    .map((finding) => ({
      finding,
      replaces: others.filter((one) => one.layer === undefined && machineOf(one) === machineOf(finding)),
    }));
}

/** Expired certificates stop the components of several machines, so no single machine has them as its lowest layer. */
export function expiredCauses(situations: readonly Situation[]): readonly Cause[] {
  return situations
    .filter(({ id }) => id === 'certificates-expired')
    .map((finding) => {
      const expired = explanationsOf(finding).flatMap(({ machines = [] }) => machines);
      const isStopped = (one: Situation) => isSymptom(one) || one.id === 'no-leader-elected';
      return {
        finding,
        symptoms: situations.filter((one) => isStopped(one) && expired.includes(machineOf(one) ?? '')),
      };
    });
}
