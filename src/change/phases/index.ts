import type { Phase } from '../step.ts';
import { announceChange } from './announce-change.ts';
import { changePodNetwork } from './change-pod-network.ts';
import { denyByDefault } from './deny-by-default.ts';
import { finishChange } from './finish-change.ts';
import { formCluster } from './form-cluster.ts';
import { joinControlPlanes } from './join-control-planes.ts';
import { prepareHost } from './prepare-host.ts';
import { prepareMachines } from './prepare-machines.ts';
import { removeMachines } from './remove-machines.ts';
import { rollControlPlanes } from './roll-control-planes.ts';
import { rollWorkers } from './roll-workers.ts';
import { startControlPlane } from './start-control-plane.ts';
import { startMachines } from './start-machines.ts';
import { wipeForeign, withoutForeign } from './wipe-foreign.ts';

/**
 * What brings a cluster in line with cluster.yaml, in order. Machines are added before others are removed, and the
 * control plane changes before workers do.
 */
export const PHASES: readonly Phase[] = [
  prepareHost,
  startMachines,
  announceChange,
  prepareMachines,
  startControlPlane,
  joinControlPlanes,
  rollControlPlanes,
  formCluster,
  rollWorkers,
  removeMachines,
  changePodNetwork,
  denyByDefault,
  finishChange,
];

/** What `quorate up` does. */
export const UP_PHASES = { phases: [wipeForeign], expected: withoutForeign, rest: PHASES } as const;
