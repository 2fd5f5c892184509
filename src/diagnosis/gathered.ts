// All that a diagnosis is made from. Commands differ only in how much of it they gather.

import type { Finding, Situation } from '../cluster/findings/finding.ts';
import type { PathFault } from '../cluster/network/path-faults.ts';
import type { Observation } from '../cluster/observed.ts';
import type { LogSource } from '../machines/last-error.ts';
import type { SuspectReport } from './advice/suspects.ts';
import type { Hosts } from './causes/host-settings.ts';
import type { Reports } from './reports/types.ts';

export interface Gathered {
  readonly observed: Observation;
  readonly probes?: Probes;
  readonly reports?: Reports;
  /** Notes of checks that send requests of their own, such as podRetryNotes. */
  readonly found?: readonly Finding[];
  readonly logs?: Logs;
  /** A repair is advised only with these, because a setting of the host can be the cause of any symptom. */
  readonly comparisons?: Comparisons;
  /** The caller is the run that has machines out of service, and wants to know what stalls it. */
  readonly isOfRun?: boolean;
}

export interface Probes {
  /** The same machines, with the results of their probes. */
  readonly probed: Observation;
  readonly faults: readonly PathFault[];
  readonly damagedMembers: readonly string[];
  readonly volumes: readonly Situation[];
  readonly heldPods?: readonly Finding[];
}

export type LogPart = 'journal' | 'pod';

export interface Logs {
  /** Masked. Empty if it was not read. */
  read(machine: string, log: LogSource, part: LogPart): string;
  /** Hides the secrets of the cluster in another text. */
  mask(text: string): string;
}

export interface Comparisons {
  readonly suspects: readonly SuspectReport[];
  readonly hosts: Hosts;
  /** Differences between healthy machines that could cut one off. */
  readonly hazards?: readonly Finding[];
}
