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
  const { stdout, stderr, env } = process;
  return {
    // Few commands read it, and opening it takes milliseconds.
    get stdin() {
      return process.stdin;
    },
    stdout,
    stderr,
    env,
    startedMs: Date.now() - process.uptime() * 1000,
  };
}
