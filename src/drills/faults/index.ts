// All faults. Scenarios and the journal refer to them by name.
import { gatewayKill, powerOffAndFence } from './application.ts';
import { certificateExpired } from './certificate.ts';
import { clockStep } from './clock.ts';
import { dataDamage, diskFull, diskSlow } from './etcd-data.ts';
import { etcdNoSpace, etcdOperation } from './etcd-operation.ts';
import type { Fault } from './fault.ts';
import { apiFlood, cpuHog } from './load.ts';
import { networkDelay, networkDrop, vipConflict, vipRemoved } from './network.ts';
import { policyChange } from './policy.ts';
import { powerCycle, powerOff } from './power.ts';
import { machineHang, processSignal, processStop } from './process.ts';

export const FAULTS: readonly Fault[] = [
  processSignal,
  processStop,
  machineHang,
  powerOff,
  powerCycle,
  powerOffAndFence,
  gatewayKill,
  networkDrop,
  networkDelay,
  vipConflict,
  vipRemoved,
  policyChange,
  diskFull,
  diskSlow,
  dataDamage,
  certificateExpired,
  etcdOperation,
  etcdNoSpace,
  cpuHog,
  apiFlood,
  clockStep,
];

/** Throws for an unknown name: a mistake in a scenario, or the journal of a newer quorate. */
export function faultNamed(name: string): Fault {
  const fault = FAULTS.find((candidate) => candidate.name === name);
  if (fault === undefined) throw new TypeError(`unknown fault ${name}`);
  return fault;
}
