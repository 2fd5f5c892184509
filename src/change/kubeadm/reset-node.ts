// Deletes what Kubernetes and etcd keep on a kubeadm host.
import type { Context } from '../../core/context.ts';
import type { Machine } from '../../machines/machine.ts';
import type { Layout } from '../../node/facts/layout.ts';
import { KNOWN_DIRECTORY_ENTRIES } from '../../node/host/known-entries.ts';
import { renderScript, scriptArgv } from '../../node/scripts/script.ts';
import { KUBELET_DIR, runWithFiles } from './host.ts';
import { socketOf } from './render.ts';
import resetScript from './scripts/reset-node.sh';

/**
 * `layout`: where its data is. `more`: other files to delete. Returns the files that stay in /etc/kubernetes. Call it
 * only after the etcd member has left. Throws COMMAND_FAILED.
 */
export async function resetNode(
  ctx: Context,
  host: Machine,
  kubeadm: string,
  layout: Layout,
  more: readonly string[] = [],
): Promise<readonly string[]> {
  const { node, member, pkiDir } = layout;
  const rootDir = node?.rootDir ?? KUBELET_DIR;
  const known = [KUBELET_DIR, rootDir].map((path) => `${path} ${KNOWN_DIRECTORY_ENTRIES[KUBELET_DIR]}`);
  const script = renderScript(resetScript, { KNOWN_ENTRIES: [...new Set(known)].join('\n') });
  const places = [socketOf(layout), rootDir, pkiDir, member?.dataDir ?? '', member?.walDir ?? ''];
  const output = await runWithFiles(ctx, host, 'the reset', scriptArgv(script, [kubeadm, ...places, ...more]), []);
  return [...output.matchAll(/^kept\t(.+)$/gm)].map(([, path = '']) => path);
}
