// Declares a node dead, so that its pods start elsewhere at once. A StatefulSet's pod must never run twice, so this
// needs evidence that the machine is off.

import { mayDisrupt } from '../../cluster/etcd/quorum.ts';
import { fencedBootOf, OUT_OF_SERVICE, removeOutOfService, taintOutOfService } from '../../cluster/fencing/fence.ts';
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import { httpStatus, type KubeClient } from '../../cluster/kube/client.ts';
import { readDiskWrites } from '../../cluster/machines/disk-writes.ts';
import { observe } from '../../cluster/observe/observe.ts';
import { readNode } from '../../cluster/observe/read-node.ts';
import type { ObservedNode } from '../../cluster/observed-kube.ts';
import { drainActionFor, isMirrorPod, podName, podsOnNode } from '../../cluster/pods/pods.ts';
import { isEvictedByTaints } from '../../cluster/pods/tolerations.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { claimsOf, isOnNode, readVolumes } from '../../cluster/volumes/volumes.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { findByName } from '../../core/per-object.ts';
import { count } from '../../core/terminal/format.ts';
import { throwIfAborted, waitFor } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { describeStall, stalledDisk } from '../../node/facts/disk-writes.ts';
import { servesApi } from '../../spec/types.ts';
import { readBoot } from '../machine/boot.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { planWarning } from '../plan/warnings.ts';
import { freeLeaderLeases } from './leader-leases.ts';
import { powerSwitchesOf, trustedNow } from './power.ts';
import { type Records, readRecords } from './records.ts';
import { leaseSign, machineSigns, readHeartbeat, watchLease } from './signs-of-life.ts';
import {
  cannotSwitchOff,
  confirmHint,
  firstResponding,
  type PowerSwitch,
  switchOff,
  WrongOffError,
} from './switching.ts';
import { excludeWrongDevices, recordUnchangedBootId, recordWrong, wrongDeviceHint } from './wrong-devices.ts';

const PARALLEL = 8;
/** How long unfencing waits for a machine that is still booting. */
const RETURN_DEADLINE_MS = 300_000;
/** A wrong device may have switched off a control plane, so the API may need time to fail over. */
const FAILOVER_DEADLINE_MS = 60_000;

/** Who says that the machine is off: its power switch, or the operator. */
export type FenceEvidence = PowerSwitch['evidence'] | 'operator';

export interface FenceOptions {
  /** The operator has seen that the machine is off, so the power command is not needed. */
  readonly isKnownOff?: boolean;
  /** Called before any change; throws to decline. Without a trusted switch, a person must confirm the name. */
  readonly confirm: (
    evidence: FenceEvidence,
    pods: readonly string[],
    warnings: readonly string[],
    device?: ChosenDevice,
  ) => Promise<void>;
}

export interface ChosenDevice {
  readonly title: string;
  readonly isTrusted: boolean;
}

interface Connected {
  readonly fleet: Fleet;
  readonly kube: KubeClient;
}

/** Both as `namespace/name`. */
interface Released {
  readonly deleted: readonly string[];
  readonly freedLeases: readonly string[];
}

export interface FenceReport extends Released {
  readonly node: string;
  readonly evidence: FenceEvidence;
}

