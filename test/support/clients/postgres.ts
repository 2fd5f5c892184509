// A real database: CloudNativePG with a primary and a standby on volumes of the default StorageClass.
import { readFile } from 'node:fs/promises';
import { parseManifest } from '../../../src/node/addons/upstream.ts';
import { workloadMachines } from '../../../src/spec/types.ts';
import { postgresImages } from '../upstream/postgres-images.ts';
import { until } from '../wait.ts';
import type { Admin } from './admin.ts';

export const OPERATOR_NAMESPACE = 'cnpg-system';
const SLOWLY = { everyMs: 2000 };

/** Upstream's manifest with local images, and without the CPU limit that starves the operator on a busy host. */
export async function installOperator(admin: Admin): Promise<void> {
  const { operator, postgres, manifest } = await postgresImages();
  for (const { name } of workloadMachines(admin.fleet.spec))
    for (const { archive } of [operator, postgres]) await admin.importImage(name, archive);
  const text = (await readFile(manifest, 'utf8'))
    .replace(/\S+\/cloudnative-pg\/cloudnative-pg:\S+/g, operator.reference)
    .replace('imagePullPolicy: Always', 'imagePullPolicy: Never')
    .replace(/(limits:\n) +cpu: 100m\n/, '$1');
  await admin.apply(...parseManifest(text));
}

/** Creates the Cluster `db`, with the Service `db-rw` and the Secret `db-app`. */
export async function createDatabase(admin: Admin, namespace: string, more: object = {}): Promise<void> {
  const spec = {
    instances: 2,
    imageName: (await postgresImages()).postgres.reference,
    imagePullPolicy: 'Never',
    storage: { size: '1Gi' },
    affinity: { podAntiAffinityType: 'required' },
    ...more,
  };
  const cluster = { apiVersion: 'postgresql.cnpg.io/v1', kind: 'Cluster', metadata: { name: 'db', namespace }, spec };
  await admin.apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } });
  await until("the operator's webhook accepts the database", () => admin.apply(cluster).then(() => true), SLOWLY);
  await awaitDatabase(admin, namespace);
}

interface Database {
  readonly status?: { readonly phase?: string; readonly readyInstances?: number; readonly currentPrimary?: string };
}

/** Returns the name of the primary's pod. */
export function awaitDatabase(admin: Admin, namespace: string): Promise<string> {
  const primary = async () => {
    const [{ status } = {}] = await admin.list<Database>('-n', namespace, 'clusters.postgresql.cnpg.io');
    if (status?.readyInstances === 2 && status.phase === 'Cluster in healthy state') return status.currentPrimary;
    throw new Error(status?.phase);
  };
  return until('the database has a primary and a standby', primary, SLOWLY);
}

/** Runs SQL on the primary, and returns a line for each row. */
export async function query(admin: Admin, namespace: string, sql: string): Promise<readonly string[]> {
  const psql = ['psql', '-d', 'app', '-Atc', sql];
  return (await admin.kubectl('-n', namespace, 'exec', 'service/db-rw', '-c', 'postgres', '--', ...psql)).split('\n');
}
