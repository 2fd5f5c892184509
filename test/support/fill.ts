// Databases of a given size.
import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import https from 'node:https';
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
  const { server, ca, cert, key } = credentialsOf(kubeconfig);
  const agent = new https.Agent({ keepAlive: true, maxSockets: PARALLEL });
  const post = (object: object) =>
    new Promise<number>((resolve, reject) => {
      const headers = { 'content-type': 'application/json' };
      const request = https.request(
        `${server}${path}`,
        { method: 'POST', ca, cert, key, agent, headers },
        (response) => {
          response.resume();
          response.on('end', () => resolve(response.statusCode ?? 0));
        },
      );
      request.setTimeout(30_000, () => request.destroy(new Error('no answer in 30 s')));
      request.on('error', reject);
      request.end(JSON.stringify(object));
    });
  let next = 0;
  const lane = async () => {
    while (next < count) {
      const index = next++;
      // On a busy host, the load balancer drops connections to an API server that answers late.
      const status = await until(`${path} takes object ${index}`, async () => {
        const answer = await post(make(index));
        if (answer === 429 || answer >= 500) throw new Error(`HTTP ${answer}`);
        return answer;
      });
      // 409: an attempt that got no answer had been taken.
      if (status !== 201 && status !== 409) throw new Error(`${path} ${index}: HTTP ${status}`);
    }
  };
  try {
    await Promise.all(Array.from({ length: PARALLEL }, lane));
  } finally {
    agent.destroy();
  }
}
