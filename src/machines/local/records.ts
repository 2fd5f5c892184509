import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { QuorateError } from '../../core/errors.ts';
import { writeAtomic } from '../../core/files/atomic-file.ts';
import { readdirOrEmpty, readTextOrUndefined } from '../../core/files/file.ts';
import { withEvictionRules } from '../../spec/settings/eviction.ts';
import { withoutContent } from '../../spec/settings/host-settings.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { clusterDir, clustersDir, machineLayout } from './layout.ts';

/** cluster.json: a cluster with machines on this host. */
export interface LocalClusterRecord {
  /** The complete specification, so that `machine start` works without cluster.yaml. */
  readonly spec: ClusterSpec;
  readonly bridge: string;
  readonly createdMs: number;
}

export interface MachineRecord {
  readonly cluster: string;
  readonly name: string;
  /** Id of its operating system image (images/kept-images.ts). */
  readonly rootfs: string;
  /** Codename of its Debian release. Absent: the release of this host. */
  readonly release?: string;
  /** Id of its node image; absent if it has only the operating system. */
  readonly image?: string;
  readonly createdMs: number;
}

const clusterFile = (cluster: string) => join(clusterDir(cluster), 'cluster.json');

/** Throws MACHINE_FAILED for a broken file. */
export async function readClusterRecord(cluster: string): Promise<LocalClusterRecord | undefined> {
  const record = (await readJson(clusterFile(cluster))) as LocalClusterRecord | undefined;
  if (record?.spec?.applicationFailover === undefined) return record;
  // Earlier versions did not store these rules.
  return { ...record, spec: { ...record.spec, machines: withEvictionRules(record.spec.machines, record.spec) } };
}

/** Mode 0600, because a specification names hosts and key files. */
export async function writeClusterRecord(record: LocalClusterRecord): Promise<void> {
  await mkdir(join(clusterDir(record.spec.name), 'machines'), { recursive: true, mode: 0o700 });
  const text = JSON.stringify({ ...record, spec: asRecorded(record.spec) }, null, 2);
  await writeAtomic(clusterFile(record.spec.name), `${text}\n`, 0o600);
}

/** Without the contents of host files, which can be secret. */
export function asRecorded({ omitted: _omitted, changedDefaults: _changed, ...spec }: ClusterSpec): ClusterSpec {
  return { ...spec, hostFiles: spec.hostFiles?.map(withoutContent) };
}

/** Undefined before the machine is created. Throws MACHINE_FAILED for a broken file. */
export async function readMachineRecord(cluster: string, machine: string): Promise<MachineRecord | undefined> {
  return (await readJson(machineLayout(cluster, machine).record)) as MachineRecord | undefined;
}

export async function writeMachineRecord(record: MachineRecord): Promise<void> {
  const path = machineLayout(record.cluster, record.name).record;
  await writeAtomic(path, `${JSON.stringify(record, null, 2)}\n`, 0o600);
}

/** All clusters of this host, by name. Ignores directories without a record, which a crash may leave. */
export async function listLocalClusters(): Promise<readonly LocalClusterRecord[]> {
  const names = await readdirOrEmpty(clustersDir());
  const records = await Promise.all(names.sort().map(readClusterRecord));
  return records.filter((record) => record !== undefined);
}

/** Machines with a directory, incomplete ones included. Names of machines have no dot. */
export async function listMachineDirs(cluster: string): Promise<readonly string[]> {
  return (await readdirOrEmpty(join(clusterDir(cluster), 'machines'))).filter((name) => !name.includes('.')).sort();
}

async function readJson(path: string): Promise<unknown> {
  const text = await readTextOrUndefined(path);
  if (text === undefined) return undefined;
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new QuorateError('MACHINE_FAILED', `${path} is not valid JSON`, {
      hint: 'restore the file; quorate down would delete the cluster with its volumes and backups',
      cause,
    });
  }
}
