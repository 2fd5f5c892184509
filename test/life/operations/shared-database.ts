// PostgreSQL as a StatefulSet of one, on a disk that both workers mount, with a client outside the cluster.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { imagesOf, importImage } from '../../support/applications/image.ts';
import { CLUSTER_FILE, mustRun, WORKERS } from '../../support/cli.ts';
import { attachSharedDisk, SHARED_DIRECTORY } from '../../support/hosts/shared-disk.ts';
import { rack } from '../../support/hosts/site.ts';
import { apply, kubectl } from '../../support/kubectl.ts';
import { postgresImage } from '../../support/upstream/postgres-images.ts';
import { until } from '../../support/wait.ts';
import { DatabaseClient, untilReadyOn } from '../applications/postgres.ts';

export const SHARED_DB = 'shared-db';
/** PostgreSQL's own lock does not work across PID namespaces, so each pod notes when it runs. */
const SERVER = `(while echo "$NODE" >> /data/alive; do sleep 0.5; done) &
[ -d /data/db ] || { rm -rf /data/new && initdb -N -A trust -D /data/new && mv /data/new /data/db; }
echo 'host all all all trust' > /data/db/pg_hba.conf
rm -f /data/db/postmaster.pid
exec postgres -D /data/db -h '*' -k '' -c recovery_init_sync_method=syncfs`;

export interface SharedDatabase {
  readonly client: DatabaseClient;
  /** The nodes that have run it, in order. Two pods at once would alternate. */
  places(): Promise<readonly string[]>;
}

/** It runs on w1 when `work` starts. Fails if an acknowledged row is missing afterwards. */
export async function withSharedDatabase(work: (database: SharedDatabase) => Promise<void>): Promise<void> {
  await deleteObjects();
  const disk = await attachSharedDisk(rack, WORKERS);
  const places = async () => {
    const lines = (await readFile(join(disk.directory, 'alive'), 'utf8')).trim().split('\n');
    return lines.filter((node, index) => node !== lines[index - 1]);
  };
  let client: DatabaseClient | undefined;
  try {
    client = new DatabaseClient(await deploy());
    await client.untilWritten();
    await work({ client, places });
    await client.expectNothingLost();
  } finally {
    await client?.stop();
    await deleteObjects();
    await disk.remove();
  }
}

/** The claim stays until its pod has ended. */
async function deleteObjects(): Promise<void> {
  await kubectl(['delete', '--ignore-not-found', 'statefulset,service,pvc,pv', SHARED_DB]);
}

/** Returns the address of its Service. */
async function deploy(): Promise<string> {
  const { reference, archive } = await postgresImage();
  for (const worker of WORKERS) {
    const { stdout } = await mustRun([...imagesOf(CLUSTER_FILE, worker), 'list', '-q']);
    if (!stdout.includes(reference)) await importImage(CLUSTER_FILE, worker, archive);
  }
  await kubectl(['cordon', 'w2']);
  try {
    await apply(...objects(reference));
    await untilReadyOn(SHARED_DB, ['w1']);
  } finally {
    await kubectl(['uncordon', 'w2']);
  }
  const address = async () =>
    (await kubectl(['get', 'service', SHARED_DB, '-o', 'jsonpath={..ingress[0].ip}'])) || undefined;
  return until('the database has an address', address, { everyMs: 2_000 });
}

function objects(image: string): readonly object[] {
  const labels = { app: SHARED_DB };
  const postgres = {
    name: 'postgres',
    image,
    imagePullPolicy: 'Never',
    command: ['bash', '-ec', SERVER],
    env: [{ name: 'NODE', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } }],
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
    readinessProbe: { tcpSocket: { port: 5432 }, periodSeconds: 2 },
  };
  const pod = {
    containers: [postgres],
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: SHARED_DB } }],
    terminationGracePeriodSeconds: 1,
  };
  const size = { storage: '1Gi' };
  const volume = { accessModes: ['ReadWriteMany'], storageClassName: '' };
  const object = (apiVersion: string, kind: string, spec: object) => ({
    apiVersion,
    kind,
    metadata: { name: SHARED_DB },
    spec,
  });
  return [
    object('v1', 'PersistentVolume', {
      ...volume,
      capacity: size,
      hostPath: { path: SHARED_DIRECTORY, type: 'Directory' },
    }),
    object('v1', 'PersistentVolumeClaim', { ...volume, volumeName: SHARED_DB, resources: { requests: size } }),
    object('v1', 'Service', { type: 'LoadBalancer', selector: labels, ports: [{ port: 5432 }] }),
    object('apps/v1', 'StatefulSet', {
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: pod },
    }),
  ];
}
