// Gives an etcd member the data of a new etcd cluster, with a raised revision and all older revisions compacted.
import { randomBytes } from 'node:crypto';
import type { Context } from '../../../core/context.ts';
import type { Machine } from '../../../machines/machine.ts';
import { renderScript } from '../../../node/scripts/script.ts';
import restoreMember from './restore-member.sh';
import { revisionStamp } from './revision.ts';

/** For reading or writing all data: a gigabyte takes half a minute on a slow disk, and there may be eight. */
export const RESTORE_DEADLINE_MS = 20 * 60_000;

/** On the machine, during the restore. It contains the Secrets of the cluster. */
const WORK_DIR = '/var/lib/quorate/restore';
const SNAPSHOT_PATH = `${WORK_DIR}/snapshot.db`;
const RESTORE_SCRIPT = renderScript(restoreMember, { SNAPSHOT_PATH });

/** A member of the new etcd cluster, in the words of etcd's flags. */
export interface RestoredMember {
  readonly name: string;
  readonly peerUrls: string;
  readonly cluster: string;
  readonly dataDir: string;
  /** A binary on this host, for a machine whose own may have another version. */
  readonly etcdutl?: string;
}

export interface DataSource {
  readonly meta: { readonly revision: number };
  /** On this host. Absent: the member's own database. */
  readonly snapshotPath?: string;
  readonly etcdToken: string;
  /** It is the database of a stopped member, and replaces the data that this member has. */
  readonly isDatabase?: true;
}

/** With a token of its own, the new etcd cluster rejects the members of the old one. */
export const newEtcdToken = (cluster: string): string => `${cluster}-${randomBytes(4).toString('hex')}`;

export const databaseIn = (dataDir: string): string => `${dataDir}/member/snap/db`;

/** The member must be stopped. `revision`: where it continues. */
export async function restoreData(
  ctx: Context,
  remote: Machine,
  { name, peerUrls, cluster, dataDir, etcdutl }: RestoredMember,
  { meta, snapshotPath, etcdToken, isDatabase }: DataSource,
  revision: number,
): Promise<void> {
  await remote.exec(ctx, ['install', '-d', '-m', '0700', WORK_DIR]);
  if (snapshotPath !== undefined) await remote.upload(ctx, snapshotPath, SNAPSHOT_PATH, 0o600);
  if (etcdutl !== undefined) await remote.upload(ctx, etcdutl, `${WORK_DIR}/etcdutl`, 0o700);
  const flags = [
    `--name=${name}`,
    `--initial-cluster=${cluster}`,
    `--initial-cluster-token=${etcdToken}`,
    `--initial-advertise-peer-urls=${peerUrls}`,
    `--bump-revision=${revision - meta.revision}`,
    '--mark-compacted',
  ];
  const argv = ['sh', '-c', RESTORE_SCRIPT, 'restore', revisionStamp(revision), dataDir, ...flags];
  const env = isDatabase && { DATABASE: snapshotPath === undefined ? databaseIn(dataDir) : SNAPSHOT_PATH };
  await remote.exec(ctx, argv, { timeoutMs: RESTORE_DEADLINE_MS, env });
}
