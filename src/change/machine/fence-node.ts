// Declares a node dead, so that its pods start elsewhere at once. A StatefulSet's pod must never run twice, so this
// needs evidence that the machine is off.
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import { httpStatus, type KubeClient } from '../../cluster/kube/client.ts';
import { fencedBootOf, OUT_OF_SERVICE, removeOutOfService, taintOutOfService } from '../../cluster/kube/fence.ts';
import { drainActionFor, MIRROR_ANNOTATION, podName, podsOnNode } from '../../cluster/kube/pods.ts';
import { readNode } from '../../cluster/kube/read-node.ts';
import type { ObservedNode } from '../../cluster/kube/types.ts';
import { claimsOf, isOnNode, readVolumes } from '../../cluster/kube/volumes.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { findByName } from '../../core/per-object.ts';
import { waitFor } from '../../core/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { type PowerSwitch, powerSwitchOf } from '../fencing/power.ts';
import { planWarning } from '../plan-warnings.ts';
import { isEvictedByTaints } from '../steps/settle-node.ts';
import type { Toolbox } from '../toolbox.ts';
import { readBoot } from './boot.ts';
import { leaseSign, machineSigns, readHeartbeat, watchLease } from './signs-of-life.ts';

const PARALLEL = 8;
/** For a machine that is booting. */
const RETURN_DEADLINE_MS = 300_000;

/** Who says that the machine is off: its power switch, or the operator. */
export type FenceEvidence = PowerSwitch['evidence'] | 'operator';

export interface FenceOptions {
  /** The operator has seen that the machine is off, so the power command is not needed. */
  readonly isKnownOff?: boolean;
  /** A local machine that runs without a sign of life is killed. Default: it is refused. */
  readonly mayKill?: boolean;
  /** Called before any change. For `operator`, it must get the evidence. Throws to decline. */
  readonly confirm: (evidence: FenceEvidence, pods: readonly string[], warnings: readonly string[]) => Promise<void>;
}

export interface FenceReport {
  readonly node: string;
  readonly evidence: FenceEvidence;
  /** As `namespace/name`. */
  readonly deleted: readonly string[];
}

/** Idempotent. Throws FENCE_REFUSED, FENCE_DEVICE_FAILED, KUBE_FAILED, API_UNREACHABLE, and what `confirm` throws. */
export async function fenceNode(
  ctx: Context,
  { fleet, kube: connect }: Pick<Toolbox, 'fleet' | 'kube'>,
  name: string,
  { isKnownOff, mayKill, confirm }: FenceOptions,
): Promise<FenceReport> {
  const kube = await connect(ctx);
  const [node, heartbeat, pods] = await Promise.all([
    readNode(kube, name),
    readHeartbeat(kube, name),
    strandedPods(kube, name),
  ]);
  const found = isKnownOff ? undefined : powerSwitchOf(fleet, node);
  const power = found?.evidence === 'driver' && !mayKill ? undefined : found;
  const isLocal = power === undefined && (await isOffByDriver(ctx, fleet, name));
  const evidence = power?.evidence ?? (isLocal ? 'driver' : 'operator');
  if (!isLocal) {
    ctx.emit('note', { text: `checking that ${name} does not answer` });
    const signs = [machineSigns(ctx, fleet, node, power !== undefined), watchLease(ctx, kube, node, heartbeat)];
    refuseAlive(name, (await Promise.all(signs)).flat());
  }
  await confirm(evidence, pods.map(podName), await warningsOf(kube, pods));
  // The machine may have started while the operator was reading.
  if (isLocal) await isOffByDriver(ctx, fleet, name);
  else refuseAlive(name, [await leaseSign(kube, name, heartbeat)]);
  await power?.off(ctx);
  await taintOutOfService(kube, await readNode(kube, name));
  // Kubernetes would delete them too, but only once the node is NotReady, and then every 20 s (podgc).
  const stranded = await strandedPods(kube, name);
  await mapLimit(stranded, PARALLEL, (pod) => forceDelete(kube, pod));
  return { node: name, evidence, deleted: stranded.map(podName) };
}

/** False if quorate does not control the machine's power. Throws FENCE_REFUSED if any of its processes runs. */
async function isOffByDriver(ctx: Context, { provider, spec }: Fleet, name: string): Promise<boolean> {
  const status = findByName(await provider?.status(ctx, spec), name);
  if (status === undefined) return false;
  if ((status.state === 'stopped' || status.state === 'absent') && status.detail === undefined) return true;
  throw new QuorateError('FENCE_REFUSED', `${name} is not fenced: ${status.detail ?? 'its machine is running'}`, {
    hint: `to move the pods of a running node: quorate node drain ${name}; to cut its power first: quorate machine kill ${name}`,
  });
}