/** Idempotent. Throws FENCE_REFUSED, FENCE_DEVICE_FAILED, KUBE_FAILED, API_UNREACHABLE, and what `confirm` throws. */
export async function fenceNode(
  ctx: Context,
  { fleet, kube: connect }: Pick<Toolbox, 'fleet' | 'kube'>,
  name: string,
  { isKnownOff, confirm }: FenceOptions,
): Promise<FenceReport> {
  const kube = await connect(ctx);
  const [node, heartbeat, pods] = await Promise.all([
    readNode(kube, name),
    readHeartbeat(kube, name),
    strandedPods(kube, name),
  ]);
  // `machine kill` cuts the power of a local machine.
  const all = isKnownOff ? [] : powerSwitchesOf(fleet, node).filter(({ evidence }) => evidence !== 'driver');
  const isLocal = all.length === 0 && (await isOffByDriver(ctx, fleet, name));
  const signs = isLocal ? [] : await signsOfLife(ctx, { fleet, kube }, node, all.length > 0);
  const canStop = signs.length > 0 && all.length > 0 && findByName(fleet.machines, name) !== undefined;
  const deadDisk = canStop ? stalledDisk(await readDiskWrites(ctx, fleet, name)) : undefined;
  if (deadDisk === undefined) refuseAlive(name, signs);
  else await requireApiWithout(ctx, fleet, name);
  const { switches, device } = await chooseSwitches(ctx, kube, node, all);
  const evidence = switches[0]?.evidence ?? (isLocal ? 'driver' : 'operator');
  const ofDisk = deadDisk === undefined ? [] : [`${name} still answers, but ${describeStall(deadDisk)}`];
  await confirm(evidence, pods.map(podName), [...ofDisk, ...(await fenceWarnings(kube, name))], device);
  // The machine may have started while the operator was reading.
  if (isLocal) await isOffByDriver(ctx, fleet, name);
  else if (deadDisk === undefined) refuseAlive(name, [await leaseSign(kube, name, heartbeat)]);
  if (switches.length > 0) await cutPower(ctx, { fleet, kube }, node, { switches, hasAnswered: signs.length > 0 });
  return { node: name, evidence, ...(await releasePods(ctx, { fleet, kube }, name)) };
}

/** Deleting the pods needs the API after the power cut, and a control plane with a dead disk may still serve it. */
async function requireApiWithout(ctx: Context, fleet: Fleet, name: string): Promise<void> {
  const servers = fleet.machines.filter(servesApi);
  if (findByName(servers, name) === undefined) return;
  const observed = await observe(ctx, { ...fleet, machines: servers.filter((other) => other.name !== name) });
  const { votes } = clusterView(fleet.spec, observed);
  const { allowed, reason } = mayDisrupt({ ...votes, plannedDown: [] }, { kind: 'restart', machine: name });
  const hasServer = observed.apiServers.some(({ machine, ready }) => ready && machine !== name);
  if (allowed && hasServer) return;
  const why = hasServer ? reason : 'no other API server is ready';
  throw new QuorateError('FENCE_REFUSED', `${name} is not fenced, because the API would stop with it: ${why}`, {
    hint: 'see what to repair first: quorate diagnose',
  });
}

async function signsOfLife(
  ctx: Context,
  { fleet, kube }: Connected,
  node: ObservedNode,
  canSwitch: boolean,
): Promise<readonly string[]> {
  ctx.emit('note', { text: `checking that ${node.name} does not answer` });
  const heartbeat = await readHeartbeat(kube, node.name);
  const signs = await Promise.all([machineSigns(ctx, fleet, node, canSwitch), watchLease(ctx, kube, node, heartbeat)]);
  return signs.flat().filter((sign) => sign !== undefined);
}

/** The trusted switches if one of them responds, or else one untrusted device. Throws FENCE_DEVICE_FAILED. */
async function chooseSwitches(
  ctx: Context,
  kube: KubeClient,
  node: ObservedNode,
  all: readonly PowerSwitch[],
): Promise<{ readonly switches: readonly PowerSwitch[]; readonly device?: ChosenDevice }> {
  if (all[0]?.evidence !== 'agent') return { switches: all };
  const records = await readRecords(kube);
  const { usable: allowed, whyWrong } = excludeWrongDevices(records, node.name, all);
  if (allowed.length === 0)
    throw new QuorateError('FENCE_DEVICE_FAILED', `${node.name} is not fenced: ${whyWrong}`, {
      hint: `${confirmHint(node.name)}\nfor the device: ${wrongDeviceHint(node.name)}`,
    });
  const trusted = trustedNow(allowed, node, records);
  const responding = await firstResponding(ctx, [...trusted, ...allowed.filter((one) => !trusted.includes(one))]);
  if (typeof responding.power === 'object') throw cannotSwitchOff(node.name, responding.power.error);
  const usable = responding.switches.filter((one) => trusted.includes(one));
  const isTrusted = usable.length > 0;
  const switches = isTrusted ? usable : responding.switches.slice(0, 1);
  return {
    switches,
    device: { title: switches.map(({ title }) => title).join(' or '), isTrusted },
  };
}

