// PostgreSQL as a StatefulSet of one, on a directory that two local workers share, and a client that writes to it.
import { chmod, readFile, rmdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { providerOf } from '../../bench/machines.ts';
import { machineLayout } from '../../src/machines/local/layout.ts';
import { type MachineSpec, machinesOf } from '../../src/spec/types.ts';
import type { Admin } from './admin.ts';
import { postgresImage } from './upstream/postgres-images.ts';
import { until } from './wait.ts';

/** Every local machine has a directory of the host there, and workers do not use it. */
const SHARED = '/var/lib/etcd';
/** PostgreSQL's own lock does not work across PID namespaces, so each pod notes when it runs. */
const SERVER = `while sleep 0.2; do echo "$NODE $EPOCHREALTIME" >> /data/alive; done &
[ -d $PGDATA ] || { initdb -U postgres -A trust -N && echo 'host all all all trust' >> $PGDATA/pg_hba.conf; }
rm -f $PGDATA/postmaster.pid
exec postgres -h '*' -k '' -c recovery_init_sync_method=syncfs`;
const CLIENT = `sql() { timeout 3 psql -h db.default.svc.cluster.local. -U postgres -qc "$1" 2>/dev/null; }
until sql 'create table if not exists writes (ms bigint)'; do sleep 1; done
while sleep 0.5; do ms=\${EPOCHREALTIME/./}; ms=\${ms%???}; { sql "insert into writes values ($ms)" && echo $ms; } & done`;

export interface SharedDatabase {
  /** When each acknowledged write started, in epoch milliseconds. */
  acknowledged(): Promise<readonly number[]>;
  stored(): Promise<readonly number[]>;
  /** Where a pod of the database was running, five times a second. */
  presence(): Promise<readonly { readonly node: string; readonly ms: number }[]>;
}

/** Restarts the second worker. Returns when a write has succeeded. */
export async function deploySharedDatabase(admin: Admin): Promise<SharedDatabase> {
  const { ctx, fleet, kubectl } = admin;
  const { spec } = fleet;
  const [first, second] = machinesOf(spec, 'worker') as [MachineSpec, MachineSpec];
  const [directory = '', link = ''] = [first, second].map(({ name }) => machineLayout(spec.name, name).binds.etcd);
  await chmod(directory, 0o777);
  await providerOf(fleet).kill(ctx, spec, second);
  await rmdir(link);
  await symlink(directory, link);
  await providerOf(fleet).start(ctx, spec, second);
  const { reference, archive } = await postgresImage();
  await until('containerd runs', () => admin.run(second.name, ['ctr', 'version']));
  await Promise.all([first.name, second.name, 'cp3'].map((name) => admin.importImage(name, archive)));
  await admin.apply(...objects(reference));
  const numbers = (text: string) => (text.match(/^\d+$/gm) ?? []).map(Number);
  const acknowledged = async () => numbers(await kubectl('logs', 'client'));
  await until('the database takes writes', async () => (await acknowledged())[0], { everyMs: 1000 });
  const select = ['psql', '-h', '127.0.0.1', '-U', 'postgres', '-Atc', 'select ms from writes'];
  return {
    acknowledged,
    stored: async () => numbers(await kubectl('exec', 'db-0', '--', ...select)),
    presence: async () =>
      [...(await readFile(join(directory, 'alive'), 'utf8')).matchAll(/^(\w+) ([\d.]+)$/gm)].map(
        ([, node = '', seconds]) => ({ node, ms: Number(seconds) * 1000 }),
      ),
  };
}

function objects(image: string): readonly object[] {
  const [metadata, labels] = [{ name: 'db' }, { app: 'db' }];
  const container = (script: string) => ({
    name: 'main',
    image,
    imagePullPolicy: 'Never',
    command: ['bash', '-c', script],
  });
  const env = [
    { name: 'PGDATA', value: '/data/pg' },
    { name: 'NODE', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } },
  ];
  const pod = {
    containers: [{ ...container(SERVER), env, volumeMounts: [{ name: 'data', mountPath: '/data' }] }],
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'db' } }],
  };
  const [size, volume] = [{ storage: '1Gi' }, { accessModes: ['ReadWriteMany'], storageClassName: '' }];
  const v1 = (kind: string, spec: object) => ({ apiVersion: 'v1', kind, metadata, spec });
  return [
    v1('PersistentVolume', { ...volume, capacity: size, hostPath: { path: SHARED } }),
    v1('PersistentVolumeClaim', { ...volume, volumeName: 'db', resources: { requests: size } }),
    v1('Service', { selector: labels, ports: [{ port: 5432 }] }),
    {
      ...v1('StatefulSet', { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } }),
      apiVersion: 'apps/v1',
    },
    {
      ...v1('Pod', { nodeName: 'cp3', tolerations: [{ operator: 'Exists' }], containers: [container(CLIENT)] }),
      metadata: { name: 'client' },
    },
  ];
}
