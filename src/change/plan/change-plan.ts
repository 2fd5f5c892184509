import type { Observation } from '../../cluster/observed.ts';
import type { ChangeMode } from './modes.ts';
import type { Phase } from './step.ts';

/** What a command gives the engine. `phases` are its own work. */
export interface ChangePlan<T = unknown> {
  readonly phases: readonly Phase<T>[];
  /** Phases that follow, usually PHASES. */
  readonly rest?: readonly Phase[];
  /** The cluster as it will be after `phases`; the plan of `rest` is made from it. */
  readonly expected?: (observed: Observation) => Observation;
  /** Default: `normal`. */
  readonly mode?: ChangeMode;
  /** What the caller plans afterwards. */
  readonly incomplete?: string;
}
