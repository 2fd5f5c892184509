// Runs and drills in the dashboard. An interface, so that tests can serve recorded ones.

import type { RunReport, RunSummary } from '../../change/records/run-report.ts';
import type { DrillVerdict } from '../../core/events.ts';
import type { ScenarioEntry } from '../../drills/catalogue.ts';
import type { ScenarioRadius } from '../../drills/planning/blast-radius.ts';
import type { RunState } from '../../drills/storage/store.ts';

export interface DrillEntry extends ScenarioEntry {
  readonly radius: ScenarioRadius;
}

export interface DrillRun {
  readonly id: string;
  /** ISO 8601. */
  readonly startedAt: string;
  readonly endedAt?: string;
  readonly outcome: RunState;
  readonly scenarios: readonly string[];
  /** Absent until it has ended. */
  readonly verdict?: DrillVerdict;
  readonly hasReport: boolean;
}

/** GET /api/drills */
export interface DrillsDocument {
  /** The cluster's name, which the user must type to start a drill. */
  readonly cluster: string;
  readonly catalogue: readonly DrillEntry[];
  /** The newest first. */
  readonly runs: readonly DrillRun[];
  readonly mayStart: boolean;
}

/** POST /api/drills */
export interface DrillRequest {
  readonly scenario: string;
  /** The name of the cluster. */
  readonly confirm: string;
}

export interface RecordStore {
  runs(): Promise<readonly RunSummary[]>;
  /** Throws RUN_NOT_FOUND. */
  run(id: string): Promise<RunReport>;
  drills(): Promise<Pick<DrillsDocument, 'catalogue' | 'runs'>>;
  /** HTML. Throws DRILL_RUN_NOT_FOUND. */
  drillReport(id: string): Promise<string>;
  /**
   * Returns once the drill runs. Absent: not allowed. Throws DRILL_NOT_FOUND, DRILL_IMPOSSIBLE, DRILL_BEYOND_TOLERANCE,
   * LOCKED.
   */
  readonly startDrill?: (scenario: string) => Promise<void>;
}
