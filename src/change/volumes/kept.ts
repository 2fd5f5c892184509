// The data of deleted local volumes, which stays on its node for storage.keepDeleted.

import { type KubeClient, unlessMissing } from '../../cluster/kube/client.ts';
import { hasEnded } from '../../cluster/pods/pods.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { shellJoin } from '../../core/text.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import { HELPER_POD, LOCAL_PATH_NAMESPACE, localPath } from '../../node/addons/local-path/local-path.ts';
import { runScript } from '../../node/scripts/script.ts';
import type { Copy } from './copies.ts';
import script from './kept-volumes.sh';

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

async function run(ctx: Context, host: Machine, args: readonly string[], timeoutMs?: number): Promise<string> {
  return (await runScript(ctx, host, script, args, { timeoutMs })).stdout;
}

/** Oldest first. Pure. */
export function keptOf(copies: readonly Copy[]): readonly KeptVolume[] {
  return copies
    .filter(({ state }) => state === 'kept')
    .map(({ machine, volume, claim, path, directory: keptPath, deletedAt = '', bytes, movedTo }) => {
      return { machine, volume, claim, path, keptPath, deletedAt, bytes, ...(movedTo && { movedTo }) };
    })
    .sort((a, b) => a.deletedAt.localeCompare(b.deletedAt));
}

/** Does nothing if the copy has gone. Throws COMMAND_FAILED if its path is taken. */
export async function restoreKept(ctx: Context, host: Machine, { claim, path, directory }: Copy): Promise<void> {
  if ((await run(ctx, host, ['restore', directory, path])).trim() !== 'occupied') return;
  const message = `the data of claim ${claim} cannot be moved back: ${path} exists on ${host.name}`;
  const inspect = shellJoin(['quorate', 'machine', 'exec', host.name, '--', 'ls', '-la', path, directory]);
  throw new QuorateError('COMMAND_FAILED', message, { hint: `move it away if no claim uses it; see: ${inspect}` });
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
