// Every operation that can be unfinished. guard.ts, check.ts and the manual's table read this list, and nothing else.

import { addressMove, endpointChange, followUp, machineChange, upgrade } from './changes.ts';
import { anyCommand } from './lock.ts';
import { drill, reboot, volumeMove } from './maintenance.ts';
import type { Operation } from './operation.ts';
import { recovery, restore } from './recoveries.ts';
import { ROTATIONS } from './rotations.ts';

/** In the order in which to finish them. */
export const OPERATIONS: readonly Operation[] = [
  restore,
  recovery,
  drill,
  addressMove,
  reboot,
  volumeMove,
  ...ROTATIONS,
  upgrade,
  endpointChange,
  machineChange,
  followUp,
  anyCommand,
];
