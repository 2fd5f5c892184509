// Writes histories: one clock, one file, one line a record.
import { createWriteStream, mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { QuorateError } from '../../core/errors.ts';
import type { HistoryRecord } from './history.ts';

export interface Recorder {
  /** Milliseconds since the start of the history. */
  now(): number;
  /** The header comes first. Never throws: `close` reports what could not be written. */
  write(record: HistoryRecord): void;
}

export interface FileRecorder extends Recorder {
  readonly origin: RecordOrigin;
  /** Gets each record when it is written. Returns a function that ends the subscription. */
  subscribe(subscriber: (record: HistoryRecord) => void): () => void;
  /** Throws DRILL_HISTORY_INVALID if something could not be written. */
  close(): Promise<void>;
}

/** When a history started. */
export interface RecordOrigin {
  /** By process.hrtime (CLOCK_MONOTONIC), which is the same in all processes of a host. */
  readonly monotonicNs: bigint;
  readonly epochMs: number;
}

/** Lines are batched: a write for each line would take CPU time from the probes. */
const FLUSH_MS = 100;

export function sinceOrigin({ monotonicNs }: RecordOrigin): number {
  return Number(process.hrtime.bigint() - monotonicNs) / 1e6;
}

/** Creates the file with mode 0600, and its directory. The history starts now. */
export function createRecorder(path: string): FileRecorder {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  const stream = createWriteStream(path, { flags: 'wx', mode: 0o600 });
  const subscribers = new Set<(record: HistoryRecord) => void>();
  const origin = { monotonicNs: process.hrtime.bigint(), epochMs: Date.now() };
  let problem: string | undefined;
  let isCorked = false;
  const append = (line: string) => {
    stream.write(line);
    if (isCorked) return;
    isCorked = true;
    stream.cork();
    setTimeout(() => {
      isCorked = false;
      stream.uncork();
    }, FLUSH_MS);
  };
  stream.on('error', (error) => {
    problem ??= error.message;
  });
  return {
    origin,
    now: () => sinceOrigin(origin),
    write: (record) => {
      if (problem === undefined) append(`${JSON.stringify(record, toMicroseconds)}\n`);
      for (const subscriber of subscribers) subscriber(record);
    },
    subscribe: (subscriber) => {
      subscribers.add(subscriber);
      return () => subscribers.delete(subscriber);
    },
    close: async () => {
      // A full disk may be reported as late as on closing.
      if (!stream.closed)
        await new Promise<void>((resolve) => {
          stream.once('close', resolve);
          stream.end();
        });
      if (problem !== undefined)
        throw new QuorateError('DRILL_HISTORY_INVALID', `${path} could not be written: ${problem}`);
    },
  };
}

function toMicroseconds(_key: string, value: unknown): unknown {
  return typeof value === 'number' && !Number.isInteger(value) ? Math.round(value * 1000) / 1000 : value;
}
