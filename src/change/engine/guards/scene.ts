// What guards get to see.

import type { Work } from '../../../cluster/health/unfinished/operation.ts';
import type { Observation, Observed } from '../../../cluster/observed.ts';
import { findMove, type Move } from '../../../cluster/view/moved-hosts.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { knownState } from '../../open/known-state.ts';
import type { ChangePlan } from '../../plan/change-plan.ts';
import type { ChangeMode } from '../../plan/modes.ts';
import type { Phase, Step } from '../../plan/step.ts';
import type { Toolbox } from '../../plan/toolbox.ts';

export interface GuardedChange {
  readonly spec: ClusterSpec;
  readonly observed: Observation;
  /** All phases of the change. */
  readonly phases: readonly Phase[];
  /** Absent if `diagnose` asks what `up` would refuse. */
  readonly mode?: ChangeMode;
}

/** For the guards that are pure. */
export interface Scene extends GuardedChange {
  /** The cluster's settings, from the API or else from etcd and the machines. Undefined if the API was not asked. */
  readonly known: Observed | undefined;
  /** Set if hosts are at new addresses, and the change configures them for those. */
  readonly move: Move | undefined;
}

/** For the guards that query the cluster. */
export interface PlanScene {
  readonly tools: Toolbox;
  readonly observed: Observation;
  readonly plan: ChangePlan;
  readonly planned: readonly { readonly phase: Phase; readonly steps: readonly Step[] }[];
}

const takesNewAddresses = (phases: readonly Phase[]): boolean => phases.some((one) => one.takesNewAddresses);

export const writesConfiguration = (phases: readonly Phase[] = []): boolean =>
  phases.some((one) => one.writesConfiguration);

export const isDiagnosis = ({ mode }: GuardedChange): boolean => mode === undefined;

export function sceneOf(change: GuardedChange): Scene {
  const { spec, observed, phases } = change;
  const mayMove = isDiagnosis(change) || takesNewAddresses(phases);
  return { ...change, known: knownState(spec, observed), move: mayMove ? findMove(spec, observed) : undefined };
}

/** The change in the terms of the catalogue of unfinished operations. */
export function workOf({ mode, phases }: GuardedChange): Work {
  if (mode === 'recovery') return takesNewAddresses(phases) ? 'restore' : 'recovery';
  return takesNewAddresses(phases) ? 'address-move' : 'change';
}
