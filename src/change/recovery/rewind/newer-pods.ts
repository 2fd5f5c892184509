// Finds the pods that the older API lacks, stops them, and releases their volumes.

import type { Observation } from '../../../cluster/observed.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { amended, hasCode, messageOf, QuorateError } from '../../../core/errors.ts';
import { escapeControlCharacters } from '../../../core/terminal/escape.ts';
import { firstLine } from '../../../core/text.ts';
import { scaled } from '../../../core/time/time-factor.ts';
import { sleep, throwIfAborted } from '../../../core/time/wait.ts';
import { type CallRuntime, withRuntime } from '../../../machines/cri.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import { CONTAINERD_SOCKET } from '../../../node/paths.ts';
import { isNode } from '../../../spec/types.ts';
import { TIERS, type Tier, tierOf } from '../../applications/stop-order.ts';
import { freesPods } from '../../fencing/second-writer.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { type NodeVolumes, readNodeVolumes, releaseMounts, unusedMounts } from './node-volumes.ts';
import type { OlderApi } from './older-api.ts';
import { graceSecondsOf, listRunningPods, podName, type RunningPod, stopPod } from './runtime-pods.ts';

export interface NodePods extends NodeVolumes {
  readonly socket: string;
  readonly pods: readonly RunningPod[];
}

export interface StoppedPod {
  readonly namespace: string;
  readonly name: string;
  readonly node: string;
}

/** Throws the errors of Machine.exec. */
export function readVolumesOfNodes(ctx: Context, fleet: Fleet, observed: Observation): Promise<readonly NodeVolumes[]> {
  return mapLimit(reachableNodes(fleet, observed), MACHINES_AT_ONCE, (name) =>
    readNodeVolumes(ctx, fleet.machine(name), observed.machines[name]?.facts?.layout.node),
  );
}

export function reachableNodes({ spec }: Fleet, { machines }: Observation): readonly string[] {
  return spec.machines.filter((machine) => isNode(machine) && machines[machine.name]?.facts).map(({ name }) => name);
}

/** Throws the errors of Machine.exec, also for a runtime that does not respond while containers run. */
export function readPodsOfNodes(ctx: Context, fleet: Fleet, observed: Observation): Promise<readonly NodePods[]> {
  return mapLimit(reachableNodes(fleet, observed), MACHINES_AT_ONCE, async (name) => {
    const { runtime, node: kubelet } = observed.machines[name]?.facts?.layout ?? {};
    const socket = runtime?.socket ?? CONTAINERD_SOCKET;
    try {
      const node = await readNodeVolumes(ctx, fleet.machine(name), kubelet);
      const pods = node.hasContainers ? await withRuntime(ctx, node.machine, socket, listRunningPods) : [];
      return { ...node, socket, pods };
    } catch (error) {
      if (!hasCode(error, 'COMMAND_FAILED', 'COMMAND_TIMED_OUT', 'COMMAND_NOT_FOUND')) throw error;
      const message = `the pods of ${name} may write to volumes, and cannot be listed: ${error.message}`;
      const lacksSocat = hasCode(error, 'COMMAND_NOT_FOUND');
      const hint = lacksSocat ? `install socat on ${name}, then run the same command again` : rebootHint(name);
      throw amended(error, { message, hint });
    }
  });
}

const rebootHint = (machine: string): string =>
  `reboot ${machine} or switch it off, then run the same command again: quorate machine exec ${machine} -- systemctl reboot`;

/** Labels of Deployments, DaemonSets and Jobs, which do not use a pod's name twice. */
const UNIQUE_NAME_LABELS = ['pod-template-hash', 'pod-template-generation', 'batch.kubernetes.io/controller-uid'];

/** Tells by its UID whether the older API has a pod on this node. One that it has yet to schedule could start twice. */
export function keptOn(older: OlderApi, { node, pods }: NodePods): (uid: string) => boolean {
  const stored = [...older.pods.values()].flatMap((pod) => (pod?.node === node ? pod.uid : []));
  const byName = pods.filter((pod) => isEncrypted(older, pod) && UNIQUE_NAME_LABELS.some((key) => key in pod.labels));
  const kept = new Set([...stored, ...byName.map(({ uid }) => uid)]);
  // The UID of a static pod is a hash.
  return (uid) => kept.has(uid) || !uid.includes('-');
}

export function isEncrypted(older: OlderApi, pod: RunningPod): boolean {
  return older.pods.has(podName(pod)) && older.pods.get(podName(pod)) === undefined;
}

