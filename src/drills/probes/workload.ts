// What a drill puts into the cluster: registers, and a workload that answers HTTP on every worker.

import { imageReference } from '../../artifacts/catalog.ts';
import { httpStatus, type KubeClient } from '../../cluster/kube/client.ts';
import { awaitKube } from '../../cluster/kube/connect.ts';
import { applyObject } from '../../cluster/kube/objects.ts';
import { rolloutProblem } from '../../cluster/pods/stale-pods.ts';
import type { Context } from '../../core/context.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { KubeObject } from '../../node/object.ts';
import { type ClusterSpec, workloadMachines } from '../../spec/types.ts';
import { drillBackend } from '../backend.ts';
import { API_REGISTERS, NAMESPACE } from './api.ts';
import { removeFromEtcd } from './etcd.ts';

/** Name of the Deployment and the Service, and the label `app` of their pods. */
export const WORKLOAD = 'quorate-drill';
export const HEALTH_PATH = '/health';
/** Fixed in CoreDNS' health plugin. */
export const HEALTH_IDLE_TIMEOUT_MS = 5_000;
const LABELS = { app: WORKLOAD };
const SELECTOR = `app=${WORKLOAD}`;
/** Ports of CoreDNS' plugins. The pod may not bind ports below 1024. */
const HEALTH_PORT = 8080;
const READY_PORT = 8181;

/** All objects in creation order. Registers have no value here, so applying them keeps their current values. */
export function workloadObjects(spec: ClusterSpec, image?: string): readonly KubeObject[] {
  const named = (kind: string, name: string) => ({ apiVersion: 'v1', kind, metadata: { name, namespace: NAMESPACE } });
  const corefile = `.:1053 {\n    health :${HEALTH_PORT}\n    ready :${READY_PORT}\n}\n`;
  return [
    {
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata: { name: NAMESPACE, labels: { 'pod-security.kubernetes.io/enforce': 'restricted' } },
    },
    ...API_REGISTERS.map((name) => named('ConfigMap', name)),
    { ...named('ConfigMap', 'corefile'), data: { Corefile: corefile } },
    deployment(spec, image),
    {
      ...named('Service', WORKLOAD),
      spec: {
        type: 'NodePort',
        selector: LABELS,
        ports: [{ name: 'http', port: 80, protocol: 'TCP', targetPort: HEALTH_PORT }],
      },
    },
  ];
}

/**
 * A pod on each machine that takes workloads, at least two. Keeps the default tolerations, because drills measure how
 * soon pods leave a lost node.
 */
function deployment(spec: ClusterSpec, image: string | undefined): KubeObject {
  const machines = workloadMachines(spec).length;
  // One pod for each node also covers the zones. A constraint for zones would stop all spreading on nodes without one.
  const podAffinityTerm = { labelSelector: { matchLabels: LABELS }, topologyKey: 'kubernetes.io/hostname' };
  const onPlanes = ['CriticalAddonsOnly', 'node-role.kubernetes.io/control-plane'].map((key) => ({
    key,
    operator: 'Exists',
  }));
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: WORKLOAD, namespace: NAMESPACE, labels: LABELS },
    spec: {
      replicas: Math.max(2, machines),
      selector: { matchLabels: LABELS },
      template: {
        metadata: { labels: LABELS },
        spec: {
          ...workloadPod(spec, image),
          affinity: {
            podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm }] },
          },
          ...(machines === 0 ? { tolerations: onPlanes } : {}),
        },
      },
    },
  };
}

export function workloadPod(spec: ClusterSpec, image?: string): object {
  return {
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    terminationGracePeriodSeconds: 1,
    securityContext: { runAsNonRoot: true, runAsUser: 65532, seccompProfile: { type: 'RuntimeDefault' } },
    containers: [workloadContainer(spec, image)],
    volumes: [{ name: 'corefile', configMap: { name: 'corefile' } }],
  };
}

