// Cilium's agents record connections. Upstream's `hubble` program reads them, in the pod of each agent.
import type { Readable } from 'node:stream';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import { HUBBLE_SOCKET } from '../../../node/addons/cilium/config.ts';
import { type ClusterSpec, isNode } from '../../../spec/types.ts';
import type { V1Pod } from '../../kube/api-types.ts';
import type { KubeClient } from '../../kube/client.ts';
import { connectKube } from '../../kube/connect.ts';
import { execInPod } from '../../kube/exec.ts';
import { isReady } from '../../pods/pods.ts';

const NAMESPACE = 'kube-system';
const AGENTS = 'k8s-app=cilium';
const CONTAINER = 'cilium-agent';

/** The agent of a node. */
export interface Agent {
  readonly node: string;
  /** Empty if the node has no agent pod. */
  readonly pod: string;
  /** Why the agent cannot be queried. */
  readonly trouble?: string;
}

export interface HubbleRun {
  readonly onOutput: (chunk: Buffer) => void;
  readonly stdin?: Readable;
  readonly onStart?: () => void;
  /** Timeout in milliseconds. Absent: no timeout. */
  readonly responseTimeoutMs?: number;
}

export interface Hubble {
  /** The current API client; reconnects if the last request broke it. Throws API_UNREACHABLE. */
  client(): Promise<KubeClient>;
  /** One for each node, by name. Throws HUBBLE_OFF, API_UNREACHABLE, KUBE_FAILED. */
  agents(): Promise<readonly Agent[]>;
  /** Runs `hubble`. Throws COMMAND_FAILED with its stderr, API_UNREACHABLE, KUBE_FAILED, ABORTED. */
  run(ctx: Context, agent: Agent, words: readonly string[], run: HubbleRun): Promise<void>;
}

/** Throws HUBBLE_OFF if the cluster records no flows. With `cni: none`, the owner may have installed Cilium. */
export function requireHubble({ networking: { cni, cilium } }: ClusterSpec): void {
  if (cni === 'flannel') {
    throw new QuorateError('HUBBLE_OFF', 'this cluster has flannel as its pod network, which records no connections', {
      hint: 'Cilium records connections: see docs/guides/pod-networks.md',
    });
  }
  if (cilium?.hubble === false) {
    throw new QuorateError('HUBBLE_OFF', 'cluster.yaml has networking.cilium.hubble: false', {
      hint: 'write hubble: true, and run: quorate up',
    });
  }
}

/** Connects lazily. Reconnects after a broken connection, perhaps to another API server. */
export function openHubble(ctx: Context, fleet: Fleet): Hubble {
  const nodes = fleet.spec.machines.filter(isNode).map(({ name }) => name);
  return hubbleOf(nodes, () => connectKube(ctx, fleet));
}

/** `nodes`: the nodes that should have an agent. */
export function hubbleOf(nodes: readonly string[], connect: () => Promise<KubeClient>): Hubble {
  let client: Promise<KubeClient> | undefined;
  const connected = async (): Promise<KubeClient> => {
    const before = client;
    const kube = await before?.catch(() => undefined);
    // If several callers find the client broken, only the first reconnects.
    if ((kube === undefined || kube.isBroken()) && client === before) client = connect();
    return client as Promise<KubeClient>;
  };
  return {
    client: connected,
    agents: async () => agentsOf(nodes, await readPods(await connected())),
    run: async (ctx, { pod, node }, words, run) => {
      const argv = ['hubble', `--server=unix://${HUBBLE_SOCKET}`, ...words];
      const place = { namespace: NAMESPACE, pod, container: CONTAINER };
      const { exitCode, stderr } = await execInPod(ctx, await connected(), place, argv, run);
      if (exitCode !== 0) {
        const reason = stderr || `exit code ${exitCode}`;
        throw new QuorateError('COMMAND_FAILED', `hubble on ${node}: ${reason}`, {
          data: { reason },
          hint: 'see quorate hubble observe --help',
        });
      }
    },
  };
}

async function readPods(kube: KubeClient): Promise<readonly V1Pod[]> {
  const pods = await kube.list('Pod', { namespace: NAMESPACE, labelSelector: AGENTS });
  return pods.items;
}

function agentsOf(nodes: readonly string[], pods: readonly V1Pod[]): readonly Agent[] {
  if (pods.length === 0) {
    throw new QuorateError('HUBBLE_OFF', 'no Cilium agent runs in this cluster', {
      hint: 'run: quorate health',
    });
  }
  // While an agent pod is being replaced, its node has two agent pods.
  const byNode = new Map<string, V1Pod>();
  for (const pod of pods) {
    const node = pod.spec?.nodeName;
    if (node !== undefined && (isReady(pod) || !byNode.has(node))) byNode.set(node, pod);
  }
  const all = [...new Set([...nodes, ...byNode.keys()])].sort((a, b) => a.localeCompare(b));
  return all.map((node) => {
    const pod = byNode.get(node);
    if (pod === undefined) return { node, pod: '', trouble: 'it has no agent' };
    const name = pod.metadata?.name ?? '';
    return isReady(pod) ? { node, pod: name } : { node, pod: name, trouble: 'its agent is not ready' };
  });
}
