// Ends a member's process and removes its data, once it has left etcd.

import type { Context } from '../../core/context.ts';
import type { Machine } from '../../machines/machine.ts';
import { ETCD_DATA_DIR, ETCD_MANIFEST, FIRST_START_PATH } from '../../node/paths.ts';
import { deleteCommand } from '../../node/scripts/delete.ts';
import { runScript, scriptArgv } from '../../node/scripts/script.ts';
import { awaitStopped } from '../machine/processes.ts';
import setAside from './set-aside-member.sh';
import stopEtcdScript from './stop-etcd.sh';

/** Idempotent. */
export async function stopEtcdMember(ctx: Context, host: Machine, data: 'set-aside' | 'rm'): Promise<void> {
  await runScript(ctx, host, stopEtcdScript, [FIRST_START_PATH, ETCD_MANIFEST]);
  await awaitStopped(ctx, host, 'etcd');
  const keep = scriptArgv(setAside, [ETCD_DATA_DIR]);
  await host.exec(ctx, data === 'rm' ? deleteCommand(`${ETCD_DATA_DIR}/member`) : keep);
}
