// Signs that a machine still runs. Their absence proves nothing: a network partition looks the same.

import { isUnreachable } from '../../cluster/fencing/fence.ts';
import { type KubeClient, unlessMissing } from '../../cluster/kube/client.ts';
import type { ObjectOf } from '../../cluster/kube/kinds.ts';
import type { ObservedNode } from '../../cluster/observed-kube.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { findByName } from '../../core/per-object.ts';
import { withOwnSignal } from '../../core/processes/own-signal.ts';
import { firstLine } from '../../core/text.ts';
import { scaled, timeoutSignal } from '../../core/time/time-factor.ts';
import { sleep, throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { scriptArgv } from '../../node/scripts/script.ts';
import { KUBELET_PORT } from '../../spec/network/ports.ts';
import probeKubeletPortScript from './probe-kubelet-port.sh';

const CONNECT_SECONDS = 3;
/** Long enough for a second SYN. */
const BRIEF_SECONDS = 2;
const ASK_DEADLINE_MS = 10_000;
/** The exit code of timeout(1). */
const TIMED_OUT = 124;

export const NODE_LEASES = 'kube-node-lease';
export const RENEWS_LEASE = 'its kubelet renews its Lease';

/** The kubelet's Lease. */
export interface Heartbeat {
  readonly renewedMs: number;
  readonly intervalMs: number;
}

function heartbeatOf({ spec }: ObjectOf<'Lease'>): Heartbeat {
  // The kubelet renews it after a quarter of its duration.
  return { renewedMs: new Date(spec?.renewTime ?? 0).getTime(), intervalMs: (spec?.leaseDurationSeconds ?? 40) * 250 };
}

/** Undefined if the node has no Lease. Throws KUBE_FAILED, API_UNREACHABLE. */
export async function readHeartbeat(kube: KubeClient, name: string): Promise<Heartbeat | undefined> {
  const lease = await unlessMissing(kube.get('Lease', { namespace: NODE_LEASES, name }));
  return lease && heartbeatOf(lease);
}

/** By node. Throws KUBE_FAILED, API_UNREACHABLE. */
export async function readHeartbeats(kube: KubeClient): Promise<ReadonlyMap<string, Heartbeat>> {
  const { items } = await kube.list('Lease', { namespace: NODE_LEASES });
  return new Map(items.map((lease) => [lease.metadata?.name ?? '', heartbeatOf(lease)]));
}

/** Compares two readings of the Lease, because the node's clock may be wrong. */
export async function leaseSign(kube: KubeClient, name: string, before?: Heartbeat): Promise<string | undefined> {
  const now = await readHeartbeat(kube, name);
  return now?.renewedMs === before?.renewedMs ? undefined : RENEWS_LEASE;
}

/** Watches the Lease for one interval, unless Kubernetes has already marked the node unreachable. */
export async function watchLease(
  ctx: Context,
  kube: KubeClient,
  node: ObservedNode,
  before?: Heartbeat,
): Promise<string | undefined> {
  if (isUnreachable(node)) return undefined;
  const endMs = Date.now() + scaled((before?.intervalMs ?? 0) * 1.1);
  while (Date.now() < endMs) {
    await sleep(500, ctx);
    const sign = await leaseSign(kube, node.name, before);
    if (sign !== undefined) return sign;
  }
  return undefined;
}

/**
 * The signs of life from a login and from the kubelet's port. The kernel of a hung machine still accepts connections.
 * With `canSwitch` that is no sign, because the power is cut before any pod is deleted.
 */
export async function machineSigns(
  ctx: Context,
  fleet: Fleet,
  node: ObservedNode,
  canSwitch: boolean,
): Promise<readonly string[]> {
  const planes = probersOf(fleet, node);
  const probes = Promise.all(planes.map((plane) => probeKubeletPort(ctx, plane, node.address, CONNECT_SECONDS)));
  // Commands reach a local machine even while it is partitioned or frozen, so its port must accept connections first.
  const login = fleet.provider
    ? probes.then((all) => (all.includes('accepts') ? logindSign(ctx, fleet, node.name) : undefined))
    : loginSign(ctx, fleet, node.name, ['true']);
  const [replies, ofLogin] = await Promise.all([probes, login]);
  const plane = planes[replies.findIndex((reply) => reply === 'responds' || (reply === 'accepts' && !canSwitch))];
  return [ofLogin, plane && portSign(node, plane)].filter((sign) => sign !== undefined);
}

/**
 * For a machine that its device reports as off, so every reply counts. `witnesses`: how many control planes have
 * probed it without a reply.
 */
export async function briefSigns(
  ctx: Context,
  fleet: Fleet,
  node: ObservedNode,
): Promise<{ readonly signs: readonly string[]; readonly witnesses: number }> {
  const planes = probersOf(fleet, node);
  const [replies, ofLogin] = await Promise.all([
    Promise.all(planes.map((plane) => probeKubeletPort(ctx, plane, node.address, BRIEF_SECONDS))),
    fleet.provider ? undefined : briefLoginSign(ctx, fleet, node.name),
  ]);
  const plane = planes[replies.findIndex((reply) => reply === 'responds' || reply === 'accepts')];
  return {
    signs: [ofLogin, plane && portSign(node, plane)].filter((sign) => sign !== undefined),
    witnesses: replies.filter((reply) => reply === 'no-reply').length,
  };
}

/** A command's timeout starts only after the login, and a login to a dead host takes 10 s to fail. */
function briefLoginSign(ctx: Context, fleet: Fleet, name: string): Promise<string | undefined> {
  const signals = [ctx.signal, timeoutSignal(BRIEF_SECONDS * 1000)];
  const sign = withOwnSignal(signals, (signal) => loginSign({ ...ctx, signal }, fleet, name, ['true']));
  const givenUp = sleep(scaled(BRIEF_SECONDS * 1000), ctx).then(() => undefined);
  // It can wait for the login of another task, which its signal does not end.
  return Promise.race([
    sign.catch((error: unknown) => (hasCode(error, 'ABORTED') ? givenUp : Promise.reject(error))),
    givenUp,
  ]);
}

function probersOf({ controlPlanes }: Fleet, node: ObservedNode): readonly Machine[] {
  return controlPlanes.filter(({ name }) => name !== node.name && node.address !== '');
}

const portSign = ({ address }: ObservedNode, { name }: Machine): string =>
  `${address} answers connections from ${name}`;

/** Stands in for an SSH login on a local machine: both hang if logind hangs. */
function logindSign(ctx: Context, fleet: Fleet, name: string): Promise<string | undefined> {
  return loginSign(ctx, fleet, name, ['loginctl', 'list-sessions'], CONNECT_SECONDS * 1000);
}

/** A refused login is a sign of life too. */
async function loginSign(
  ctx: Context,
  fleet: Fleet,
  name: string,
  argv: readonly string[],
  timeoutMs: number = ASK_DEADLINE_MS,
): Promise<string | undefined> {
  if (findByName(fleet.machines, name) === undefined) return undefined;
  try {
    await fleet.machine(name).exec(ctx, argv, { timeoutMs, allowFailure: true });
    return 'it runs commands';
  } catch (error) {
    throwIfAborted(ctx);
    if (hasCode(error, 'MACHINE_UNREACHABLE', 'COMMAND_TIMED_OUT')) return undefined;
    if (hasCode(error, 'HOST_TOOL_MISSING')) throw error;
    return firstLine(messageOf(error));
  }
}

/**
 * Runs on a control plane, which firewalls let through. A refused connection shows that the kernel runs. Undefined if
 * the probe itself has failed.
 */
async function probeKubeletPort(
  ctx: Context,
  plane: Machine,
  address: string,
  seconds: number,
): Promise<'responds' | 'accepts' | 'no-reply' | undefined> {
  const probe = scriptArgv(probeKubeletPortScript, [address, `${KUBELET_PORT}`]);
  const argv = ['timeout', String(scaled(seconds)), ...probe];
  try {
    const options = { allowFailure: true, timeoutMs: ASK_DEADLINE_MS };
    const { exitCode, stdout, stderr } = await plane.exec(ctx, argv, options);
    if (exitCode === 0 || stderr.includes('Connection refused')) return 'responds';
    if (stdout.includes('connected')) return 'accepts';
    return exitCode === TIMED_OUT || stderr.includes('No route to host') ? 'no-reply' : undefined;
  } catch (error) {
    throwIfAborted(ctx);
    if (!(error instanceof QuorateError) || error.code === 'HOST_TOOL_MISSING') throw error;
    // A control plane that is down, or has a new host key, must not keep other nodes from being fenced.
    return undefined;
  }
}
