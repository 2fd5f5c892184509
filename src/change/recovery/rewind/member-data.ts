// Gives an etcd member the data of a new etcd cluster, with a raised revision and all older revisions compacted.

import { randomBytes } from 'node:crypto';
import type { Context } from '../../../core/context.ts';
import { messageOf } from '../../../core/errors.ts';
import { lastLine } from '../../../core/text.ts';
import { throwIfAborted } from '../../../core/time/wait.ts';
import type { Machine } from '../../../machines/machine.ts';
import { renderScript, runScript } from '../../../node/scripts/script.ts';
import { TRANSFER_PORT } from '../../../spec/network/ports.ts';
import { copyPrivately, type FileOn } from '../../software/transfer/private-copy.ts';
import restoreMember from './restore-member.sh';
import { revisionStamp } from './revision.ts';

/** For reading or writing all data: a gigabyte takes half a minute on a slow disk, and there may be eight. */
export const RESTORE_DEADLINE_MS = 20 * 60_000;

/** On the machine, during the restore. It contains the Secrets of the cluster. */
const WORK_DIR = '/var/lib/quorate/restore';
export const SNAPSHOT_PATH = `${WORK_DIR}/snapshot.db`;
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
  readonly etcdToken: string;
  /** On the machine: a stopped member's database, which replaces this member's data. Absent: SNAPSHOT_PATH. */
  readonly database?: string;
}

/** With a token of its own, the new etcd cluster rejects the members of the old one. */
export const newEtcdToken = (cluster: string): string => `${cluster}-${randomBytes(4).toString('hex')}`;

export const databaseIn = (dataDir: string): string => `${dataDir}/member/snap/db`;

export async function makeWorkDirectory(ctx: Context, remote: Machine): Promise<void> {
  await remote.exec(ctx, ['install', '-d', '-m', '0700', WORK_DIR]);
}

/** From this host, to SNAPSHOT_PATH. */
export async function uploadSnapshot(ctx: Context, remote: Machine, path: string): Promise<void> {
  await makeWorkDirectory(ctx, remote);
  await remote.upload(ctx, path, SNAPSHOT_PATH, 0o600);
}

/** From one machine to SNAPSHOT_PATH on others. Returns those that have got it. Throws only ABORTED. */
export async function passSnapshot(
  ctx: Context,
  from: FileOn,
  receivers: readonly Machine[],
  sha256: string,
): Promise<readonly Machine[]> {
  const reached: Machine[] = [];
  for (const machine of receivers) {
    try {
      await makeWorkDirectory(ctx, machine);
      await copyPrivately(ctx, from, { machine, path: SNAPSHOT_PATH }, sha256);
      reached.push(machine);
    } catch (error) {
      throwIfAborted(ctx);
      const what = `${machine.name} cannot get etcd's data from port ${TRANSFER_PORT} of ${from.machine.name}`;
      ctx.emit('note', { text: `${what}, so this host sends it: ${lastLine(messageOf(error))}` });
    }
  }
  return reached;
}

/** The member must be stopped. `revision`: where it continues. */
export async function restoreData(
  ctx: Context,
  remote: Machine,
  { name, peerUrls, cluster, dataDir, etcdutl }: RestoredMember,
  { meta, etcdToken, database }: DataSource,
  revision: number,
): Promise<void> {
  if (etcdutl !== undefined) await remote.upload(ctx, etcdutl, `${WORK_DIR}/etcdutl`, 0o700);
  const flags = [
    `--name=${name}`,
    `--initial-cluster=${cluster}`,
    `--initial-cluster-token=${etcdToken}`,
    `--initial-advertise-peer-urls=${peerUrls}`,
    `--bump-revision=${revision - meta.revision}`,
    '--mark-compacted',
  ];
  const args = [revisionStamp(revision), dataDir, ...flags];
  const env = database === undefined ? undefined : { DATABASE: database };
  await runScript(ctx, remote, RESTORE_SCRIPT, args, { timeoutMs: RESTORE_DEADLINE_MS, env });
}
