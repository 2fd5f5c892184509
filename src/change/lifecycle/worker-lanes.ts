// How many workers a rolling change takes out of service at once.
import { DEFAULTS } from '../../spec/defaults.ts';
import { type ClusterSpec, type MachineSpec, machinesOf } from '../../spec/types.ts';
import type { Step } from '../plan/step.ts';

/** spec.rollingUpdate.maxUnavailable as a number of workers, at least 1. */
export function maxUnavailableWorkers(spec: ClusterSpec): number {
  const value = spec.rollingUpdate?.maxUnavailable ?? DEFAULTS.maxUnavailable;
  if (typeof value === 'number') return value;
  return Math.max(1, Math.floor((machinesOf(spec, 'worker').length * Number.parseInt(value, 10)) / 100));
}

/** The steps of these workers, dealt out to as many lanes as workers may be unavailable. */
export function inWorkerLanes<T>(
  spec: ClusterSpec,
  workers: readonly MachineSpec[],
  stepsOf: (machine: MachineSpec, lane: string) => readonly Step<T>[],
): Step<T>[] {
  const lanes = maxUnavailableWorkers(spec);
  let next = 0;
  return workers.flatMap((machine) => {
    const steps = stepsOf(machine, `batch-${next % lanes}`);
    if (steps.length > 0) next += 1;
    return steps;
  });
}
