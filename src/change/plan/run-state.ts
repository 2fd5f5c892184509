// What the steps of one run know about each other's machines. Losing it loses nothing that a resumed run needs.

import { Semaphore } from '../../core/semaphore.ts';
import { Evidence } from './irreversible.ts';
import type { ChangeMode } from './modes.ts';
import type { PendingRecovery, WorkloadBaseline } from './workload-record.ts';

export class RunState {
  readonly startedMs: number = Date.now();
  readonly mode: ChangeMode;
  readonly evidence: Evidence;
  /** Machines go out of service one at a time, so that each decision counts the earlier ones. */
  readonly door: Semaphore = new Semaphore(1);
  /** The machines that are out of service, with the UIDs of their DaemonSets. */
  readonly out = new Map<string, readonly string[]>();
  /** By UID. A workload that fails between two machines was not broken before the run. */
  readonly before = new Map<string, WorkloadBaseline>();
  /** The nodes that are drained and not brought back, for the error of a run that fails. */
  readonly cordons = new Map<string, { readonly cordoned: boolean; readonly notReady?: readonly string[] }>();
  /** The nodes whose volumes this run moves. */
  readonly moving = new Set<string>();
  /** What was spread before the first drain. */
  spreads: readonly { readonly id: string; readonly nodes: readonly string[] }[] | undefined;
  /** See PendingRecovery. */
  alreadyUnhealthy: readonly string[] | undefined;
  /** See PendingRecovery. */
  replicas: PendingRecovery['replicas'];
  /** A step has failed, so no further machine may go. */
  hasFailed = false;

  constructor(mode: ChangeMode = 'normal', evidence: Evidence = new Evidence()) {
    this.mode = mode;
    this.evidence = evidence;
  }
}
