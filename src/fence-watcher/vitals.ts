// Logs in to a machine, to see whether it is still booting or only busy.
import { outputOf } from '../cluster/machines/disk-writes.ts';
import type { Context } from '../core/context.ts';
import type { Fleet } from '../machines/fleet.ts';
import { scriptArgv } from '../node/scripts/script.ts';
import script from './vitals.sh';

/** Runnable tasks for each CPU. */
const BUSY_LOAD = 2;
const VITALS = /^(\S+) (\d+) (\d+) ([\d.]+) \S+ \S+ (\d+)\//;

export interface Vitals {
  readonly bootId: string;
  readonly uptimeMs: number;
  /** Present if the machine lacks CPU time. */
  readonly overload?: string;
}

/** Undefined if the login fails. Throws only ABORTED. */
export async function readVitals(ctx: Context, fleet: Fleet, name: string): Promise<Vitals | undefined> {
  return parseVitals(await outputOf(ctx, fleet, name, scriptArgv(script)));
}

export function parseVitals(text: string): Vitals | undefined {
  const [, bootId, seconds, cpus, load, runnable] = VITALS.exec(text) ?? [];
  if (bootId === undefined) return undefined;
  // The load alone also counts tasks that wait for a dead mount.
  const isBusy = Math.min(Number(load), Number(runnable)) > BUSY_LOAD * Number(cpus);
  return { bootId, uptimeMs: Number(seconds) * 1000, ...(isBusy && { overload: `a load of ${load} on ${cpus} CPUs` }) };
}
