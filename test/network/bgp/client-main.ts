// Requests a URL ten times a second until its input ends, each time on a new connection, and never retries.
import { get } from 'node:http';

const INTERVAL_MS = 100;
/** A busy host delays responses by seconds. */
const TIMEOUT_MS = 15_000;

/** A line of its output, as JSON. */
export interface Request {
  readonly startMs: number;
  readonly endMs: number;
  /** The HTTP status, or the code of the error. */
  readonly result: string;
}

async function request(url: string): Promise<void> {
  const startMs = Date.now();
  const result = await new Promise<string>((resolve) => {
    const fail = ({ code }: NodeJS.ErrnoException) => resolve(code === 'ABORT_ERR' ? 'timeout' : String(code));
    get(url, { agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) }, (response) => {
      response.on('end', () => resolve(String(response.statusCode)));
      response.on('error', fail).resume();
    }).on('error', fail);
  });
  process.stdout.write(`${JSON.stringify({ startMs, endMs: Date.now(), result } satisfies Request)}\n`);
}

const timer = setInterval(request, INTERVAL_MS, process.argv[2] ?? '');
process.stdin.on('end', () => clearInterval(timer)).resume();
