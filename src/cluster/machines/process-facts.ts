// The facts about a machine's components and their processes.

import type { Records, Rows } from '../../core/processes/script.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { parseLayout } from '../../node/facts/layout.ts';
import { parsePortHolders } from './port-holders.ts';

/** The unit of times in /proc/PID/stat (USER_HZ is 100 on amd64 and arm64). */
const TICK_MS = 10;

/** In ticks since the boot. */
const ownStart = (records: Rows): number => Number(records.find(([name]) => name === 'self')?.[1]);

/** Counts back from the script's own start, so that a clock that was set since the boot does not matter. */
export function parseStarts(records: Rows, nowMs: number): Pick<MachineFacts, 'startedMs'> {
  const nowTicks = ownStart(records);
  const startedMs: Record<string, number> = {};
  for (const [name = '', ticks] of records.filter(([name]) => name !== 'self')) {
    const atMs = Math.round(nowMs - (nowTicks - Number(ticks)) * TICK_MS);
    // A pod may run a second scheduler. The oldest process is the one that could hold an old lease.
    startedMs[name] = Math.min(atMs, startedMs[name] ?? atMs);
  }
  return Object.keys(startedMs).length === 0 ? {} : { startedMs };
}

export function parseComponents(of: Records): Pick<MachineFacts, 'layout' | 'portHolders'> {
  const layout = parseLayout(of('layout'));
  return { layout, ...parsePortHolders(of('listener'), layout, ownStart(of('started'))) };
}
