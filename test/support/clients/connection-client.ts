// A client that never retries and reuses no connection, so it notices each one that is sent to a closed port.
import https from 'node:https';

export interface Connections {
  readonly opened: number;
  /** Connections that ended without a response, by error code. */
  readonly failed: Readonly<Record<string, number>>;
}

const PER_SECOND = 20;

/** Opens 20 connections a second to `host:port` until `stop`, which waits for the last of them. */
export function startConnecting(endpoint: string): { stop(): Promise<Connections> } {
  const attempts: Promise<string | undefined>[] = [];
  const startMs = performance.now();
  const timer = setInterval(() => {
    // Timers are late on a busy host, so it catches up.
    while (attempts.length < ((performance.now() - startMs) / 1000) * PER_SECOND) attempts.push(connect(endpoint));
  }, 1000 / PER_SECOND);
  return {
    stop: async () => {
      clearInterval(timer);
      const failed: Record<string, number> = {};
      for (const code of await Promise.all(attempts)) if (code !== undefined) failed[code] = (failed[code] ?? 0) + 1;
      return { opened: attempts.length, failed };
    },
  };
}

/** The error code, or undefined for any response. There is no timeout, so a slow host fails nothing. */
export function connect(endpoint: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    const request = https.get(`https://${endpoint}/livez`, { agent: false, rejectUnauthorized: false }, (response) => {
      response.on('close', () => resolve(response.complete ? undefined : 'TRUNCATED')).resume();
    });
    request.on('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
  });
}
