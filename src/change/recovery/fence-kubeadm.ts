// Stops a control plane or etcd member of a kubeadm cluster, and deletes nothing.
import type { Context } from '../../core/context.ts';
import type { Machine } from '../../machines/machine.ts';
import type { MemberLayout } from '../../node/facts/layout.ts';
import { runScript } from '../../node/scripts/script.ts';
import { hasLevel } from '../../spec/owners.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import script from './fence-kubeadm.sh';

/** Holds the owner's files that a restore or recovery has replaced or removed, in one directory for each run. */
export const REPLACED_FILES_DIR = '/var/lib/quorate/before-restore';

export function replacedFilesDir(nowMs: number = Date.now()): string {
  return `${REPLACED_FILES_DIR}/${new Date(nowMs).toISOString().replace(/[-:]|\.\d+/g, '')}`;
}

/** How a machine that has left etcd returns. */
export function rejoinAdvice(spec: ClusterSpec, { name, role }: Pick<MachineSpec, 'name' | 'role'>): string {
  if (role === 'etcd') return `${name} has to join etcd again: etcdctl member add, then start it without data`;
  return hasLevel(spec, 'manage')
    ? `${name} has to join again: quorate machine replace ${name}`
    : `${name} has to join again: run kubeadm reset there, then kubeadm join --control-plane`;
}

/** etcdutl reads all data for its revision. */
const TIMEOUT_MS = 20 * 60_000;

/**
 * Moves its manifests to `savedDir` and its data aside. `member`: one whose directories must be free too. Returns the
 * revisions that the script prints.
 */
export async function fenceKubeadmMachine(
  ctx: Context,
  machine: Machine,
  savedDir: string = replacedFilesDir(),
  member?: MemberLayout,
): Promise<string> {
  const args = [savedDir, member?.dataDir ?? '', member?.walDir ?? ''];
  return (await runScript(ctx, machine, script, args, { timeoutMs: TIMEOUT_MS })).stdout;
}
