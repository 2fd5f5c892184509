// One thing that is in the way of an adoption.

export interface Finding {
  /** For scripts. */
  readonly id: string;
  /** blocker: stops the adoption. fault: stops a command later, or hurts when a machine fails. note: neither. */
  readonly severity: 'blocker' | 'fault' | 'note';
  readonly text: string;
  readonly next: string;
}

export const fault = (id: string, text: string, next: string): Finding => ({ id, severity: 'fault', text, next });
export const note = (id: string, text: string, next: string): Finding => ({ id, severity: 'note', text, next });
export const blocker = (id: string, text: string, next: string): Finding => ({ id, severity: 'blocker', text, next });