/** CoreDNS, because every node has its image. Its binary does not start without NET_BIND_SERVICE. */
export function workloadContainer(spec: ClusterSpec, image?: string): object {
  return {
    name: 'coredns',
    image: image ?? imageReference('coredns', spec.kubernetesVersion),
    imagePullPolicy: 'IfNotPresent',
    args: ['-conf', '/etc/coredns/Corefile'],
    ports: [{ name: 'http', containerPort: HEALTH_PORT, protocol: 'TCP' }],
    readinessProbe: { httpGet: { path: '/ready', port: READY_PORT }, periodSeconds: 1 },
    resources: { requests: { cpu: '10m', memory: '20Mi' }, limits: { memory: '100Mi' } },
    securityContext: {
      allowPrivilegeEscalation: false,
      capabilities: { drop: ['ALL'], add: ['NET_BIND_SERVICE'] },
      readOnlyRootFilesystem: true,
    },
    volumeMounts: [{ name: 'corefile', mountPath: '/etc/coredns', readOnly: true }],
  };
}

/** Pods start in seconds; a namespace that is still being removed takes longer. */
const DEADLINE_MS = 180_000;
/** For an API server that is still starting after a drill. */
const API_DEADLINE_MS = 30_000;

/** What probes need of a Toolbox. */
export interface ProbeTools {
  readonly fleet: Fleet;
  readonly kube: (ctx: Context) => Promise<KubeClient>;
}

/** Returns when all pods are ready and spread over the workers. Idempotent. Throws WAIT_TIMED_OUT. */
export async function prepareWorkload(ctx: Context, tools: ProbeTools): Promise<void> {
  const options = { condition: "the drill's workload is ready", deadlineMs: DEADLINE_MS, intervalMs: 500 };
  const { spec } = tools.fleet;
  let isApplied = false;
  let isSpread = false;
  await waitFor(ctx, options, async () => {
    const kube = await tools.kube(ctx);
    if (!isApplied && (await isBeingRemoved(kube))) return 'the namespace of an earlier drill is still terminating';
    const objects = isApplied ? [] : workloadObjects(spec, await drillBackend(spec).workloadImage?.(kube));
    for (const object of objects) await applyObject(kube, object);
    isApplied = true;
    const problem = await rolloutProblem(kube, { kind: 'Deployment', namespace: NAMESPACE, name: WORKLOAD });
    if (problem !== undefined || isSpread) return problem ?? true;
    // An earlier drill may have left all pods on one worker.
    isSpread = true;
    return spreadPods(kube, workloadMachines(spec).length);
  });
}

/** Restarts the pods if they share workers: the scheduler then spreads them. */
async function spreadPods(kube: KubeClient, workers: number): Promise<string | true> {
  const ours = { namespace: NAMESPACE, labelSelector: SELECTOR };
  const { items } = await kube.list('Pod', ours);
  const active = items.filter(({ metadata }) => metadata?.deletionTimestamp === undefined);
  const nodes = new Set(active.map(({ spec }) => spec?.nodeName));
  if (nodes.size >= Math.min(active.length, workers)) return true;
  await kube.deleteAll("restart the drill's pods", 'Pod', ours);
  return 'its pods are being spread over the workers';
}

/** The IPv4 address of the workload's pod on a node, if it has one. */
export async function workloadAddressOn(kube: KubeClient, node: string): Promise<string | undefined> {
  const { items } = await kube.list('Pod', { namespace: NAMESPACE, labelSelector: SELECTOR });
  const pod = items.find(({ metadata, spec }) => spec?.nodeName === node && !metadata?.deletionTimestamp);
  return pod?.status?.podIPs?.find(({ ip }) => !ip.includes(':'))?.ip;
}

/** A terminating namespace accepts changes, and then loses them. */
async function isBeingRemoved(kube: KubeClient): Promise<boolean> {
  const { items } = await kube.list('Namespace', { fieldSelector: `metadata.name=${NAMESPACE}` });
  return items.some(({ metadata }) => metadata?.deletionTimestamp !== undefined);
}

/**
 * Removes everything from etcd and the API. Idempotent. Connects itself, because Ctrl-C closes the connections of a
 * run. Throws ETCD_UNAVAILABLE, WAIT_TIMED_OUT, API_UNREACHABLE, KUBE_FAILED.
 */
export async function removeWorkload(ctx: Context, fleet: Fleet): Promise<void> {
  await removeFromEtcd(ctx, fleet, 'everything');
  const kube = await awaitKube(ctx, fleet, API_DEADLINE_MS);
  try {
    await kube.delete('delete the drill namespace', 'Namespace', { name: NAMESPACE });
  } catch (error) {
    // 404: not found; 409: it is being removed.
    if (![404, 409].includes(httpStatus(error) ?? 0)) throw error;
  }
}
