// Changes the components of a running machine in a safe order.

import { basename, dirname } from 'node:path/posix';
import { isDeepStrictEqual } from 'node:util';
import { parse } from 'yaml';
import { memberDeadlineMs, readMemberStatus } from '../../cluster/etcd/membership.ts';
import type { Context } from '../../core/context.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import { filesOf } from '../../node/component.ts';
import { containerd } from '../../node/containerd/containerd.ts';
import { etcdService } from '../../node/control-plane/etcd-service.ts';
import { staticPods } from '../../node/control-plane/static-pods.ts';
import type { RenderedFile } from '../../node/file.ts';
import { kubelet } from '../../node/kubelet/kubelet.ts';
import { API_SERVER_MANIFEST, ETCD_MANIFEST, MANIFESTS_DIR } from '../../node/paths.ts';
import { specOn } from '../../spec/settings/held-workers.ts';
import { parseVersion } from '../../spec/versions/versions.ts';
import { applyHostFiles } from '../files/host/files.ts';
import { applyFileGroupDiff, type FileGroupDiff } from '../files/managed-files.ts';
import type { FileGroupInput } from '../files/node-groups.ts';
import { writeManagedFiles } from '../files/written.ts';
import { awaitOldApiServer } from '../load-balancers/external-balancer.ts';
import { awaitStopped, findPids, isRunning, stopProgram } from '../machine/processes.ts';
import { nodeVersion } from '../open/known-state.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { startWithCri } from '../software/check-cri.ts';
import { installBinaries } from '../software/software.ts';
import { requireWorkingRuntime } from '../software/try-runtime.ts';
import { removeKubeletState } from './kubelet-state.ts';
import { type MachineChange, withRestart } from './machine-change.ts';

/** Applies a change. The caller rolls back on failure. */
export async function applyChange(
  ctx: Context,
  tools: Toolbox,
  input: FileGroupInput,
  change: MachineChange,
  staleState: readonly string[] = [],
): Promise<void> {
  const { binaries, parts, dropIns = [], isResumed } = change;
  const remote = tools.fleet.machine(input.machine.name);
  // An interrupted run may have left it in its shutdown delay.
  if (input.machine.role === 'control-plane') await awaitOldApiServer(ctx, tools, remote, false);
  await installBinaries(ctx, tools, input.machine.name, input.facts, binaries);
  await applyHostFiles(ctx, tools.fleet, input.machine.name, dropIns);
  const restartsKubelet = isKubeletRestarted(parts);
  for (const { component, work } of parts) {
    if (component === staticPods) await changeStaticPods(ctx, tools, input, work, restartsKubelet);
    else if (component === containerd) {
      // containerd asks runc about running containers when it starts, so a broken runc must be found before that.
      const hasNewRunc = isResumed || binaries.some(({ name }) => name === 'runc');
      if (hasNewRunc && (await isRunning(ctx, remote, 'containerd')))
        await requireWorkingRuntime(ctx, remote, specOn(input.spec, input.machine));
      await startWithCri(ctx, remote, input, () => applyFileGroupDiff(ctx, remote, work));
      if (isResumed || binaries.length > 0) await requireWorkingRuntime(ctx, remote, specOn(input.spec, input.machine));
    } else if (component === kubelet && staleState.length > 0) {
      await removeKubeletState(ctx, remote, staleState);
      await applyFileGroupDiff(ctx, remote, withRestart(work, kubelet.units ?? []));
    } else await applyFileGroupDiff(ctx, remote, work);
  }
}

function isKubeletRestarted(parts: MachineChange['parts']): boolean {
  return parts.some(({ component, work }) => component === kubelet && work.restarts.length > 0);
}

/** The components of the control plane that applyChange stops. */
export async function stoppedComponents(
  ctx: Context,
  remote: Machine,
  input: FileGroupInput,
  { parts }: MachineChange,
): Promise<readonly string[]> {
  if (parts.some(({ component }) => component === etcdService)) return ['etcd'];
  const pods = parts.find(({ component }) => component === staticPods);
  const replaced = pods ? await replacedManifests(ctx, remote, input, pods.work, isKubeletRestarted(parts)) : [];
  const programs = replaced.map(programOf);
  return programs.includes('etcd') ? [...programs, 'kube-apiserver'] : programs;
}

/**
 * Restarting etcd breaks the local API server, and a restarted kubelet would cut its shutdown short. In both cases the
 * API server stops first. With `restartsKubelet`, the kubelet may be left stopped.
 */
async function changeStaticPods(
  ctx: Context,
  tools: Toolbox,
  input: FileGroupInput,
  work: FileGroupDiff,
  restartsKubelet: boolean,
): Promise<void> {
  const remote = tools.fleet.machine(input.machine.name);
  const replaced = await replacedManifests(ctx, remote, input, work, restartsKubelet);
  const etcd = replaced.find(({ path }) => path === ETCD_MANIFEST);
  const isApiReplaced = replaced.some(({ path }) => path === API_SERVER_MANIFEST);
  if (etcd === undefined && !(isApiReplaced && restartsKubelet)) {
    await applyFileGroupDiff(ctx, remote, work);
    return isApiReplaced ? awaitOldApiServer(ctx, tools, remote, true) : undefined;
  }
  // After a reboot without an API server, the kubelet deletes no pods (k8s.io/kubernetes pkg/kubelet/kubelet.go,
  // deletePod). An earlier run may have left the machine in this state.
  if (await isRunning(ctx, remote, 'kube-apiserver')) {
    await remote.exec(ctx, ['rm', '-f', API_SERVER_MANIFEST]);
    await awaitStopped(ctx, remote, 'kube-apiserver');
    if (restartsKubelet) await stopPods(ctx, remote, replaced);
    else if (etcd !== undefined) await replaceMember(ctx, remote, etcd);
  }
  const paths = [API_SERVER_MANIFEST, ...work.changed.map(({ path }) => path)];
  const changed = filesOf(staticPods, input).filter(({ path }) => paths.includes(path));
  await applyFileGroupDiff(ctx, remote, { ...work, changed });
}

const programOf = ({ path }: RenderedFile): string => basename(path, '.yaml');

/** A kubelet of another minor version replaces every static pod: it derives other UIDs from the same manifests. */
async function replacedManifests(
  ctx: Context,
  remote: Machine,
  input: FileGroupInput,
  { changed }: FileGroupDiff,
  restartsKubelet: boolean,
): Promise<readonly RenderedFile[]> {
  const isManifest = ({ path }: RenderedFile) => dirname(path) === MANIFESTS_DIR;
  const to = input.spec.kubernetesVersion;
  const from = nodeVersion(input.observed, remote.name) ?? to;
  if (restartsKubelet && parseVersion(from)?.minor !== parseVersion(to)?.minor)
    return filesOf(staticPods, input).filter(isManifest);
  const manifests = changed.filter(isManifest);
  const same = await Promise.all(manifests.map((manifest) => isSamePod(ctx, remote, manifest)));
  return manifests.filter((_manifest, index) => !same[index]);
}

/** A new kubelet removes old pods only once its API server responds, and until then they keep their ports. */
async function stopPods(ctx: Context, remote: Machine, manifests: readonly RenderedFile[]): Promise<void> {
  await remote.exec(ctx, ['systemctl', 'stop', 'kubelet.service'], { timeoutMs: 120_000 });
  await Promise.all(manifests.map((manifest) => stopProgram(ctx, remote, programOf(manifest))));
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
