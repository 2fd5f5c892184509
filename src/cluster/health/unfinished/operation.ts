// The form of an entry in the catalogue of operations that can be unfinished.

import type { ErrorCode } from '../../../core/error-codes.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { NextStep } from '../../advice/next-step.ts';
import type { Finding } from '../../findings/finding.ts';
import type { Observation } from '../../observed.ts';

/** What an unfinished operation can block, with its words in the manual. */
export const WORK = {
  change: '`up` and other changes with a plan',
  'address-move': '`up` at new addresses',
  recovery: '`recover`, `reset`',
  restore: '`restore`',
  backup: '`backup save`, `backup prune`',
  rotation: 'other rotations',
  drill: '`drill run`',
} as const;
export type Work = keyof typeof WORK;

export interface Operation {
  /** In the manual: `a restore`. */
  readonly name: string;
  /** The commands that can leave it unfinished, as the operator lock names them: `node drain`. */
  readonly verbs: readonly string[];
  /** In the manual: where its mark is stored. */
  readonly mark: string;
  /** In the manual: the command that finishes it. `read` gives that command with its arguments. */
  readonly finishedBy: string;
  /** That command also does all that `quorate up` does. */
  readonly includesUp?: true;
  readonly blocks?: { readonly work: readonly Work[]; readonly code: ErrorCode };
  /** Reads the marks. Empty if the operation is not unfinished. Pure. */
  readonly read: (spec: ClusterSpec, observed: Observation) => readonly Unfinished[];
}

/** What the marks of one operation say. */
export interface Unfinished extends NextStep {
  /** `the reboot of w1` */
  readonly what: string;
  /** The marks, a sentence each. */
  readonly found: readonly string[];
  /** The machines that it has taken out of service. */
  readonly machines: readonly string[];
  /**
   * Default: it has left something half changed. safe: it has stopped where the cluster works, and blocks nothing.
   * paused: its user has stopped it between two stages, and has work to do before the next one.
   */
  readonly state?: 'safe' | 'paused';
  /** Fields in which its finding differs from what check.ts makes of the above. */
  readonly finding?: Partial<Finding>;
}
