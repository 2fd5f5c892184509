// Keeps the lowest broken layer of each machine, and lists what is broken above it as its consequences.

import { LAYERS, machinesOf, type Situation } from '../../cluster/findings/finding.ts';
import { explanationsOf } from '../../cluster/findings/views.ts';
import { isSymptom } from '../advice/suspects.ts';
import type { Cause } from '../fold.ts';
import { isHardwareFault } from './hardware.ts';

const rankOf = ({ layer = 'machine' }: Situation): number => LAYERS.indexOf(layer);

/** The machines whose fault could explain a finding on `own`. Its own are the most likely. */
function brokenFor(own: readonly string[], lowest: ReadonlyMap<string, Situation>): readonly string[] {
  if (own.length > 0 && own.every((name) => lowest.has(name))) return own;
  return [...lowest].flatMap(([name, { isLocal }]) => (isLocal ? [] : name));
}

/** etcd uses no API server, so it needs no load balancer. */
const mayCause = (cause: Situation, finding: Situation): boolean =>
  cause.fails !== 'node-balancers' || finding.breaks !== 'etcd-members';

/** Within a layer, the earlier finding is the cause. The order of the others is kept. */
export function lowestLayers(findings: readonly Situation[]): readonly Cause[] {
  const lowest = new Map<string, Situation>();
  const causesOf = new Map<Situation, readonly Situation[]>();
  for (const finding of findings.filter(({ layer }) => layer).sort((a, b) => rankOf(a) - rankOf(b))) {
    const machines = machinesOf(finding);
    const { on = machines, isContained, layer } = finding;
    const names = on === 'any' ? brokenFor(machines, lowest) : on;
    const causes = names.flatMap((name) => lowest.get(name) ?? []).filter((cause) => mayCause(cause, finding));
    // No fault of the cluster puts something foreign on a host.
    const mayFollow = layer !== 'machine' && finding.place !== 'host';
    if (mayFollow && causes.length > 0 && causes.length === names.length) causesOf.set(finding, causes);
    else if (!isContained && layer !== 'add-ons')
      for (const name of names) lowest.set(name, lowest.get(name) ?? finding);
  }
  return [...new Set([...causesOf.values()].flat())].map((finding) => ({
    finding,
    symptoms: [...causesOf].flatMap(([one, causes]) => (causes.includes(finding) ? one : [])),
  }));
}

/** What has no layer cannot be repaired on a machine with a known fault. Hardware faults list it instead. */
export function knownFaults(faults: readonly Situation[], others: readonly Situation[]): readonly Cause[] {
  return faults
    .filter((fault) => fault.machine !== undefined && !isHardwareFault(fault))
    .map((finding) => ({
      finding,
      replaces: others.filter(({ machine, layer }) => layer === undefined && machine === finding.machine),
    }));
}

/** Expired certificates stop the components of several machines, so no single machine has them as its lowest layer. */
export function expiredCauses(situations: readonly Situation[]): readonly Cause[] {
  return situations
    .filter(({ id }) => id === 'certificates-expired')
    .map((finding) => {
      const expired = explanationsOf(finding).flatMap(({ machines = [] }) => machines);
      const isStopped = (one: Situation) => isSymptom(one) || one.id === 'no-leader-elected';
      return { finding, symptoms: situations.filter((one) => isStopped(one) && expired.includes(one.machine ?? '')) };
    });
}
