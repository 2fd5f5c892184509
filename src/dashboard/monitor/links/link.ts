// A persistent request/response stream to a machine: cheap to poll each second, and a timeout shows an outage.
import type { Duplex } from 'node:stream';
import { scaled } from '../../../core/time/time-factor.ts';

/** The line that ends every response. */
export const END_OF_RESPONSE = 'end';

/** Delay before reopening a failed stream, milliseconds. Doubles each time, up to the limit. */
const FIRST_PAUSE_MS = 1_000;
const LONGEST_PAUSE_MS = 10_000;
/** Maximum response size; a longer response has lost its end marker. */
const MAX_ANSWER = 4 * 1024 * 1024;

/** A polled machine. */
export interface PollStream {
  /** Sends a one-word request unless one is in progress. Opens the stream if needed. */
  ask(question: string): void;
  /** True from a request timeout or the end of the stream until data arrives again. */
  isUnresponsive(): boolean;
  close(): void;
}

/** How a link is opened, and its callbacks. */
export interface PollStreamOptions {
  readonly open: () => Promise<Duplex>;
  /** Response timeout, milliseconds. */
  readonly responseTimeoutMs: number;
  /** The lines of one response. */
  readonly onAnswer: (lines: readonly string[]) => void;
  /** Milliseconds since the epoch; for tests. */
  readonly now?: () => number;
}

/** A link to a machine. Opens with the first request. Failures never throw. */
export function openPollStream({ open, responseTimeoutMs, onAnswer, now = Date.now }: PollStreamOptions): PollStream {
  let stream: Duplex | undefined;
  let isOpening = false;
  let isClosed = false;
  /** True from the loss of a stream until data arrives again. */
  let isLost = false;
  let askedAtMs: number | undefined;
  let retryAtMs = 0;
  let pauseMs = FIRST_PAUSE_MS;
  const isOverdue = () => askedAtMs !== undefined && now() - askedAtMs > scaled(responseTimeoutMs);
  const lose = (lost: Duplex | undefined) => {
    if (lost !== stream) return;
    stream = undefined;
    isLost = true;
    askedAtMs = undefined;
    retryAtMs = now() + pauseMs;
    pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS);
  };
  const heard = () => {
    isLost = false;
    askedAtMs = undefined;
    pauseMs = FIRST_PAUSE_MS;
  };
  const connect = async (question: string): Promise<void> => {
    isOpening = true;
    try {
      const made = await open();
      if (isClosed) return void made.destroy();
      stream = made;
      askedAtMs = now();
      made
        .on('error', () => {})
        .on('end', () => made.destroy())
        .on('close', () => lose(made));
      readAnswers(made, heard, onAnswer);
      made.write(`${question}\n`);
    } catch {
      lose(undefined);
    } finally {
      isOpening = false;
    }
  };
  return {
    isUnresponsive: () => isLost || isOverdue(),
    ask: (question) => {
      if (isClosed || isOpening || (stream === undefined && now() < retryAtMs)) return;
      if (stream !== undefined && isOverdue()) return void stream.destroy();
      if (stream !== undefined && askedAtMs !== undefined) return;
      askedAtMs = now();
      if (stream === undefined) void connect(question);
      else stream.write(`${question}\n`);
    },
    close: () => {
      isClosed = true;
      stream?.destroy();
    },
  };
}

/** Calls `heard` for any data, and `onAnswer` for each complete response. */
function readAnswers(stream: Duplex, heard: () => void, onAnswer: PollStreamOptions['onAnswer']): void {
  let rest = '';
  let lines: string[] = [];
  stream.setEncoding('utf8');
  stream.on('data', (chunk: string) => {
    heard();
    const parts = (rest + chunk).split('\n');
    rest = parts.pop() ?? '';
    for (const line of parts) {
      if (line !== END_OF_RESPONSE) lines.push(line);
      else {
        onAnswer(lines);
        lines = [];
      }
    }
    if (rest.length > MAX_ANSWER) stream.destroy();
  });
}