function refuseAlive(name: string, signs: readonly (string | undefined)[]): void {
  const found = signs.filter((sign) => sign !== undefined);
  if (found.length === 0) return;
  throw new QuorateError('FENCE_REFUSED', `${name} is not fenced, because it still answers: ${found.join('; ')}`, {
    hint: `switch the machine off first; or move the pods of a running node: quorate node drain ${name}`,
    data: { node: name, signs: found },
  });
}

/** Pods that do not tolerate the taint, and those that wait for the kubelet to confirm their end. */
async function strandedPods(kube: KubeClient, node: string): Promise<readonly V1Pod[]> {
  return (await podsOnNode(kube, node)).filter(
    (pod) =>
      pod.metadata?.annotations?.[MIRROR_ANNOTATION] === undefined &&
      (pod.metadata?.deletionTimestamp !== undefined || isEvictedByTaints(pod, [OUT_OF_SERVICE])),
  );
}

/** The UID protects the replacement of a StatefulSet's pod, which has the same name. */
async function forceDelete(kube: KubeClient, pod: V1Pod): Promise<void> {
  const { name = '', namespace = '', uid } = pod.metadata ?? {};
  const body = { gracePeriodSeconds: 0, preconditions: { uid } };
  try {
    await kube.delete(`delete pod ${podName(pod)}`, 'Pod', { name, namespace }, body);
  } catch (error) {
    if (![404, 409].includes(httpStatus(error) ?? 0)) throw error;
  }
}

async function warningsOf(kube: KubeClient, pods: readonly V1Pod[]): Promise<readonly string[]> {
  const bare = pods.filter((pod) => drainActionFor(pod) === 'unmanaged').map(podName);
  const bound = await planWarning(
    "the pods' volumes",
    async () => {
      const volumes = pods.some((pod) => claimsOf(pod).length > 0) ? await readVolumes(kube) : [];
      const isLocal = (pod: V1Pod) =>
        volumes.some((volume) => claimsOf(pod).includes(volume.claim) && isOnNode(volume, pod.spec?.nodeName ?? ''));
      return pods.filter(isLocal);
    },
    (found) =>
      `these pods have a volume on the node, and stay Pending until it returns: ${found.map(podName).join(', ')}`,
  );
  return [
    ...(bare.length === 0 ? [] : [`these pods have no controller, and are not recreated: ${bare.join(', ')}`]),
    ...bound.flatMap((detail) => (typeof detail === 'object' && 'warning' in detail ? [detail.warning] : [])),
  ];
}

/**
 * Removes the taint once the node is Ready after a new boot, without any of its former pods. Throws FENCE_REFUSED,
 * WAIT_TIMED_OUT.
 */
export async function unfenceNode(ctx: Context, tools: Pick<Toolbox, 'fleet' | 'kube'>, name: string): Promise<void> {
  await refuseSameBoot(ctx, tools.fleet, await readNode(await tools.kube(ctx), name));
  const wait = { condition: `${name} can take pods again`, deadlineMs: RETURN_DEADLINE_MS, intervalMs: 1_000 };
  await waitFor(ctx, wait, async () => {
    const kube = await tools.kube(ctx);
    const node = await readNode(kube, name);
    if (node.bootId === fencedBootOf(node)) return 'its kubelet has not reported a new boot';
    if (!node.ready) return `its node is not Ready: ${node.reason}`;
    const left = await strandedPods(kube, name);
    return left.length === 0 || `it still has ${left.map(podName).join(', ')}`;
  });
  await removeOutOfService(await tools.kube(ctx), name);
}

/** Such a machine was never off. It may still have processes and mounts of pods that run elsewhere. */
async function refuseSameBoot(ctx: Context, fleet: Fleet, node: ObservedNode): Promise<void> {
  const { name } = node;
  if (findByName(fleet.machines, name) === undefined) return;
  if ((await readBoot(ctx, fleet.machine(name))).id !== fencedBootOf(node)) return;
  throw new QuorateError('FENCE_REFUSED', `${name} stays fenced: it has not booted since it was declared off`, {
    hint: `run: quorate machine reboot ${name}; then: quorate node unfence ${name}`,
  });
}
