// spec.rollingUpdate: how fast machines change, and what a change waits for.
import { type Timeout, unscaled } from '../../core/time/time-factor.ts';
import { DEFAULTS } from '../defaults.ts';
import type { SpecField } from '../schema.ts';
import { durationMs } from '../upstream/kinds.ts';

export type RollingUpdate = SpecField<'rollingUpdate'>;
/** Objects that must satisfy a CEL expression before and after each machine. */
export type WaitRule = NonNullable<RollingUpdate['waitFor']>[number];

export function waitsForApplications({ rollingUpdate }: { readonly rollingUpdate?: RollingUpdate }): boolean {
  return rollingUpdate?.waitForApplications !== false;
}

/** The time factor stretches only the default. */
export function waitTimeout(settings: RollingUpdate | undefined, rule?: WaitRule): Timeout {
  const written = durationMs(rule?.timeout ?? settings?.timeout);
  return written === undefined ? DEFAULTS.applicationTimeoutMinutes * 60_000 : unscaled(written);
}