export function newerPods(older: OlderApi, node: NodePods): readonly RunningPod[] {
  const isKept = keptOn(older, node);
  return node.pods.filter(({ uid }) => !isKept(uid));
}

export function describePod(pod: RunningPod, node: string): string {
  return escapeControlCharacters(`${podName(pod)} on ${node}, grace period ${graceSecondsOf(pod)} s`);
}

/** No kubelet may know the pods, or it would start them again. Throws the errors of Machine.exec. */
export async function stopNewerPods(
  ctx: Context,
  older: OlderApi,
  nodes: readonly NodePods[],
): Promise<readonly StoppedPod[]> {
  const tierAt = tiersIn(nodes);
  for (const [index, tier] of TIERS.entries())
    await mapLimit(nodes, MACHINES_AT_ONCE, async (node) => {
      const newer = newerPods(older, node);
      const due = newer.filter((pod) => tierAt(node, pod) === tier);
      if (due.length === 0 && index > 0) return;
      const later = newer.filter((pod) => TIERS.indexOf(tierAt(node, pod)) > index).map(({ uid }) => uid);
      const isKept = keptOn(older, node);
      await stopOn(ctx, node, due, (uid) => isKept(uid) || later.includes(uid));
    });
  return nodes.flatMap((one) =>
    newerPods(older, one).map(({ namespace, name }) => ({ namespace, name, node: one.node })),
  );
}

const EMPTY_API: OlderApi = {
  pods: new Map(),
  attachments: new Map(),
  volumes: new Set(),
  nodes: new Map(),
  hasWriters: false,
  databases: new Map(),
};

/** For a lost node whose kubelet is stopped. Throws CONFIRMATION_NEEDED if its pods do not stop. */
export async function stopAllPods(
  ctx: Context,
  { fleet, run }: Toolbox,
  observed: Observation,
  name: string,
): Promise<void> {
  const machines = Object.fromEntries(Object.entries(observed.machines).filter(([other]) => other === name));
  try {
    await stopNewerPods(ctx, EMPTY_API, await readPodsOfNodes(ctx, fleet, { ...observed, machines }));
  } catch (error) {
    throwIfAborted(ctx);
    const why = `the pods of ${name} cannot be stopped (${firstLine(messageOf(error))})`;
    await run.evidence.obtain(ctx, [freesPods(name, why, undefined)]);
  }
}

function tiersIn(nodes: readonly NodePods[]): (node: NodePods, pod: RunningPod) => Tier {
  const drivers = nodes.flatMap(({ pods, plugins }) =>
    pods.filter(({ containers }) => containers.some(({ id }) => plugins.includes(id))),
  );
  const namespaces = new Set(drivers.map(({ namespace }) => namespace));
  return ({ mounts }, { uid, namespace, containers }) =>
    tierOf({
      isBesideDriver: namespaces.has(namespace),
      hasClaim: mounts.some(({ pod, target }) => pod === uid && !target.includes('/volume-subpaths/')),
      ports: containers.flatMap(({ ports }) => ports.map(({ containerPort }) => containerPort)),
    });
}

const LOOKS = 20;

/** A container that has exited by itself, as in its preStop hook, is listed as running for a moment longer. */
async function stillRunning(
  ctx: Context,
  call: CallRuntime,
  stays: (uid: string) => boolean,
): Promise<readonly RunningPod[]> {
  for (let look = 1; ; look++) {
    const left = (await listRunningPods(call)).filter(({ uid }) => !stays(uid));
    if (left.length === 0 || look === LOOKS) return left;
    await sleep(scaled(250), ctx);
  }
}

async function stopOn(ctx: Context, node: NodePods, pods: readonly RunningPod[], stays: (uid: string) => boolean) {
  const { machine, socket } = node;
  try {
    if (pods.length > 0)
      await withRuntime(ctx, machine, socket, async (call) => {
        for (const pod of pods) ctx.emit('note', { text: `stopping ${describePod(pod, node.node)}` });
        await mapLimit(pods, pods.length, (pod) => stopPod(ctx, machine, call, pod));
        const left = await stillRunning(ctx, call, stays);
        if (left.length > 0) throw new QuorateError('COMMAND_FAILED', `still running: ${left.map(podName).join(', ')}`);
      });
    await releaseMounts(ctx, machine, unusedMounts(node, stays));
  } catch (error) {
    if (!hasCode(error, 'COMMAND_FAILED', 'COMMAND_TIMED_OUT')) throw error;
    throw amended(error, {
      message: `${node.node} cannot stop pods and unmount their volumes: ${error.message}`,
      hint: `the API stays down; ${rebootHint(machine.name)}`,
    });
  }
}
