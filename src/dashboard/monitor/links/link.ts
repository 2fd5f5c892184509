// One persistent question-and-answer stream to a machine: cheap enough to ask every second, and its silence is an
// answer too.
import type { Duplex } from 'node:stream';
import { scaled } from '../../../core/time-factor.ts';

/** The line that ends every answer. */
export const END_OF_ANSWER = 'end';

/**
 * Pauses before a stream that broke, or could not be opened, is opened again, milliseconds: doubled each time up to
 * the limit.
 */
const FIRST_PAUSE_MS = 1_000;
const LONGEST_PAUSE_MS = 10_000;
/** No answer is longer; what is has lost its end. */
const MAX_ANSWER = 4 * 1024 * 1024;

/** A machine that is asked. */
export interface Link {
  /** Sends a question (a word) unless one is under way. Opens the stream where there is none. */
  ask(question: string): void;
  /**
   * True once a question has had no word in return for longer than the link's patience, or the stream ended; until
   * the next word.
   */
  isSilent(): boolean;
  close(): void;
}

/** How a link is opened and whom it tells. */
export interface LinkOptions {
  readonly open: () => Promise<Duplex>;
  /** How long nothing may come back, milliseconds. */
  readonly patienceMs: number;
  /** The lines of one answer. */
  readonly onAnswer: (lines: readonly string[]) => void;
  /** Milliseconds since the epoch; for tests. */
  readonly now?: () => number;
}

/** A link to a machine. Nothing is opened before the first question, and nothing that breaks throws. */
export function openLink({ open, patienceMs, onAnswer, now = Date.now }: LinkOptions): Link {
  let stream: Duplex | undefined;
  let isOpening = false;
  let isClosed = false;
  /** From the loss of a stream to the next word. */
  let isLost = false;
  let askedAtMs: number | undefined;
  let retryAtMs = 0;
  let pauseMs = FIRST_PAUSE_MS;
  const isOverdue = () => askedAtMs !== undefined && now() - askedAtMs > scaled(patienceMs);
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
    isSilent: () => isLost || isOverdue(),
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

/** Calls `heard` for every sign of life, and `onAnswer` for each whole answer. */
function readAnswers(stream: Duplex, heard: () => void, onAnswer: LinkOptions['onAnswer']): void {
  let rest = '';
  let lines: string[] = [];
  stream.setEncoding('utf8');
  stream.on('data', (chunk: string) => {
    heard();
    const parts = (rest + chunk).split('\n');
    rest = parts.pop() ?? '';
    for (const line of parts) {
      if (line !== END_OF_ANSWER) lines.push(line);
      else {
        onAnswer(lines);
        lines = [];
      }
    }
    if (rest.length > MAX_ANSWER) stream.destroy();
  });
}
