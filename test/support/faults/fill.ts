// Databases of a given size.
import { readFile } from 'node:fs/promises';
import { mapLimit } from '../../../src/core/concurrency.ts';
import { apiWriter, filling } from '../clients/api-writer.ts';
import { kubeconfigPath } from '../kubectl.ts';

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
