// A backup of a simulated cluster, as it is once it has been decrypted.

import type { OpenBackup } from '../../../src/backup/open-backup.ts';
import { CLUSTER_ENTRY } from '../../../src/backup-archive/format.ts';
import type { SavedFile, SavedMachine } from '../../../src/backup-archive/machine-files.ts';
import { CLUSTER_FILE_PATH } from '../../../src/node/paths.ts';
import type { SimulatedCluster } from './cluster.ts';
import { factsOf } from './facts.ts';
import type { Host } from './host.ts';

export const KEYSPACE = { keys: 1, contentHash: '0'.repeat(64), objects: {} };

export function backupOf(cluster: SimulatedCluster, snapshotPath: string, isAdopted: boolean): OpenBackup {
  const planes = cluster.hosts.filter(({ spec }) => spec.role === 'control-plane');
  const maker = cluster.host('cp1');
  const meta = {
    ...KEYSPACE,
    machine: maker.spec.name,
    takenAt: new Date().toISOString(),
    revision: cluster.etcd.state.revision,
    snapshotBytes: 1,
    kubernetesVersion: cluster.spec.kubernetesVersion,
    etcdVersion: maker.versionOf('etcd'),
  };
  return {
    meta: meta as OpenBackup['meta'],
    snapshotPath,
    files: new Map(
      [...maker.files].map(([path, { content }]) => [
        path === CLUSTER_FILE_PATH ? CLUSTER_ENTRY : path.slice(1),
        content,
      ]),
    ),
    machines: isAdopted ? planes.map((host) => savedMachine(cluster, host)) : undefined,
  };
}

function savedMachine(cluster: SimulatedCluster, host: Host): SavedMachine {
  const owner = { uid: 0, gid: 0, uname: 'root', gname: 'root' };
  const entry = (path: string, type: SavedFile['type']): [string, SavedFile] => [
    path,
    { path, type, mode: 0o600, owner, content: Buffer.from(host.read(path) ?? '') },
  ];
  const files = host.find('/etc/kubernetes').map((path) => entry(path, 'file'));
  return {
    ...{ name: host.spec.name, address: host.spec.address, savedAt: new Date().toISOString() },
    ...{ programs: [], users: [], balancers: [], hostEntries: [], skipped: [] },
    layout: factsOf(cluster, host).layout,
    files: new Map([entry('/etc/kubernetes/manifests', 'directory'), ...files]),
  };
}
