// Waits until a changed machine works: its etcd member, API server, pods and node, several times in a row.

import { readMemberStatus } from '../../cluster/etcd/membership.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { whyNotReady } from '../../cluster/kube/probe.ts';
import { awaitsNetwork, lacksNetwork } from '../../cluster/nodes/without-network.ts';
import { readNodeHeartbeat, readNodeState } from '../../cluster/observe/read-kube.ts';
import type { KubeState } from '../../cluster/observed-kube.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import { parseTimestamp, showUnit } from '../../machines/systemd.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { isRunning } from './processes.ts';

/** As kubeadm's upgrade waits for a static pod. An API server first loads all objects into its caches. */
const HEALTHY_DEADLINE_MS = 300_000;
/** A component that crashes is up for moments in between. */
const SUCCESSES = 3;
/** Restarts after which a component counts as crash-looping. The kubelet restarts it after 10, 20 and 40 s. */
const HOPELESS_RESTARTS = 3;
/** systemd restarts a kubelet after a second, and it may have to wait for containerd. */
const HOPELESS_KUBELET_RESTARTS = 10;

/**
 * The kubelet retries a failed container after 10, 20 and 40 s. Without its API server it cannot report why, so the
 * process itself is checked.
 */
const NOT_THERE_MS = 60_000;

/** What a machine should run. Absent parts are not checked. */
export interface HealthyState {
  readonly machine: string;
  readonly etcd?: string;
  /** Digests of its static pods by name: `kube-apiserver`. */
  readonly pods?: Readonly<Record<string, string>>;
  readonly kubelet?: string;
  readonly mayLackNetwork?: true;
}

/** Throws WAIT_TIMED_OUT, or NODE_NOT_GOOD when a component keeps crashing. */
export async function waitUntilHealthy(ctx: Context, tools: Toolbox, wanted: HealthyState): Promise<void> {
  const condition = `${wanted.machine} is healthy again`;
  const isFinal = (error: unknown) => hasCode(error, 'NODE_NOT_GOOD');
  const options = { condition, deadlineMs: HEALTHY_DEADLINE_MS, intervalMs: 1_000, successes: SUCCESSES, isFinal };
  let lastSeenMs = Date.now();
  const remote = tools.fleet.machine(wanted.machine);
  const refuseCrashes = watchForCrashes(wanted);
  await waitFor(ctx, options, async () => {
    const kubelet = wanted.kubelet === undefined ? undefined : await readKubeletState(ctx, remote);
    if (kubelet !== undefined) refuseCrashingKubelet(wanted.machine, kubelet);
    if (wanted.etcd !== undefined) {
      const { version } = await readMemberStatus(ctx, remote);
      if (version !== wanted.etcd) return `its etcd member runs ${version}, not ${wanted.etcd}`;
    }
    if (wanted.pods !== undefined) {
      // The kubelet reports to this API server, so without it the API shows stale status.
      const probe = await tools.probe(ctx, remote.address);
      if (probe.ready || (await isRunning(ctx, remote, 'kube-apiserver'))) lastSeenMs = Date.now();
      if (Date.now() - lastSeenMs > scaled(NOT_THERE_MS)) {
        const seconds = scaled(NOT_THERE_MS) / 1000;
        throw new QuorateError(
          'NODE_NOT_GOOD',
          `${wanted.machine} has had no kube-apiserver process for ${seconds} s`,
          { data: { timedOut: true } },
        );
      }
      if (!probe.ready) return whyNotReady(probe);
    }
    if (wanted.pods === undefined && wanted.kubelet === undefined) return true;
    const kube = await tools.kube(ctx);
    const state = await readNodeState(kube, wanted.machine);
    refuseCrashes(state);
    const problem = kubelet === undefined ? undefined : await kubeletProblem(kube, wanted.machine, kubelet);
    return missing(tools.fleet.spec, wanted, state) ?? problem ?? true;
  });
}

interface KubeletState {
  readonly isActive: boolean;
  /** By the machine's clock, milliseconds since the Unix epoch. */
  readonly startedMs: number;
  /** Restarts by systemd since the last start by hand. */
  readonly restarts: number;
}

export async function readKubeletState(ctx: Context, remote: Machine): Promise<KubeletState> {
  const properties = ['ActiveState', 'ActiveEnterTimestamp', 'NRestarts'];
  const { stdout } = await remote.exec(ctx, showUnit('kubelet.service', properties));
  return {
    isActive: stdout.includes('ActiveState=active'),
    startedMs: parseTimestamp(/^ActiveEnterTimestamp=(.*)/m.exec(stdout)?.[1]),
    restarts: Number(/^NRestarts=(\d+)/m.exec(stdout)?.[1] ?? 0),
  };
}

function refuseCrashingKubelet(machine: string, { isActive, restarts }: KubeletState): void {
  if (isActive || restarts < HOPELESS_KUBELET_RESTARTS) return;
  throw new QuorateError('NODE_NOT_GOOD', `the kubelet of ${machine} keeps crashing (${restarts} restarts)`);
}

/**
 * A node stays Ready for 40 s after its kubelet has died, so only a lease renewed since the start counts. The kubelet
 * renews it at once, and then every 10 s.
 */
async function kubeletProblem(
  kube: KubeClient,
  machine: string,
  { isActive, startedMs }: KubeletState,
): Promise<string | undefined> {
  if (!isActive) return 'its kubelet is not running';
  if ((await readNodeHeartbeat(kube, machine)) >= startedMs) return undefined;
  return 'its kubelet has not renewed its Lease since it started';
}

function missing(
  spec: ClusterSpec,
  { machine, pods = {}, kubelet, mayLackNetwork }: HealthyState,
  state: Pick<KubeState, 'nodes' | 'staticPods'>,
): string | undefined {
  for (const [name, digest] of Object.entries(pods)) {
    const pod = state.staticPods[`${name}-${machine}`];
    if (pod === undefined) return `the API does not show ${name}-${machine}`;
    if (pod.digest !== digest) return `${name}-${machine} still runs the old manifest`;
    if (!pod.ready) return `${name}-${machine} is not ready${pod.waiting === undefined ? '' : ` (${pod.waiting})`}`;
  }
  if (kubelet === undefined) return undefined;
  const node = state.nodes.find(({ name }) => name === machine);
  if (node?.version !== kubelet) return `its kubelet reports ${node?.version ?? 'no version'}, not ${kubelet}`;
  return node.ready || awaitsNetwork(spec, node) || (mayLackNetwork && lacksNetwork(node))
    ? undefined
    : `its node is not Ready: ${node.reason ?? 'no reason given'}`;
}

/** Counts only new restarts: a leading scheduler exits whenever its API server restarts, and that adds up. */
export function watchForCrashes({ machine, pods = {} }: HealthyState): (state: Pick<KubeState, 'staticPods'>) => void {
  const before: Record<string, number> = {};
  return ({ staticPods }) => {
    for (const [name, digest] of Object.entries(pods)) {
      const pod = staticPods[`${name}-${machine}`];
      if (pod?.digest !== digest) continue;
      before[name] ??= pod.restarts;
      if (pod.waiting === undefined || pod.restarts - before[name] < HOPELESS_RESTARTS) continue;
      const how = `${pod.waiting}, ${pod.restarts} restarts`;
      throw new QuorateError('NODE_NOT_GOOD', `${name} on ${machine} keeps crashing (${how})`);
    }
  };
}
