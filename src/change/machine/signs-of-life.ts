// Signs that a machine still runs. Their absence proves nothing: a network partition looks the same.
import { dirname, resolve } from 'node:path';
import { httpStatus, type KubeClient } from '../../cluster/kube/client.ts';
import type { ObservedNode } from '../../cluster/kube/types.ts';
import { runCommand } from '../../core/command.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { findByName } from '../../core/per-object.ts';
import { firstLine } from '../../core/text.ts';
import { scaled } from '../../core/time-factor.ts';
import { sleep, throwIfAborted } from '../../core/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { KUBELET_PORT } from '../../spec/ports.ts';
import type { ClusterSpec } from '../../spec/types.ts';

const CONNECT_SECONDS = 3;
/** Cloud instances take minutes to stop. */
const POWER_DEADLINE_MS = 600_000;

/** The kubelet's Lease. */
export interface Heartbeat {
  readonly renewedMs: number;
  readonly intervalMs: number;
}

/** Undefined if the node has no Lease. Throws KUBE_FAILED, API_UNREACHABLE. */
export async function readHeartbeat(kube: KubeClient, name: string): Promise<Heartbeat | undefined> {
  try {
    const { spec } = await kube.get('Lease', { namespace: 'kube-node-lease', name });
    // The kubelet renews it after a quarter of its duration.
    return {
      renewedMs: new Date(spec?.renewTime ?? 0).getTime(),
      intervalMs: (spec?.leaseDurationSeconds ?? 40) * 250,
    };
  } catch (error) {
    if (httpStatus(error) === 404) return undefined;
    throw error;
  }
}

/** Compares two readings of the Lease, because the node's clock may be wrong. */
export async function leaseSign(kube: KubeClient, name: string, before?: Heartbeat): Promise<string | undefined> {
  const now = await readHeartbeat(kube, name);
  return now?.renewedMs === before?.renewedMs ? undefined : 'its kubelet renews its Lease';
}

/** Watches the Lease for one interval, unless Kubernetes has already missed several. */
export async function watchLease(
  ctx: Context,
  kube: KubeClient,
  { name, taints }: ObservedNode,
  before?: Heartbeat,
): Promise<string | undefined> {
  if (taints.some(({ key }) => key === 'node.kubernetes.io/unreachable')) return undefined;
  const endMs = Date.now() + scaled((before?.intervalMs ?? 0) * 1.1);
  while (Date.now() < endMs) {
    await sleep(500, ctx);
    const sign = await leaseSign(kube, name, before);
    if (sign !== undefined) return sign;
  }
  return undefined;
}

/** A refused login is an answer too. */
export async function loginSign(ctx: Context, fleet: Fleet, name: string): Promise<string | undefined> {
  if (findByName(fleet.machines, name) === undefined) return undefined;
  try {
    await fleet.machine(name).exec(ctx, ['true'], { timeoutMs: 10_000, allowFailure: true });
    return 'it runs commands';
  } catch (error) {
    throwIfAborted(ctx);
    if (hasCode(error, 'MACHINE_UNREACHABLE', 'COMMAND_TIMED_OUT')) return undefined;
    if (hasCode(error, 'HOST_TOOL_MISSING')) throw error;
    return firstLine(messageOf(error));
  }
}

/** From a control plane, which no firewall keeps from the kubelet. Only a running kernel refuses a connection. */
export async function portSign(
  ctx: Context,
  fleet: Fleet,
  { name, address }: ObservedNode,
): Promise<string | undefined> {
  const connect = ['bash', '-c', 'exec 3<> "/dev/tcp/$1/$2"', 'connect', address, String(KUBELET_PORT)];
  for (const plane of fleet.controlPlanes.filter((other) => other.name !== name && address !== '')) {
    try {
      const argv = ['timeout', String(scaled(CONNECT_SECONDS)), ...connect];
      const { exitCode, stderr } = await plane.exec(ctx, argv, { allowFailure: true });
      const answers = exitCode === 0 || stderr.includes('Connection refused');
      return answers ? `${address} answers connections from ${plane.name}` : undefined;
    } catch (error) {
      throwIfAborted(ctx);
      if (!hasCode(error, 'MACHINE_UNREACHABLE')) throw error;
    }
  }
  return undefined;
}

/** Runs spec.powerOffCommand in the directory of cluster.yaml. Throws FENCE_REFUSED unless it exits with 0. */
export async function powerOff(ctx: Context, spec: ClusterSpec, node: ObservedNode): Promise<void> {
  const { powerOffCommand = [], file = 'cluster.yaml' } = spec;
  const machine = findByName(spec.machines, node.name);
  const env = {
    QUORATE_CLUSTER: spec.name,
    QUORATE_MACHINE: node.name,
    QUORATE_ADDRESS: machine?.address ?? node.address,
    QUORATE_PROVIDER_ID: machine?.providerID ?? node.providerID ?? '',
  };
  const options = { env, cwd: dirname(resolve(file)), stdin: '', timeoutMs: POWER_DEADLINE_MS };
  try {
    // The arguments may have a password, so events and errors name only the program.
    await runCommand(ctx, powerOffCommand, options, { machine: null, argv: powerOffCommand.slice(0, 1) });
  } catch (cause) {
    throwIfAborted(ctx);
    throw new QuorateError('FENCE_REFUSED', `${node.name} is not fenced: powerOffCommand failed: ${messageOf(cause)}`, {
      hint: `switch the machine off by other means, then: quorate node fence ${node.name} --confirm ${node.name}`,
      cause,
    });
  }
}
