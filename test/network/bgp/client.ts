// A client behind the router.
import { createInterface } from 'node:readline';
import { execa } from 'execa';
import { ROOT } from '../../support/cli.ts';
import { until } from '../../support/wait.ts';
import type { Request } from './client-main.ts';
import { IN_CLIENT } from './router.ts';

/** Enough to pass every node. */
const IN_A_ROW = 30;

export const hasFailed = ({ result }: Request): boolean => result !== '200';

/** An impatient client would have given up. It depends on the host's speed, so tests only print it. */
export const isLate = (request: Request): boolean => !hasFailed(request) && request.endMs - request.startMs > 3_000;

/** The requests from the start of `work` until they succeed again after it. */
export async function requestsDuring(url: string, work: () => Promise<unknown>): Promise<readonly Request[]> {
  const argv = [...IN_CLIENT.slice(1), process.execPath, 'scripts/run-ts.mjs', 'test/network/bgp/client-main.ts', url];
  const client = execa('ip', argv, { cwd: ROOT, stderr: 'inherit' });
  const requests: Request[] = [];
  createInterface(client.stdout).on('line', (line) => requests.push(JSON.parse(line)));
  const untilServed = async (): Promise<void> => {
    const from = requests.length;
    const isServed = async (): Promise<boolean> => {
      const last = requests.slice(from).slice(-IN_A_ROW);
      if (last.some(hasFailed)) throw new Error(last.map(({ result }) => result).join(' '));
      return last.length === IN_A_ROW;
    };
    await until(`${url} serves the client`, isServed, { deadlineMs: 120_000 });
  };
  let fromMs = 0;
  try {
    await untilServed();
    fromMs = Date.now();
    await work();
    await untilServed();
  } finally {
    client.stdin.end();
    await client;
  }
  return requests.filter(({ startMs }) => startMs >= fromMs);
}
