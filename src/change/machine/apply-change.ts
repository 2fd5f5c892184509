// Changes the components of a running machine in a safe order.

import { isDeepStrictEqual } from 'node:util';
import { parse } from 'yaml';
import { readEtcd } from '../../cluster/etcd/etcdctl.ts';
import { memberDeadlineMs, moveLeader, readMemberStatus } from '../../cluster/etcd/membership.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { waitFor } from '../../core/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import { filesOf } from '../../node/component.ts';
import { etcdService } from '../../node/components/etcd-service.ts';
import { kubelet } from '../../node/components/kubelet.ts';
import { staticPods } from '../../node/components/static-pods.ts';
import type { RenderedFile } from '../../node/file.ts';
import { API_SERVER_MANIFEST, ETCD_MANIFEST } from '../../node/paths.ts';
import { applyFileGroupDiff, type FileGroupDiff } from '../files/managed-files.ts';
import type { FileGroupInput } from '../files/node-groups.ts';
import { writeManagedFiles } from '../files/written.ts';
import { installBinaries } from '../steps/software.ts';
import type { Toolbox } from '../toolbox.ts';
import { letFinish } from './external-balancer.ts';
import { removeKubeletState } from './kubelet-state.ts';
import { type MachineChange, withRestart } from './machine-change.ts';
import { findPids, isRunning, runningApiServer, stopDeadlineMs } from './processes.ts';

/** Applies a change. The caller rolls back on failure. */
export async function applyChange(
  ctx: Context,
  tools: Toolbox,
  input: FileGroupInput,
  { binaries, parts }: MachineChange,
  staleState: readonly string[] = [],
): Promise<void> {
  const remote = tools.fleet.machine(input.machine.name);
  // An interrupted run may have left it in its shutdown delay.
  if (input.machine.role === 'control-plane') await letFinish(ctx, tools, remote, false);
  await installBinaries(ctx, tools, input.machine.name, input.facts, binaries);
  for (const { component, work } of parts) {
    if (component === etcdService) await handOverLeadership(ctx, remote);
    if (component === staticPods) await changeStaticPods(ctx, tools, input, work);
    else if (component === kubelet && staleState.length > 0) {
      await removeKubeletState(ctx, remote, staleState);
      await applyFileGroupDiff(ctx, remote, withRestart(work, kubelet.units ?? []));
    } else await applyFileGroupDiff(ctx, remote, work);
  }
}

/**
 * Restarting etcd breaks the local API server, so the API server stops first and starts once the member serves. The
 * kubelet replaces other pods by itself.
 */
async function changeStaticPods(
  ctx: Context,
  tools: Toolbox,
  input: FileGroupInput,
  work: FileGroupDiff,
): Promise<void> {
  const remote = tools.fleet.machine(input.machine.name);
  const etcd = work.changed.find(({ path }) => path === ETCD_MANIFEST);
  if (etcd === undefined || (await isSamePod(ctx, remote, etcd))) return replacePods(ctx, tools, remote, work);
  const changed = new Set(work.changed.map(({ path }) => path));
  const rest = filesOf(staticPods, input).filter(
    ({ path }) => path === API_SERVER_MANIFEST || (path !== ETCD_MANIFEST && changed.has(path)),
  );
  await handOverLeadership(ctx, remote);
  // After a reboot without an API server, the kubelet deletes no pods (k8s.io/kubernetes pkg/kubelet/kubelet.go,
  // deletePod). An earlier run may have left the machine in this state.
  if (!(await isRunning(ctx, remote, 'kube-apiserver'))) return writeManagedFiles(ctx, remote, [etcd, ...rest]);
  await remote.exec(ctx, ['rm', '-f', API_SERVER_MANIFEST]);
  await awaitStopped(ctx, remote, 'kube-apiserver');
  await replaceMember(ctx, remote, etcd);
  await writeManagedFiles(ctx, remote, rest);
}

async function replacePods(ctx: Context, tools: Toolbox, remote: Machine, work: FileGroupDiff): Promise<void> {
  const api = work.changed.find(({ path }) => path === API_SERVER_MANIFEST);
  const isReplaced = api !== undefined && !(await isSamePod(ctx, remote, api));
  await applyFileGroupDiff(ctx, remote, work);
  if (isReplaced) await letFinish(ctx, tools, remote, true);
}

/** True when only mode or formatting differ. The kubelet then replaces nothing. */
async function isSamePod(ctx: Context, remote: Machine, { path, content }: RenderedFile): Promise<boolean> {
  const former = await remote.readFile(ctx, path);
  if (former === undefined) return false;
  try {
    return isDeepStrictEqual(parse(Buffer.from(former).toString()), parse(Buffer.from(content).toString()));
  } catch {
    return false;
  }
}

async function replaceMember(ctx: Context, remote: Machine, manifest: RenderedFile): Promise<void> {
  const before = await findPids(ctx, remote, 'etcd');
  // etcd reads its whole database at startup.
  const deadlineMs = await memberDeadlineMs(ctx, remote);
  await writeManagedFiles(ctx, remote, [manifest]);
  const condition = `the etcd member of ${remote.name} has been replaced and answers`;
  await waitFor(ctx, { condition, deadlineMs, intervalMs: 500 }, async () => {
    const now = await findPids(ctx, remote, 'etcd');
    if (now === '') return 'etcd is not running';
    if (now === before) return 'the old etcd process is still running';
    const { knowsLeader } = await readMemberStatus(ctx, remote);
    return knowsLeader || 'the member has no leader';
  });
}

export async function awaitStopped(ctx: Context, remote: Machine, program: string): Promise<void> {
  const condition = `${program} on ${remote.name} has stopped`;
  const server = program === 'kube-apiserver' ? await runningApiServer(ctx, remote) : undefined;
  await waitFor(ctx, { condition, deadlineMs: stopDeadlineMs(server), intervalMs: 500 }, async () =>
    (await findPids(ctx, remote, program)) === '' ? true : 'still finishing its requests',
  );
}

/** Kills a component that has no clients. The kubelet may restart it once before noticing that the manifest is gone. */
export async function killProgram(ctx: Context, remote: Machine, program: string): Promise<void> {
  const condition = `${program} on ${remote.name} is gone`;
  await waitFor(ctx, { condition, deadlineMs: stopDeadlineMs(), intervalMs: 200 }, async () => {
    await remote.exec(ctx, ['pkill', '-KILL', '-x', program.slice(0, 15)], { allowFailure: true });
    return (await findPids(ctx, remote, program)) === '' ? true : 'the process is still running';
  });
}

/** Stopping the leader causes an election and a second without writes. A leadership transfer does not. */
export async function handOverLeadership(ctx: Context, remote: Machine): Promise<void> {
  try {
    const own = await readMemberStatus(ctx, remote);
    if (!own.leads) return;
    const { members } = await readEtcd(ctx, [remote]);
    const heir = members.find(({ id, isLearner, status }) => id !== own.id && !isLearner && status !== undefined);
    if (heir !== undefined) await moveLeader(ctx, remote, heir.id);
  } catch (error) {
    if (ctx.signal.aborted) throw error;
    ctx.emit('note', { text: `${remote.name}: cannot transfer etcd leadership: ${messageOf(error)}` });
  }
}
