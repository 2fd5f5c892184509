// Sends the requests of each series at a fixed rate, without waiting for responses, and records the cost.
import { readFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import type { OperationRecord, SeriesInfo } from '../history/history.ts';
import type { Recorder } from '../history/recorder.ts';
import { IN_A_ROW, isSuccess } from '../judging/windows.ts';
import { type Client, classifyOutcome, OPERATION_DEADLINE_MS, type Operation } from './operation.ts';

/**
 * Milliseconds between operations of a series; `stateMs`: between polls of etcd's leader and of load balancers.
 * A higher rate takes CPU time from a local cluster, which is itself a fault.
 */
export const INTERVALS = {
  apiMs: 200,
  serverMs: 1_000,
  etcdMs: 1_000,
  nodeportMs: 500,
  serviceMs: 1_000,
  stateMs: 250,
  /** For probes that no verdict needs any more, while the cluster recovers. */
  slowMs: 2_000,
} as const;

/** Elements added through the virtual IP. */
export const API_ADDS_PER_SECOND = 5;
/** Elements added to etcd directly, by all members together: the more, the stronger the proof. */
export const ETCD_ADDS_PER_SECOND = 45;
/** Adds are sent in batches on one connection, because wake-ups dominate their CPU cost. */
export const ETCD_ADD_BATCH_SIZE = 3;

/** Enough pending operations to cover the timeout at five per second. */
const MAX_OUTSTANDING = 12;

export interface Series {
  readonly info: SeriesInfo;
  readonly client: Client;
  /** The next operation; undefined if there is nothing to send now. */
  readonly next: () => Operation | undefined;
  /** Operations that start together; default 1. */
  readonly atOnce?: number;
  /** Operations that may be pending, for a series of more than five a second. */
  readonly maxOutstanding?: number;
  /** The server closes a connection that is idle for this long. */
  readonly idleTimeoutMs?: number;
  /** While true, the series has the slow interval, except from a failure to the end of that outage. */
  readonly isSlow?: () => boolean;
}

/** Lowers the rate by up to five times. Histories record the interval, so verdicts know what probes could miss. */
export function reduceRate(series: Series): Series {
  const { info, idleTimeoutMs = Number.POSITIVE_INFINITY } = series;
  // A request sent while the server closes the connection would count as an outage.
  return { ...series, info: { ...info, intervalMs: Math.min(5 * info.intervalMs, idleTimeoutMs / 2) } };
}

export interface RunningTask {
  /** Returns when all operations have ended and are recorded. */
  stop(): Promise<void>;
}

/** Numbers for the clients of a history. */
export type ClientIdAllocator = () => number;

export function clientIdAllocator(): ClientIdAllocator {
  let last = 0;
  return () => {
    last += 1;
    return last;
  };
}

/** Starts after `phaseMs`. A busy client is replaced by another; a client with an unclear result is retired. */
export function startTicking(
  series: Series,
  recorder: Recorder,
  numbers: ClientIdAllocator,
  phaseMs: number,
): RunningTask {
  const { info, atOnce = 1, maxOutstanding = MAX_OUTSTANDING } = series;
  const free: number[] = [];
  const outstanding = new Set<Promise<void>>();
  let due = recorder.now() + phaseMs;
  let timer: NodeJS.Timeout | undefined;
  let sentAt = Number.NEGATIVE_INFINITY;
  let successes = 0;
  const begin = (): void => {
    const operation = outstanding.size < maxOutstanding ? series.next() : undefined;
    if (operation === undefined) return;
    const process = free.pop() ?? numbers();
    const running = perform(series, operation, process, recorder).then((record) => {
      recorder.write(record);
      successes = isSuccess(record) ? successes + 1 : 0;
      if (record.type !== 'info') free.push(process);
      outstanding.delete(running);
    });
    outstanding.add(running);
  };
  const tick = (): void => {
    const isSlow = series.isSlow?.() === true && successes >= IN_A_ROW;
    if (!isSlow || Math.round(due - sentAt) >= INTERVALS.slowMs) {
      sentAt = due;
      for (let count = 0; count < atOnce; count += 1) begin();
    }
    // Missed ticks are skipped, not made up for in a burst. Timers may fire slightly early.
    const now = recorder.now();
    do due += info.intervalMs;
    while (due <= now);
    timer = setTimeout(tick, Math.ceil(due - now));
  };
  timer = setTimeout(tick, phaseMs);
  return {
    stop: async () => {
      clearTimeout(timer);
      await Promise.all(outstanding);
    },
  };
}

async function perform(
  { info, client }: Series,
  operation: Operation,
  process: number,
  recorder: Recorder,
): Promise<OperationRecord> {
  const { name, key, value, question } = operation;
  const invoke = recorder.now();
  const reply = await client.ask(question, OPERATION_DEADLINE_MS);
  const complete = recorder.now();
  const asked = { ...(key === undefined ? {} : { key }), ...(value === undefined ? {} : { value }) };
  return {
    kind: 'op',
    series: info.name,
    process,
    name,
    ...asked,
    invoke,
    complete,
    ...classifyOutcome(operation, reply),
  };
}

const COST_EVERY_MS = 1_000;
/** A timer of this length runs continuously, and its overrun is the lag. Costs half a percent of a core. */
const RESOLUTION_MS = 10;

/** Writes a cost record every second: CPU time of this thread, late timers, memory, and how idle the host is. */
export function recordProbeOverhead(recorder: Recorder): RunningTask {
  const delay = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
  delay.enable();
  let used = threadCpuMs();
  let host = hostTicks();
  let last = recorder.now();
  const timer = setInterval(() => {
    const t = recorder.now();
    const before = used;
    used = threadCpuMs();
    const lagMs = Math.max(0, delay.max / 1e6 - RESOLUTION_MS);
    delay.reset();
    const cpu = (used - before) / (t - last);
    last = t;
    const now = hostTicks();
    const idle = now.all > host.all ? { hostIdle: (now.idle - host.idle) / (now.all - host.all) } : {};
    host = now;
    recorder.write({ kind: 'cost', t, cpu, lagMs, rssBytes: rssBytes(), ...idle });
  }, COST_EVERY_MS);
  return {
    stop: async () => {
      clearInterval(timer);
      delay.disable();
    },
  };
}

/** Zero where the system does not tell. */
function hostTicks(): { readonly idle: number; readonly all: number } {
  // proc(5), stat: user, nice, system, idle, iowait, irq, softirq, steal. A core that waits for a disk is idle.
  const ticks = fromProc('stat')?.slice(1, 9);
  if (ticks !== undefined) return { idle: (ticks[3] ?? 0) + (ticks[4] ?? 0), all: sum(ticks) };
  const times = cpus().map((cpu) => cpu.times);
  return { idle: sum(times.map(({ idle }) => idle)), all: sum(times.flatMap((each) => Object.values(each))) };
}

/** Without /proc, the CPU time of all threads. */
function threadCpuMs(): number {
  // proc(5), schedstat: nanoseconds on the CPU come first. Read synchronously, because another thread has its own.
  const [nanoseconds = sum(Object.values(process.cpuUsage())) * 1000] = fromProc('thread-self/schedstat') ?? [];
  return nanoseconds / 1e6;
}

function rssBytes(): number {
  try {
    return process.memoryUsage.rss();
  } catch {
    // On Linux, Node.js reads it from /proc.
    return process.resourceUsage().maxRSS * 1024;
  }
}

/** The numbers in the first line of a file. Undefined without /proc. */
function fromProc(file: string): readonly number[] | undefined {
  try {
    return readFileSync(`/proc/${file}`, 'utf8').split('\n', 1)[0]?.split(/ +/).map(Number);
  } catch {
    return undefined;
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}
