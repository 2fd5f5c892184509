// Hosts at new addresses come first in `up`, in a plan of their own: to other phases they would look broken.

import { findMove } from '../../cluster/moved-hosts.ts';
import type { ChangePlan } from '../change-cluster.ts';
import type { OpenCluster } from '../open-cluster.ts';
import { MOVE_PHASES } from './phases.ts';

export const MOVE_PLAN: ChangePlan = {
  phases: MOVE_PHASES,
  mode: 'move',
  incomplete: 'add-ons, the addresses of Services and other changes are planned after the move',
};

/** Undefined if no host has moved. */
export function movePlan({ fleet, observed }: OpenCluster): ChangePlan | undefined {
  return findMove(fleet.spec, observed) && MOVE_PLAN;
}
