// An application's user: 20 requests a second on new connections, each retried once.
import { get } from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';

const INTERVAL_MS = 50;
const RETRY_PAUSE_MS = 250;
/** Long enough that a busy host fails no request. */
const TIMEOUT_MS = 15_000;

export interface Requests {
  readonly made: number;
  readonly retried: number;
  /** The retry failed too. */
  readonly failed: number;
  readonly slowestMs: number;
  /** Errors of all attempts, with the time of the first of each kind. */
  readonly reasons: Readonly<Record<string, string>>;
}

/** Resolves to the error, or to undefined after a 200. */
function attempt(url: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    const fail = (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message);
    get(url, { agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) }, (response) => {
      const { statusCode } = response;
      response.on('error', fail).on('end', () => resolve(statusCode === 200 ? undefined : `HTTP ${statusCode}`));
      response.resume();
    }).on('error', fail);
  });
}

/** With several URLs, a failure moves the client to the next one. */
export function startRequests(where: string | readonly string[]): { stop(): Promise<Requests> } {
  const urls = [where].flat();
  let at = 0;
  const report = { made: 0, retried: 0, failed: 0, slowestMs: 0, reasons: {} as Record<string, string> };
  const open = new Set<Promise<void>>();
  const fails = async () => {
    const tried = at;
    const error = await attempt(urls[tried % urls.length] ?? '');
    if (error !== undefined && at === tried) at += 1;
    if (error !== undefined) report.reasons[error] ??= new Date().toISOString();
    return error !== undefined;
  };
  const request = async () => {
    const startMs = Date.now();
    report.made += 1;
    if (await fails()) {
      report.retried += 1;
      await pause(RETRY_PAUSE_MS);
      if (await fails()) report.failed += 1;
    }
    report.slowestMs = Math.max(report.slowestMs, Date.now() - startMs);
  };
  const timer = setInterval(() => {
    const one = request().finally(() => open.delete(one));
    open.add(one);
  }, INTERVAL_MS);
  return {
    stop: async () => {
      clearInterval(timer);
      await Promise.all(open);
      return report;
    },
  };
}
