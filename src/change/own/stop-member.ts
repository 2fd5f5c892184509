// Ends a member's process and removes its data, once it has left etcd.
import type { Context } from '../../core/context.ts';
import type { Machine } from '../../machines/machine.ts';
import { deleteCommand } from '../../node/delete.ts';
import { ETCD_DATA_DIR, ETCD_MANIFEST, FIRST_START_PATH } from '../../node/paths.ts';
import setAside from '../../node/scripts/set-aside-member.sh';
import stopEtcdScript from '../../node/scripts/stop-etcd.sh';
import { awaitStopped } from '../machine/processes.ts';

/** Idempotent. */
export async function stopEtcdMember(ctx: Context, host: Machine, data: 'set-aside' | 'rm'): Promise<void> {
  await host.exec(ctx, ['sh', '-c', stopEtcdScript, 'end-member', FIRST_START_PATH, ETCD_MANIFEST]);
  await awaitStopped(ctx, host, 'etcd');
  const keep = ['sh', '-c', setAside, 'end-member', ETCD_DATA_DIR];
  await host.exec(ctx, data === 'rm' ? deleteCommand(`${ETCD_DATA_DIR}/member`) : keep);
}
