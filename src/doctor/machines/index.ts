// Checks of the cluster's machines.

import { published } from '../../core/check.ts';
import type { HostResult } from '../host/index.ts';
import {
  machineClockCheck,
  machineCpuCheck,
  machineDiskCheck,
  machineDiskLatencyCheck,
  machineMemoryCheck,
  machineSystemCheck,
} from './capacity.ts';
import { machineCgroupCheck } from './cgroups.ts';
import { dnsServerCheck } from './dns.ts';
import { addressCheck, foreignClusterCheck, identityCheck } from './identity.ts';
import { vmxnet3Check } from './known-issues.ts';
import { manifestsCheck } from './manifests.ts';
import { forwardingCheck, portsCheck, reachabilityCheck } from './network.ts';
import { nativeRoutingCheck, serviceAddressesCheck, virtualIpNetworkCheck } from './on-link.ts';
import { egressCheck } from './outside.ts';
import { servicesCheck, virtualIpCheck } from './owner.ts';
import { unattendedRebootCheck } from './reboots.ts';
import { whyLeftOut } from './scope.ts';
import {
  type LocalFix,
  type MachineCheck,
  type MachineCheckInput,
  type MachineProblem,
  reachableMachines,
} from './types.ts';
import { ufwClientsCheck } from './ufw.ts';
import { uncheckedMachines } from './unchecked.ts';

export { inspectionRequests } from './connections.ts';

/** In the order in which `doctor` shows them. */
export const MACHINE_CHECKS: readonly MachineCheck[] = [
  identityCheck,
  addressCheck,
  virtualIpCheck,
  virtualIpNetworkCheck,
  serviceAddressesCheck,
  nativeRoutingCheck,
  foreignClusterCheck,
  machineSystemCheck,
  machineCgroupCheck,
  machineCpuCheck,
  machineMemoryCheck,
  machineDiskCheck,
  machineDiskLatencyCheck,
  machineClockCheck,
  servicesCheck,
  manifestsCheck,
  unattendedRebootCheck,
  portsCheck,
  reachabilityCheck,
  forwardingCheck,
  vmxnet3Check,
  ufwClientsCheck,
  dnsServerCheck,
  egressCheck,
];

export interface MachineResult extends HostResult {
  readonly machines: readonly string[];
  /** `fix` without the machines, if it is done on each of them. */
  readonly localFix?: LocalFix;
}

/** Merges identical problems of several machines into one result. */
export function machineProblems(input: MachineCheckInput): readonly MachineResult[] {
  return MACHINE_CHECKS.flatMap(({ id, title, find }) =>
    groupAlike(find(input)).map((group) => resultOf(id, title, group)),
  );
}

/** Like machineProblems, but includes the checks that passed or could not be run. */
export function runMachineChecks(input: MachineCheckInput): readonly MachineResult[] {
  const problems = machineProblems(input);
  return MACHINE_CHECKS.flatMap((check): readonly MachineResult[] => {
    const { id, title } = check;
    const found = problems.filter((problem) => problem.id === id);
    const missing = uncheckedMachines(id, input);
    if (missing.size === 0) return found.length > 0 ? found : [passedOrSkipped(check, input)];
    const machines = [...missing.keys()];
    const evidence = [...new Set(missing.values())]
      .map((reason) => `${machines.filter((name) => missing.get(name) === reason).join(', ')}: ${reason}`)
      .join('; ');
    return [...found, { id, title, ...published('unknown'), evidence: `not checked on ${evidence}`, machines }];
  });
}

function passedOrSkipped({ id, title, caveat }: MachineCheck, input: MachineCheckInput): MachineResult {
  const seen = reachableMachines(input);
  const reasons = seen.map((one) => whyLeftOut(id, one, input.spec));
  const machines = seen.flatMap(({ machine }, index) => (reasons[index] === undefined ? machine.name : []));
  if (machines.length === 0)
    return { id, title, ...published('not-applicable'), evidence: [...new Set(reasons)].join('; '), machines };
  const note = caveat?.(input);
  return { id, title, state: 'ok', evidence: `${machines.join(', ')}${note ? ` (${note})` : ''}`, machines };
}

function groupAlike(problems: readonly MachineProblem[]): (readonly MachineProblem[])[] {
  const groups = new Map<string, MachineProblem[]>();
  for (const problem of problems) {
    const key = `${problem.state} ${problem.what} ${typeof problem.fix === 'string' ? '' : afterPlace(problem.fix)}`;
    groups.set(key, [...(groups.get(key) ?? []), problem]);
  }
  return [...groups.values()];
}

function resultOf(id: string, title: string, group: readonly MachineProblem[]): MachineResult {
  const [first] = group as readonly [MachineProblem, ...MachineProblem[]];
  const machines = group.map(({ machine }) => machine);
  const subject = subjectOf(machines);
  const fix =
    typeof first.fix === 'string'
      ? { fix: [...new Set(group.map((one) => one.fix))].join('; ') }
      : { fix: `on ${subject}${afterPlace(first.fix)}`, localFix: first.fix };
  return { id, title, state: first.state, evidence: `${subject} ${first.what}`, ...fix, machines };
}

const subjectOf = (machines: readonly string[]): string =>
  `${machines.length > 1 ? 'each of ' : ''}${machines.join(', ')}`;

/** What follows `on NAME` in a fix for the machines themselves. */
function afterPlace(fix: LocalFix): string {
  return 'command' in fix ? `: ${fix.command}` : `, ${fix.action}`;
}

/** Each fix once, with all machines that need it. */
export function distinctFixes(results: readonly MachineResult[]): readonly string[] {
  const places = new Map<string, readonly string[]>();
  for (const { fix = 'run: quorate doctor', localFix, machines } of results) {
    const local = localFix && afterPlace(localFix);
    places.set(local ?? fix, local === undefined ? [] : [...new Set([...(places.get(local) ?? []), ...machines])]);
  }
  return [...places].map(([text, machines]) => (machines.length === 0 ? text : `on ${subjectOf(machines)}${text}`));
}
