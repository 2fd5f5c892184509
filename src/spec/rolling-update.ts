// spec.rollingUpdate: how fast machines change, and what a change waits for.
import { type Timeout, unscaled } from '../core/time-factor.ts';
import { DEFAULTS } from './defaults.ts';
import { durationMs } from './upstream/kinds.ts';

/** Objects that must satisfy a CEL expression before and after each machine. */
export interface WaitRule {
  readonly apiVersion: string;
  readonly kind: string;
  readonly namespace?: string;
  readonly name?: string;
  readonly labelSelector?: string;
  readonly expr: string;
  readonly timeout?: string;
}

export interface RollingUpdate {
  /** Read it through change/lifecycle/worker-lanes.ts. */
  readonly maxUnavailable?: number | string;
  readonly waitForApplications?: boolean;
  readonly rebalance?: boolean;
  readonly timeout?: string;
  readonly waitFor?: readonly WaitRule[];
}

export function waitsForApplications({ rollingUpdate }: { readonly rollingUpdate?: RollingUpdate }): boolean {
  return rollingUpdate?.waitForApplications !== false;
}

/** The time factor stretches only the default. */
export function waitTimeout(settings: RollingUpdate | undefined, rule?: WaitRule): Timeout {
  const written = durationMs(rule?.timeout ?? settings?.timeout);
  return written === undefined ? DEFAULTS.applicationTimeoutMinutes * 60_000 : unscaled(written);
}
