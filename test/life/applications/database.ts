// A single PostgreSQL on a volume that follows its pod.
import { apply, kubectl } from '../../support/kubectl.ts';
import { postgresImage } from '../../support/upstream/postgres-images.ts';
import { until } from '../../support/wait.ts';
import { nodeNames } from '../machines.ts';
import { exposed, podsOf } from './objects.ts';
import { postgresContainer, readyPods } from './postgres.ts';
import { san } from './san.ts';

/** The name of its StatefulSet, Service, claim and volume. */
export const DATABASE = 'db';

export async function applyDatabase(): Promise<void> {
  const container = postgresContainer((await postgresImage()).reference);
  const spec = podsOf(DATABASE, container, {
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: DATABASE } }],
  });
  await apply(
    ...(await san.volume(DATABASE, 'default')),
    ...exposed(DATABASE, 'default', { type: 'LoadBalancer', port: 5432, targetPort: 5432 }),
    { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name: DATABASE }, spec },
  );
}

/** Waits until its pod is ready. */
export function databaseNode(): Promise<string> {
  return until('the database is ready', async () => (await readyPods(DATABASE))[0]?.spec?.nodeName, { everyMs: 3_000 });
}

/** Returns its new node. */
export async function moveDatabase(): Promise<string> {
  return restartAwayFrom([await databaseNode()]);
}

export async function moveDatabaseTo(node: string): Promise<void> {
  if ((await databaseNode()) !== node) await restartAwayFrom((await nodeNames()).filter((name) => name !== node));
}

async function restartAwayFrom(nodes: readonly string[]): Promise<string> {
  await kubectl(['cordon', ...nodes]);
  try {
    await kubectl(['delete', 'pod', `${DATABASE}-0`, '--wait=false']);
    return await databaseNode();
  } finally {
    await kubectl(['uncordon', ...nodes]);
  }
}
