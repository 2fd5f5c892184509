// Databases of a given size.
import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import https from 'node:https';
import { mapLimit } from '../../src/core/concurrency.ts';
import { kubeconfigPath } from './kubectl.ts';
import { credentialsOf } from './load-client.ts';
import { until } from './wait.ts';

/** An object may have a mebibyte; name and quotes take some of it. */
const CHUNK_BYTES = 1_000_000;
const PARALLEL = 4;

/** Makes `mebibytes` ConfigMaps `fill-N` of nearly a mebibyte each in a namespace of their own. */
export async function fillDatabase(mebibytes: number): Promise<void> {
  const kubeconfig = await readFile(await kubeconfigPath(), 'utf8');
  const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'fill' } };
  await createMany(kubeconfig, '/api/v1/namespaces', 1, () => namespace);
  await createMany(kubeconfig, '/api/v1/namespaces/fill/configmaps', mebibytes, (i) => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: `fill-${i}` },
    data: { filling: filling(CHUNK_BYTES) },
  }));
}

/** Text that does not compress to nothing. */
export function filling(bytes: number): string {
  return randomBytes(bytes / 2).toString('hex');
}

/** Creates the objects 0 to `count` - 1 at a path of the API. */
export async function createMany(
  kubeconfig: string,
  path: string,
  count: number,
  make: (index: number) => object,
): Promise<void> {
  const { write, close } = apiWriter(kubeconfig, PARALLEL);
  try {
    await mapLimit([...Array(count).keys()], PARALLEL, (index) => write(path, make(index)));
  } finally {
    close();
  }
}

export type Write = (path: string, object: object, method?: 'POST' | 'PATCH') => Promise<void>;

/** `write` retries until the API has taken the object. */
export function apiWriter(kubeconfig: string, connections: number): { write: Write; close: () => void } {
  const { server, ca, cert, key } = credentialsOf(kubeconfig);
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
    const status = await until(`${path} takes an object`, async () => {
      const answer = await send(path, object, method);
      // 404: the definition of a custom resource is not served yet.
      if (answer === 404 || answer === 429 || answer >= 500) throw new Error(`HTTP ${answer}`);
      return answer;
    });
    // 409: an attempt that got no answer had been taken.
    if (status >= 300 && status !== 409) throw new Error(`${path}: HTTP ${status}`);
  };
  return { write, close: () => agent.destroy() };
}
