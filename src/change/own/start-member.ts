// Starts a machine's etcd member alone. An API server next to a member that cannot serve yet would only fail.
import type { Context } from '../../core/context.ts';
import { filesOf } from '../../node/component.ts';
import { etcdService } from '../../node/control-plane/etcd-service.ts';
import { staticPods } from '../../node/control-plane/static-pods.ts';
import { kubelet } from '../../node/kubelet/kubelet.ts';
import { ETCD_MANIFEST } from '../../node/paths.ts';
import { runScript } from '../../node/scripts/script.ts';
import { applyFileGroupDiff, diffFileGroup } from '../files/managed-files.ts';
import { type FileGroupInput, fileGroupOf } from '../files/node-groups.ts';
import { writeManagedFiles } from '../files/written.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import startEtcdScript from './start-etcd.sh';

/** Returns once the member has been started, not when it serves. */
export async function startMemberAlone(
  ctx: Context,
  tools: Pick<Toolbox, 'fleet'>,
  input: FileGroupInput,
): Promise<void> {
  const remote = tools.fleet.machine(input.machine.name);
  if (input.machine.role === 'etcd') {
    const work = diffFileGroup(input.facts, fileGroupOf(etcdService, input));
    if (work) await applyFileGroupDiff(ctx, remote, { ...work, idle: [], restarts: [] });
    // Without --no-block, systemd would wait for the member to join. The caller waits instead.
    await runScript(ctx, remote, startEtcdScript);
    return;
  }
  await writeManagedFiles(
    ctx,
    remote,
    filesOf(staticPods, input).filter(({ path }) => path === ETCD_MANIFEST),
  );
  const work = diffFileGroup(input.facts, fileGroupOf(kubelet, input));
  if (work) await applyFileGroupDiff(ctx, remote, work);
}
