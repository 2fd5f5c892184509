// Whether this cluster is connected to its peers, as each replica of KVStoreMesh reports it.
import { PassThrough } from 'node:stream';
import * as z from 'zod';
import type { Context } from '../../../core/context.ts';
import { hasCode } from '../../../core/errors.ts';
import { firstLine, parseJson } from '../../../core/text.ts';
import { MESH_BINARY, MESH_NAME } from '../../../node/addons/cilium/mesh-pod.ts';
import { meshOf } from '../../../spec/network/mesh.ts';
import type { ClusterSpec, MeshPeer } from '../../../spec/types.ts';
import type { KubeClient } from '../../kube/client.ts';
import { execInPod } from '../../kube/exec.ts';
import { isReady } from '../../pods/pods.ts';

export interface PeerStatus {
  readonly name: string;
  readonly state: 'connected' | 'disconnected' | 'misconfigured' | 'unknown';
  readonly detail?: string;
  /** Of a connected peer. */
  readonly nodes?: number;
  readonly globalServices?: number;
}

const remoteClusters = z.array(
  z.object({
    name: z.string(),
    ready: z.boolean().optional(),
    config: z.object({ 'cluster-id': z.number().optional() }).optional(),
    'num-nodes': z.number().optional(),
    'num-shared-services': z.number().optional(),
  }),
);

/** A string says why the replica gave no report. */
type Report = z.infer<typeof remoteClusters> | string;

/** Undefined without peers. Throws the errors of KubeClient. */
export async function inspectPeers(
  ctx: Context,
  spec: ClusterSpec,
  kube: KubeClient,
): Promise<readonly PeerStatus[] | undefined> {
  const peers = meshOf(spec)?.peers ?? [];
  if (peers.length === 0) return undefined;
  const { items } = await kube.list('Pod', { namespace: 'kube-system', labelSelector: `k8s-app=${MESH_NAME}` });
  const reports = await Promise.all(
    items.filter(isReady).map((pod) => readReport(ctx, kube, pod.metadata?.name ?? '')),
  );
  return peers.map((peer) => peerStatus(peer, reports));
}

async function readReport(ctx: Context, kube: KubeClient, pod: string): Promise<Report> {
  const chunks: Buffer[] = [];
  const argv = [MESH_BINARY, 'kvstoremesh-dbg', 'status', '-o', 'json'];
  try {
    await execInPod(ctx, kube, { namespace: 'kube-system', pod, container: 'kvstoremesh' }, argv, {
      onOutput: (chunk) => chunks.push(chunk),
      // With stdin, the command needs no shell, which the image lacks.
      stdin: new PassThrough(),
      responseTimeoutMs: 10_000,
    });
  } catch (error) {
    if (hasCode(error, 'API_UNREACHABLE', 'KUBE_FAILED')) return firstLine(error.message);
    throw error;
  }
  return remoteClusters.safeParse(parseJson(Buffer.concat(chunks).toString())).data ?? `${pod} reports no status`;
}

/** Agents use either replica, so each must be connected. */
export function peerStatus({ clusterName: name, clusterID }: MeshPeer, reports: readonly Report[]): PeerStatus {
  const seen = reports.flatMap((report) =>
    typeof report === 'string' ? [] : [report.find((one) => one.name === name)],
  );
  if (seen.length === 0)
    return { name, state: 'unknown', detail: String(reports[0] ?? `${MESH_NAME} has no ready pod`) };
  const ready = seen.filter((one) => one?.ready);
  const [first] = ready;
  if (first === undefined) return { name, state: 'disconnected' };
  if (ready.length < seen.length)
    return { name, state: 'disconnected', detail: `only ${ready.length} of ${seen.length} replicas reach it` };
  const id = first.config?.['cluster-id'] ?? 0;
  if (id !== clusterID)
    return { name, state: 'misconfigured', detail: `its clusterID is ${id}, and cluster.yaml says ${clusterID}` };
  return {
    name,
    state: 'connected',
    nodes: first['num-nodes'] ?? 0,
    globalServices: first['num-shared-services'] ?? 0,
  };
}
