// Ends a member's process and removes its data, once it has left etcd.
import type { Context } from '../../core/context.ts';
import type { Machine } from '../../machines/machine.ts';
import { deleteCommand } from '../../node/delete.ts';
import { ETCD_DATA_DIR, ETCD_MANIFEST, FIRST_START_PATH } from '../../node/paths.ts';
import setAside from '../../node/scripts/set-aside-member.sh';
import { awaitStopped } from '../machine/processes.ts';

/** Works for static pods and units, whether they run or not. Arguments: the files that would start it. */
const STOP_MEMBER_SCRIPT = 'systemctl disable --now etcd 2>/dev/null; rm -f "$@"; pkill -x etcd; true';

/** Idempotent. */
export async function stopEtcdMember(ctx: Context, host: Machine, data: 'set-aside' | 'rm'): Promise<void> {
  await host.exec(ctx, ['sh', '-c', STOP_MEMBER_SCRIPT, 'end-member', FIRST_START_PATH, ETCD_MANIFEST]);
  await awaitStopped(ctx, host, 'etcd');
  const keep = ['sh', '-c', setAside, 'end-member', ETCD_DATA_DIR];
  await host.exec(ctx, data === 'rm' ? deleteCommand(`${ETCD_DATA_DIR}/member`) : keep);
}
