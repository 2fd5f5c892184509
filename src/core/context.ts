import type { Emit } from './events.ts';
import { Redactor } from './secrets/redact.ts';
import type { Shared } from './sharing.ts';

/** Passed to every operation below cli/. */
export interface Context {
  readonly emit: Emit;
  /** Aborts on Ctrl-C and when a deadline passes. Every wait and command obeys it. */
  readonly signal: AbortSignal;
  readonly redactor: Redactor;
  /** The arguments with which another operator would continue this command. */
  readonly args?: readonly string[];
  /** Put before the argv of every command on this host, for example chrt or nice. */
  readonly launcher?: readonly string[];
  /** See sharing.ts. */
  readonly shared?: () => Shared;
  /** Follows every wait, to find out why it makes no progress. */
  readonly watchWait?: WaitWatcher;
}

/** Called when a wait starts. `stalledMs`: the time without progress after which it counts as stalled. */
export type WaitWatcher = (wait: { readonly condition: string; readonly stalledMs?: number }) => {
  onReason(reason: string): void;
  end(isMet: boolean): void;
};

/** For tests and one-off reads: reports nothing and never aborts. */
export function silentContext(): Context {
  return { emit: () => {}, signal: new AbortController().signal, redactor: new Redactor() };
}
