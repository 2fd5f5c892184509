// What an inspection has read so far, for a command whose --timeout expires.
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Observation, ObservedMachine } from '../observed.ts';
import { watchLateMachines } from './late-machines.ts';

export interface ReadSoFar {
  /** The machines whose inspection has ended. */
  readonly machines: readonly ObservedMachine[];
  /** Only its `etcd` counts: the members as the machines that responded early see them. */
  readonly early?: Observation;
  /** All machines, etcd and the API. */
  readonly observed?: Observation;
  /** `observed` has the probes too. */
  readonly isInspected?: boolean;
}

export class InspectionProgress {
  soFar: ReadSoFar = { machines: [] };

  /** A read that the abort has ended looks like a failure, so nothing counts after it. */
  note({ signal }: Context, more: Partial<ReadSoFar>): void {
    if (!signal.aborted) this.soFar = { ...this.soFar, ...more };
  }

  /** Returns the listener for the machines of one inspection. */
  listener(ctx: Context, fleet: Fleet): (machine: ObservedMachine) => void {
    const machines: ObservedMachine[] = [];
    const onMachine = watchLateMachines(ctx, fleet, (early) => this.note(ctx, { early }));
    return (machine) => {
      machines.push(machine);
      this.note(ctx, { machines: [...machines] });
      onMachine(machine);
    };
  }
}
