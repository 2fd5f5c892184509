// Writes many objects to the API. Benchmarks use it too, so it must not import vitest.
import { randomBytes } from 'node:crypto';
import https from 'node:https';
import { targetOf } from '../../../src/cluster/kube/credentials.ts';
import { silentContext } from '../../../src/core/context.ts';
import { waitFor } from '../../../src/core/time/wait.ts';

const DEADLINE_MS = 120_000;

/** Text that does not compress to nothing. */
export function filling(bytes: number): string {
  return randomBytes(bytes / 2).toString('hex');
}

export type Write = (path: string, object: object, method?: 'POST' | 'PATCH') => Promise<void>;

/** `write` retries until the API has taken the object. */
export function apiWriter(kubeconfig: string, connections: number): { write: Write; close: () => void } {
  const { server, ca, cert, key } = targetOf(kubeconfig);
  const agent = new https.Agent({ keepAlive: true, maxSockets: connections, ca, cert, key });
  const send = (path: string, object: object, method: string) =>
    new Promise<number>((resolve, reject) => {
      const headers = { 'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json' };
      const request = https.request(`${server}${path}`, { method, agent, headers }, (response) => {
        response.resume();
        response.on('end', () => resolve(response.statusCode ?? 0)).on('error', reject);
      });
      request.setTimeout(30_000, () => request.destroy(new Error('no answer in 30 s')));
      request.on('error', reject);
      request.end(JSON.stringify(object));
    });
  const write: Write = async (path, object, method = 'POST') => {
    // On a busy host, the load balancer drops connections to an API server that answers late.
    let status = 0;
    await waitFor(silentContext(), { condition: `${path} takes an object`, deadlineMs: DEADLINE_MS }, async () => {
      status = await send(path, object, method);
      // 404: the definition of a custom resource is not served yet.
      return !(status === 404 || status === 429 || status >= 500) || `HTTP ${status}`;
    });
    // 409: an attempt that got no answer had been taken.
    if (status >= 300 && status !== 409) throw new Error(`${path}: HTTP ${status}`);
  };
  return { write, close: () => agent.destroy() };
}
