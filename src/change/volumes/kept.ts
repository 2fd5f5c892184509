// The data of deleted local volumes, which stays on its node for storage.keepDeleted.

import { resolve } from 'node:path/posix';
import { type KubeClient, unlessMissing } from '../../cluster/kube/client.ts';
import { hasEnded } from '../../cluster/pods/pods.ts';
import type { ClaimedVolume } from '../../cluster/volumes/volumes.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { firstLine, shellJoin } from '../../core/text.ts';
import { throwIfAborted, waitFor } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { HELPER_POD, LOCAL_PATH_NAMESPACE, localPath } from '../../node/addons/local-path/local-path.ts';
import { renderScript } from '../../node/scripts/script.ts';
import { isNode } from '../../spec/types.ts';
import script from './kept-volumes.sh';
import { missingVolumes } from './missing.ts';

/** The provisioner gives a helper pod two minutes before it tries another. */
const TEARDOWN_DEADLINE_MS = 180_000;
const PURGE_TIMEOUT_MS = 3_600_000;

export interface KeptVolume {
  readonly machine: string;
  /** The name that its PersistentVolume had. */
  readonly volume: string;
  /** `namespace/name`. From the path, so a StorageClass with an unusual pathPattern gives other words. */
  readonly claim: string;
  /** Where the data was. */
  readonly path: string;
  /** Where the data is. */
  readonly keptPath: string;
  readonly deletedAt: string;
  /** Absent if counting took too long. */
  readonly bytes?: number;
  /** The claim has moved to this node, so this copy is older than its data. */
  readonly movedTo?: string;
}

export interface MachineProblem {
  readonly machine: string;
  readonly problem: string;
}

async function run(ctx: Context, host: Machine, args: readonly string[], timeoutMs?: number): Promise<string> {
  return (await host.exec(ctx, ['sh', '-c', renderScript(script), 'kept-volumes', ...args], { timeoutMs })).stdout;
}

/** Oldest first. `only`: the name of a volume. Throws MACHINE_UNREACHABLE, COMMAND_FAILED. */
export async function listKept(ctx: Context, host: Machine, only = ''): Promise<readonly KeptVolume[]> {
  const lines = (await run(ctx, host, ['list', only])).matchAll(
    /^(\d*)(?: (\S+))?\t((.*)\/[^/\n]+\/(\d+)_([^/\n]+)\/([^/\n]+))$/gm,
  );
  return [...lines].map(([, used, movedTo, keptPath = '', parent, seconds, volume = '', name = '']) => {
    const path = `${parent}/${name}`;
    const parts = name.startsWith(`${volume}_`) ? name.split('_') : path.split('/').filter((part) => part !== volume);
    const claim = parts.slice(-2).join('/');
    const deletedAt = new Date(Number(seconds) * 1000).toISOString();
    const bytes = used ? Number(used) * 1024 : undefined;
    return { machine: host.name, volume, claim, path, keptPath, deletedAt, bytes, ...(movedTo && { movedTo }) };
  });
}

/** Oldest first. `problems`: machines that may have more. Throws MACHINE_NOT_FOUND. */
export async function listAllKept(
  ctx: Context,
  fleet: Fleet,
  names: readonly string[] = fleet.spec.machines.filter(isNode).map(({ name }) => name),
): Promise<{ readonly volumes: readonly KeptVolume[]; readonly problems: readonly MachineProblem[] }> {
  const problems: MachineProblem[] = [];
  const lists = await mapLimit(names, MACHINES_AT_ONCE, (machine) =>
    listKept(ctx, fleet.machine(machine)).catch((error: unknown) => {
      throwIfAborted(ctx);
      problems.push({ machine, problem: firstLine(messageOf(error)) });
      return [];
    }),
  );
  return { volumes: lists.flat().sort((a, b) => a.deletedAt.localeCompare(b.deletedAt)), problems };
}

/** A path alone is not enough: with a pathPattern, claims of one name share it. */
export async function findKept(ctx: Context, host: Machine, volume: ClaimedVolume): Promise<KeptVolume | undefined> {
  const kept = await listKept(ctx, host, volume.name);
  return kept.filter(({ path, movedTo }) => movedTo === undefined && path === resolve('/', volume.path ?? '')).at(-1);
}

/** Idempotent. `present`: nothing is kept, and the directory is in place. Throws COMMAND_FAILED if both exist. */
export async function restoreKept(
  ctx: Context,
  host: Machine,
  volume: ClaimedVolume,
): Promise<'restored' | 'present' | 'gone'> {
  const kept = await findKept(ctx, host, volume);
  const outcome = kept && (await run(ctx, host, ['restore', kept.keptPath, kept.path])).trim();
  if (outcome === 'restored') return outcome;
  if (kept && outcome === 'occupied') {
    const message = `the data of claim ${volume.claim} cannot be moved back: ${kept.path} exists on ${host.name}`;
    const inspect = shellJoin(['quorate', 'machine', 'exec', host.name, '--', 'ls', '-la', kept.path, kept.keptPath]);
    throw new QuorateError('COMMAND_FAILED', message, { hint: `move it away if no claim uses it; see: ${inspect}` });
  }
  return (await missingVolumes(ctx, host, [volume], 'check')).length === 0 ? 'present' : 'gone';
}

/** False if the timer or a restore was faster. Throws COMMAND_FAILED if something is mounted in it. */
export async function purgeKept(ctx: Context, host: Machine, { keptPath }: KeptVolume): Promise<boolean> {
  return (await run(ctx, host, ['purge', keptPath], PURGE_TIMEOUT_MS)).trim() === 'purged';
}

/** A teardown in progress would move restored data away again. Throws WAIT_TIMED_OUT. */
export async function awaitTeardown(ctx: Context, kube: KubeClient, name: string): Promise<void> {
  if ((await teardownState(kube, name)) === true) return;
  const condition = `local-path-provisioner has finished deleting volume ${name}`;
  // The provisioner may repeat a deletion from its cache.
  const options = { condition, deadlineMs: TEARDOWN_DEADLINE_MS, intervalMs: 1_000, successes: 2 };
  await waitFor(ctx, options, () => teardownState(kube, name));
}

async function teardownState(kube: KubeClient, name: string): Promise<true | string> {
  const volume = await unlessMissing(kube.get('PersistentVolume', { name }));
  const { claimRef, persistentVolumeReclaimPolicy: policy } = volume?.spec ?? {};
  const isOurs = volume?.metadata?.annotations?.['pv.kubernetes.io/provisioned-by'] === localPath.provisioner;
  if (isOurs && policy === 'Delete' && claimRef?.uid !== undefined) {
    const reference = { name: claimRef.name ?? '', namespace: claimRef.namespace ?? '' };
    const claim = await unlessMissing(kube.get('PersistentVolumeClaim', reference));
    if (claim?.metadata?.uid !== claimRef.uid) return 'the PersistentVolume still exists; its node must be Ready';
  }
  const helper = { namespace: LOCAL_PATH_NAMESPACE, name: `${HELPER_POD}-delete-${name}` };
  const pod = await unlessMissing(kube.get('Pod', helper));
  return pod === undefined || hasEnded(pod) || `pod ${helper.namespace}/${helper.name} has not finished`;
}
