import { outputFilter } from '../core/terminal/escape.ts';
export interface OutStream {
  write(text: string): unknown;
  readonly isTTY?: boolean;
  readonly columns?: number;
  readonly rows?: number;
}

/** The streams of the process, or those of a test. */
export interface Io {
  readonly stdin: NodeJS.ReadableStream & { readonly isTTY?: boolean };
  /** The result, and nothing else. */
  readonly stdout: OutStream;
  /** Progress, questions, and errors for people. */
  readonly stderr: OutStream;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** When the process started, in epoch milliseconds. */
  readonly startedMs?: number;
}

/** Exits quietly when the reader of a pipe is gone (`quorate status | head -1`). */
export function processIo(): Io {
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EPIPE') process.exit(stream === process.stdout ? 0 : process.exitCode);
      throw error;
    });
  }
  const [stdout, stderr] = [filtered(process.stdout), filtered(process.stderr)];
  return {
    // Few commands read it, and opening it takes milliseconds.
    get stdin() {
      return process.stdin;
    },
    stdout,
    stderr,
    env: process.env,
    startedMs: Date.now() - process.uptime() * 1000,
  };
}

/** Names, values and messages from files and clusters stay text, whichever command prints them. */
function filtered(stream: NodeJS.WriteStream): OutStream {
  const filter = outputFilter();
  return {
    write: (text) => stream.write(filter(text)),
    isTTY: stream.isTTY,
    get columns() {
      return stream.columns;
    },
    get rows() {
      return stream.rows;
    },
  };
}
