// The process of the probes, started by drills/probes/probe-process.ts. It has its own connections, and sends records
// to its parent.

import { createToolbox } from '../change/engine/toolbox.ts';
import type { Context } from '../core/context.ts';
import { errorData } from '../core/errors.ts';
import { runCommand } from '../core/processes/command.ts';
import { Redactor } from '../core/secrets/redact.ts';
import type { HistoryRecord } from '../drills/history/history.ts';
import { sinceOrigin } from '../drills/history/recorder.ts';
import type { ProbeRequest, ProbeResponse } from '../drills/probes/probe-process.ts';
import { type PreparedProbes, prepareProbes, type RunningProbes } from '../drills/probes/probes.ts';
import { createDrivers } from '../machines/drivers.ts';
import { createFleet } from '../machines/fleet.ts';

/** Rare enough to cost nothing, and often enough for a live display. */
const FLUSH_MS = 200;

let ctx: Context = { emit: () => {}, signal: new AbortController().signal, redactor: new Redactor() };
const say = (answer: ProbeResponse) => process.send?.(answer);
const pending: HistoryRecord[] = [];
let probes: PreparedProbes | undefined;
let probing: RunningProbes | undefined;

/**
 * The lowest real-time priority (sched(7)), above all normal processes. All threads get it, because they share locks.
 * Child processes inherit it, so chrt resets theirs. Without real-time permission, probing continues: the
 * history shows whether timers were late.
 */
async function raisePriority(): Promise<void> {
  const argv = ['chrt', '--all-tasks', '--rr', '--pid', '1', String(process.pid)];
  const { exitCode } = await runCommand(ctx, argv, { allowFailure: true }).catch(() => ({ exitCode: 1 }));
  if (exitCode === 0) ctx = { ...ctx, launcher: ['chrt', '--other', '0'] };
}

function flush(): void {
  if (pending.length > 0) say({ say: 'records', records: pending.splice(0) });
}

async function answer(request: ProbeRequest): Promise<ProbeResponse> {
  if (request.ask === 'prepare') {
    await raisePriority();
    const tools = createToolbox(createFleet(request.spec, createDrivers()));
    probes = await prepareProbes(ctx, tools, request.options);
    return { say: 'prepared', ask: 'prepare', series: probes.series, registers: probes.registers };
  }
  if (request.ask === 'start') {
    const { origin } = request;
    const now = () => sinceOrigin(origin);
    probing = probes?.start({ now, write: (record) => pending.push(record) });
    setInterval(flush, FLUSH_MS);
  } else if (request.ask === 'slow-down') await probing?.slowDown(request.except);
  else if (request.ask === 'stop') await probing?.stop();
  else await probing?.readFinals(ctx);
  flush();
  return { say: 'done', ask: request.ask };
}

process.on('message', (request: ProbeRequest) => {
  answer(request).then(say, (error: unknown) => say({ say: 'failed', ask: request.ask, error: errorData(error) }));
});
// The parent is gone.
process.on('disconnect', () => process.exit(1));
// Ctrl-C in a terminal reaches this process too, but its parent decides when to stop.
process.on('SIGINT', () => {});
process.on('SIGTERM', () => {});
