// Whether a step could start a second copy of a pod, and the evidence that the machine of the first is off.
import { isFenced } from '../../cluster/fencing/fence.ts';
import type { V1Node, V1Pod } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import type { ObservedNode } from '../../cluster/observed-kube.ts';
import { drainActionFor, isOfStatefulSet, podName, podsOnNode } from '../../cluster/pods/pods.ts';
import { claimsOf, isOnNode, readVolumes } from '../../cluster/volumes/volumes.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { abbreviateNames } from '../../core/text.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { INLINE_DISKS } from '../../node/addons/eviction/sole-writers.ts';
import { runScript } from '../../node/scripts/script.ts';
import type { Declared } from '../plan/irreversible.ts';
import { cutPower } from './fence-node.ts';
import hardwareId from './hardware-id.sh';
import { powerSwitchesOf, trustedNow } from './power.ts';
import { readRecords } from './records.ts';
import { machineSigns, readHeartbeat, watchLease } from './signs-of-life.ts';
import { firstResponding } from './switching.ts';

const SHARED_STORAGE = [...INLINE_DISKS, 'nfs', 'cephfs', 'glusterfs', 'azureFile'] as const;

/** Whether the pod's replacement would share its name or its storage. */
function isWriter(pod: V1Pod): boolean {
  if (drainActionFor(pod) === 'skip') return false;
  const hasStorage = pod.spec?.volumes?.some((volume) => SHARED_STORAGE.some((type) => type in volume));
  return isOfStatefulSet(pod) || Boolean(hasStorage) || claimsOf(pod).length > 0;
}

/**
 * The node's pods that must never run twice. A local volume keeps the replacement from starting, unless another machine
 * gets the node's name. Throws API_UNREACHABLE, KUBE_FAILED.
 */
export async function writersOn(kube: KubeClient, node: ObservedNode, isReplaced: boolean): Promise<readonly V1Pod[]> {
  const writers = (await podsOnNode(kube, node.name)).filter(isWriter);
  return isReplaced ? writers : withoutLocalVolumes(kube, node, writers);
}

/** Leaves out the pods with a volume on the node. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function withoutLocalVolumes(
  kube: KubeClient,
  node: ObservedNode,
  writers: readonly V1Pod[],
): Promise<readonly V1Pod[]> {
  if (writers.every((pod) => claimsOf(pod).length === 0)) return writers;
  const local = (await readVolumes(kube)).filter((volume) => volume.path && isOnNode(volume, node.name, node));
  return writers.filter((pod) => !local.some(({ claim }) => claimsOf(pod).includes(claim)));
}

/** What a kubelet has reported about its machine. */
export interface NodeHardware {
  readonly name: string;
  readonly bootId: string;
  readonly systemUuid: string;
}

export function hardwareOf({ metadata, status }: V1Node): NodeHardware {
  const { bootID = '', systemUUID = '' } = status?.nodeInfo ?? {};
  return { name: metadata?.name ?? '', bootId: bootID, systemUuid: systemUUID };
}

/** An empty host at a node's address may be another machine. Throws the errors of Machine.exec. */
export async function isSameHardware(
  ctx: Context,
  fleet: Fleet,
  name: string,
  nodes: readonly NodeHardware[],
): Promise<boolean> {
  const node = nodes.find((one) => one.name === name);
  const { stdout } = await runScript(ctx, fleet.machine(name), hardwareId);
  const [bootId, systemUuid] = stdout.toLowerCase().split('\n');
  // Cheap boards and cloned VMs share one UUID.
  const [owner, ...others] = nodes.filter((one) => systemUuid && one.systemUuid.toLowerCase() === systemUuid);
  return node !== undefined && ((Boolean(bootId) && node.bootId === bootId) || (owner === node && others.length === 0));
}

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function renewsLease(ctx: Context, kube: KubeClient, node: ObservedNode): Promise<boolean> {
  return (await watchLease(ctx, kube, node, await readHeartbeat(kube, node.name))) !== undefined;
}

export function stillRunsError(name: string, pods: readonly V1Pod[]): QuorateError {
  const text = `${name} still runs, and quorate cannot log in to stop ${abbreviateNames(pods.map(podName))}`;
  return new QuorateError('FENCE_REFUSED', escapeControlCharacters(text), {
    hint: `repair its login, switch it off, or move its pods: quorate node drain ${name}; then run the same command again`,
  });
}

/** Declares that a step can start pods a second time. `why`: `w1 is unreachable`. `pods`: undefined if unknown. */
export function freesPods(name: string, why: string, pods: readonly V1Pod[] | undefined, isReplaced = false): Declared {
  const which = pods === undefined ? 'a pod with a volume, or of a StatefulSet,' : abbreviateNames(pods.map(podName));
  const text = `${why}: if ${isReplaced ? 'that machine' : 'it'} still runs, ${which} can run twice and corrupt data`;
  return { effect: 'frees-pods', name, text: escapeControlCharacters(text), ...(isReplaced && { isReplaced }) };
}

/** A fenced node needs no further evidence, unless it is Ready again. */
export const isKnownOff = (node: ObservedNode): boolean => isFenced(node) && !node.ready;

/** Adds a trusted fence device, if one responds and the machine does not. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function withFenceDevice(
  ctx: Context,
  cluster: { readonly fleet: Fleet; readonly kube: KubeClient },
  node: ObservedNode,
  effect: Declared,
): Promise<Declared> {
  const { fleet, kube } = cluster;
  const devices = powerSwitchesOf(fleet, node).filter(({ evidence }) => evidence === 'agent');
  const trusted = devices.length === 0 ? [] : trustedNow(devices, node, await readRecords(kube));
  if (trusted.length === 0) return effect;
  const [{ switches }, signs] = await Promise.all([
    firstResponding(ctx, trusted),
    machineSigns(ctx, fleet, node, true),
  ]);
  if (switches.length === 0 || signs.length > 0) return effect;
  const device = switches.map(({ title }) => title).join(' or ');
  const switchOff = async (own: Context): Promise<void> => {
    own.emit('note', { text: `switching ${node.name} off with ${device}` });
    await cutPower(own, cluster, node, { switches, hasAnswered: false });
  };
  return { ...effect, device, switchOff };
}
