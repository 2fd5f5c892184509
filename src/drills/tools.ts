import type { Toolbox } from '../change/plan/toolbox.ts';
import type { MachineSpec } from '../spec/types.ts';
import type { FaultJournal } from './storage/fault-journal.ts';

export interface DrillTools extends Toolbox {
  readonly store: FaultJournal;
}

/** Omits machines that are no longer in cluster.yaml. */
export function machinesNamed({ fleet }: Toolbox, names: readonly string[]): readonly MachineSpec[] {
  return fleet.machines.filter(({ name }) => names.includes(name));
}