/** Switches the machine off. If it still responds afterwards, the device is recorded as wrong and never used again. */
export async function cutPower(
  ctx: Context,
  cluster: Connected,
  node: ObservedNode,
  { switches, hasAnswered }: { readonly switches: readonly PowerSwitch[]; readonly hasAnswered: boolean },
): Promise<void> {
  const { name, bootId = '' } = node;
  try {
    const used = await switchOff(ctx, name, switches);
    const { deviceId } = used;
    if (deviceId !== undefined)
      await recordWithRetries(ctx, cluster, (records) => records.write('cut', name, { bootId, deviceId }));
    const signs = hasAnswered ? await signsOfLife(ctx, cluster, node, false) : [];
    if (signs.length > 0) throw new WrongOffError(name, used, signs.join('; '), 'the machine answered');
  } catch (error) {
    if (!(error instanceof WrongOffError) || error.deviceId === undefined) throw error;
    const proofs = { [error.deviceId]: error.proof };
    await recordWithRetries(ctx, cluster, (records) => recordWrong(records, name, proofs));
    throw error;
  }
}

/** Only warns if the write keeps failing, so that the caller still reports the power cut. Throws only ABORTED. */
async function recordWithRetries(
  ctx: Context,
  { kube }: Connected,
  write: (records: Records) => Promise<void>,
): Promise<void> {
  const wait = { condition: 'the result of the fence device is recorded', deadlineMs: FAILOVER_DEADLINE_MS };
  await waitFor({ ...ctx, emit: () => {} }, { ...wait, intervalMs: 1_000 }, async () => {
    await write(await readRecords(kube));
    return true;
  }).catch((error: unknown) => {
    throwIfAborted(ctx);
    ctx.emit('warning', { text: messageOf(error) });
  });
}

/** Taints the node of a machine that is off, frees its leader Leases, and deletes its pods. */
export async function releasePods(ctx: Context, cluster: Connected, name: string): Promise<Released> {
  const { kube } = cluster;
  await taintOutOfService(kube, await readNode(kube, name));
  const freedLeases = await freeLeaderLeases(ctx, cluster, name);
  // Kubernetes would delete them too, but only once the node is NotReady, and then every 20 s (podgc).
  const stranded = await strandedPods(kube, name);
  await mapLimit(stranded, PARALLEL, (pod) => forceDelete(kube, pod));
  return { deleted: stranded.map(podName), freedLeases };
}

/** `2 pods deleted, 1 leader Lease freed` */
export function describeReleased({ deleted, freedLeases }: Released): string {
  const leases = freedLeases.length === 0 ? '' : `, ${count(freedLeases.length, 'leader Lease')} freed`;
  return `${count(deleted.length, 'pod')} deleted${leases}`;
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

/** Pods that do not tolerate the taint, and Terminating pods, which wait for the dead kubelet. */
async function strandedPods(kube: KubeClient, node: string): Promise<readonly V1Pod[]> {
  return (await podsOnNode(kube, node)).filter(
    (pod) =>
      !isMirrorPod(pod) && (pod.metadata?.deletionTimestamp !== undefined || isEvictedByTaints(pod, [OUT_OF_SERVICE])),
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

export async function fenceWarnings(kube: KubeClient, node: string): Promise<readonly string[]> {
  const pods = await strandedPods(kube, node);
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
  await refuseSameBoot(ctx, { fleet: tools.fleet, kube: await tools.kube(ctx) }, name);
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

/** A machine with its old boot ID was never off. It may still have processes and mounts of pods that run elsewhere. */
async function refuseSameBoot(ctx: Context, { fleet, kube }: Connected, name: string): Promise<void> {
  const node = await readNode(kube, name);
  if (findByName(fleet.machines, name) === undefined) return;
  const { id } = await readBoot(ctx, fleet.machine(name));
  if (id !== fencedBootOf(node)) return;
  await recordUnchangedBootId(await readRecords(kube), name, id);
  throw new QuorateError('FENCE_REFUSED', `${name} stays fenced: it has not booted since it was declared off`, {
    hint: `run: quorate machine reboot ${name}; then: quorate node unfence ${name}`,
  });
}
