// The journal of a run: its events as NDJSON. People read it; quorate decides nothing from it.

import { createWriteStream, mkdirSync, readdirSync, rmSync, type WriteStream } from 'node:fs';
import { join } from 'node:path';
import type { Context } from '../../core/context.ts';
import { errorData, failureOutcome } from '../../core/errors.ts';
import type { QuorateEvent } from '../../core/events.ts';
import { stateDir } from '../../core/files/paths.ts';
import type { Redactor } from '../../core/secrets/redact.ts';
import type { ClusterSpec } from '../../spec/types.ts';

/** Enough for a few months of runs, at a few hundred KiB each. */
const KEPT_FILES = 200;
/** A journal file is named after its run id. */
export const JOURNAL_SUFFIX = '.ndjson';

export function runsDir(): string {
  return join(stateDir(), 'runs');
}

export interface Journal {
  onEvent(event: QuorateEvent): void;
  close(): Promise<void>;
  /** The file, once a run has started. */
  location(): string | undefined;
}

/** Emits run.started and run.finished, which open and close the journal. */
export async function recorded<T>(ctx: Context, spec: ClusterSpec, verb: string, work: () => Promise<T>): Promise<T> {
  const { name: cluster, file } = spec;
  ctx.emit('run.started', { verb, cluster, file, pid: process.pid });
  const start = Date.now();
  try {
    const result = await work();
    ctx.emit('run.finished', { outcome: 'ok', durationMs: Date.now() - start });
    return result;
  } catch (error) {
    const outcome = failureOutcome(error);
    ctx.emit('run.finished', { outcome, durationMs: Date.now() - start, error: errorData(error) });
    throw error;
  }
}

/** The file is created on `run.started`, so read-only commands leave none. Every line is redacted. */
export function createJournal(redactor: Redactor, dir: string = runsDir()): Journal {
  let stream: WriteStream | undefined;
  let path: string | undefined;
  // A full disk must not end the run that may fix it.
  let isBroken = false;
  let openRuns = 0;
  let ended: Promise<unknown> = Promise.resolve();
  const end = () => {
    const last = stream;
    stream = undefined;
    if (last && !isBroken)
      ended = Promise.all([ended, new Promise<void>((resolve) => last.end().once('close', resolve))]);
  };
  return {
    onEvent: (event) => {
      if (event.code === 'run.started') {
        openRuns += 1;
        end();
        try {
          path = newFile(dir, event.t, event.data.verb, event.data.cluster);
          // Without the flush, a power cut would make a finished run look interrupted.
          stream = createWriteStream(path, { flags: 'a', mode: 0o600, flush: true });
          stream.on('error', () => {
            isBroken = true;
          });
          prune(dir, path);
        } catch {
          isBroken = true;
        }
      }
      if (stream && !isBroken) stream.write(`${redactor.redact(JSON.stringify(event))}\n`);
      // The fence watcher lives on for months between its runs.
      if (event.code === 'run.finished' && --openRuns === 0) end();
    },
    close: async () => {
      end();
      await ended;
    },
    location: () => (isBroken ? undefined : path),
  };
}

/** 20261120T193000.123Z-up-demo.ndjson sorts by time. */
function newFile(dir: string, t: number, verb: string, cluster: string): string {
  mkdirSync(dir, { recursive: true, mode: 0o700 });
  const stamp = new Date(t).toISOString().replace(/[-:]/g, '');
  return join(dir, `${stamp}-${verb.replace(/\W+/g, '-')}-${cluster}${JOURNAL_SUFFIX}`);
}

/** Removes the oldest journals. */
function prune(dir: string, own: string): void {
  const names = readdirSync(dir).filter((name) => name.endsWith(JOURNAL_SUFFIX));
  const others = names.filter((name) => join(dir, name) !== own).sort();
  for (const name of others.slice(0, -(KEPT_FILES - 1))) rmSync(join(dir, name), { force: true });
}
