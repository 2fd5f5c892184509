// One thing that is in the way of an adoption.
import type { CheckState } from '../core/check.ts';

export interface AdoptionFinding {
  /** For scripts. */
  readonly id: string;
  /** blocker: stops the adoption. fault: stops a command later, or hurts when a machine fails. note: neither. */
  readonly severity: 'blocker' | 'fault' | 'note';
  /** Something could not be read, so the report may lack other findings. */
  readonly unchecked?: true;
  readonly text: string;
  readonly next: string;
}

const SEVERITIES = { failed: 'blocker', unknown: 'fault', warning: 'fault', ok: 'note' } as const;

const finding =
  (state: Exclude<CheckState, 'not-applicable'>) =>
  (id: string, text: string, next: string): AdoptionFinding => ({
    id,
    severity: SEVERITIES[state],
    ...(state === 'unknown' ? { unchecked: true } : {}),
    text,
    next,
  });

export const blocker = finding('failed');
export const unknown = finding('unknown');
export const fault = finding('warning');
export const note = finding('ok');
