// The drill's workload as an application's users reach it: at a LoadBalancer address, through the gateway, or as the
// only pod of a StatefulSet.
import type { V1Pod, V1Service } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { applyObject } from '../../cluster/kube/objects.ts';
import { isReady } from '../../cluster/pods/pods.ts';
import type { Context } from '../../core/context.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { findByName } from '../../core/per-object.ts';
import { waitFor } from '../../core/time/wait.ts';
import { GATEWAY_LABELS, GATEWAY_NAME, GATEWAY_NAMESPACE } from '../../node/addons/gateway/gateway.ts';
import { METALLB_NAMESPACE } from '../../node/addons/metallb/metallb.ts';
import type { KubeObject } from '../../node/object.ts';
import { type ClusterSpec, workloadMachines } from '../../spec/types.ts';
import type { ApplicationKind } from '../scenarios/scenario.ts';
import { NAMESPACE } from './api.ts';
import { connectionPerRequestClient, dialTcp } from './http1.ts';
import { OPERATION_DEADLINE_MS } from './operation.ts';
import type { Series } from './ticker.ts';
import { HEALTH_PATH, type ProbeTools, WORKLOAD, workloadPod } from './workload.ts';

/** Twenty requests a second. */
const INTERVAL_MS = 50;
const DEADLINE_MS = 180_000;
const HOST = 'quorate-drill.invalid';
const BALANCED = `${WORKLOAD}-balanced`;
const STATEFUL = `${WORKLOAD}-stateful`;
const PORTS = [{ name: 'http', port: 80, protocol: 'TCP', targetPort: 'http' }];

export interface Application {
  /** The node that the client depends on. */
  readonly node: string;
  readonly address: string;
  readonly port: number;
}

interface Kind {
  objects(spec: ClusterSpec): readonly KubeObject[];
  /** A text says why it cannot be reached yet. */
  find(kube: KubeClient, spec: ClusterSpec): Promise<Application | string>;
}

const named = (name: string) => ({ name, namespace: NAMESPACE });
const service = (name: string, spec: object): KubeObject => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: named(name),
  spec: { ...spec, ports: PORTS },
});

/** With the policy Cluster, the next node would send its share to the dead node's pod until that is NotReady. */
const balanced: Kind = {
  objects: () => [
    service(BALANCED, { type: 'LoadBalancer', externalTrafficPolicy: 'Local', selector: { app: WORKLOAD } }),
  ],
  find: async (kube) => {
    const nodes = new Set((await readyPods(kube, NAMESPACE, { app: WORKLOAD })).map(({ spec }) => spec?.nodeName));
    if (nodes.size < 2) return 'its pods are not ready on two nodes, so no other node could announce it';
    return announced(kube, await readService(kube, named(BALANCED)));
  },
};

const gateway: Kind = {
  objects: () => [
    {
      apiVersion: 'gateway.networking.k8s.io/v1',
      kind: 'HTTPRoute',
      metadata: named(WORKLOAD),
      spec: {
        parentRefs: [{ name: GATEWAY_NAME, namespace: GATEWAY_NAMESPACE }],
        hostnames: [HOST],
        rules: [{ backendRefs: [{ name: WORKLOAD, port: 80 }] }],
      },
    },
  ],
  find: async (kube, spec) => {
    const nodes = (await gatewayReplicas(kube)).map((pod) => pod.spec?.nodeName ?? '');
    const [first] = nodes;
    if (first === undefined || nodes.length < 2) return `${nodes.length} of the gateway's replicas are ready`;
    const front = await readService(kube, { name: GATEWAY_NAME, namespace: GATEWAY_NAMESPACE });
    // With BGP, the router chooses the node, and may avoid the replica that the drill kills.
    if (spec.services === undefined || spec.services.bgp) return { node: first, ...nodePortOn(spec, first, front) };
    const found = await announced(kube, front);
    // The announcing node prefers its own replica.
    return typeof found === 'string' || nodes.includes(found.node) ? found : { ...found, node: first };
  },
};

const stateful: Kind = {
  objects: (spec) => [
    service(STATEFUL, { type: 'NodePort', selector: { app: STATEFUL } }),
    {
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      metadata: named(STATEFUL),
      spec: {
        serviceName: STATEFUL,
        selector: { matchLabels: { app: STATEFUL } },
        template: {
          metadata: { labels: { app: STATEFUL } },
          spec: { ...workloadPod(spec), nodeSelector: { 'node-role.kubernetes.io/worker': 'true' } },
        },
      },
    },
  ],
  find: async (kube, spec) => {
    const node = (await readyPods(kube, NAMESPACE, { app: STATEFUL }))[0]?.spec?.nodeName;
    if (node === undefined) return "the StatefulSet's pod is not ready";
    const other = workloadMachines(spec).find(({ name }) => name !== node)?.name ?? '';
    return { node, ...nodePortOn(spec, other, await readService(kube, named(STATEFUL))) };
  },
};

const KINDS: Readonly<Record<ApplicationKind, Kind>> = { 'load-balancer': balanced, gateway, 'stateful-set': stateful };

/** Returns when the application responds. prepareWorkload comes first. Throws WAIT_TIMED_OUT. */
export async function prepareApplication(ctx: Context, tools: ProbeTools, kind: ApplicationKind): Promise<Application> {
  const { spec } = tools.fleet;
  const { objects, find } = KINDS[kind];
  for (const object of objects(spec)) await applyObject(await tools.kube(ctx), object);
  let application: Application | undefined;
  const wait = { condition: "the drill's application responds", deadlineMs: DEADLINE_MS, intervalMs: 500 };
  await waitFor(ctx, { ...wait, successes: 3 }, async () => {
    const found = await find(await tools.kube(ctx), spec);
    if (typeof found === 'string') return found;
    application = found;
    const { client } = applicationSeries(found);
    const reply = await client.ask({ method: 'GET', path: HEALTH_PATH }, OPERATION_DEADLINE_MS);
    client.close();
    if (reply.kind === 'answer' && reply.status === 200) return true;
    return `${hostPort(found.address, found.port)}: ${reply.kind === 'none' ? reply.error : `HTTP ${reply.status}`}`;
  });
  return application as Application;
}

export function applicationSeries({ address, port }: Application): Series {
  return {
    info: { name: 'application', title: 'application, new connection', connection: 'new', intervalMs: INTERVAL_MS },
    client: connectionPerRequestClient(dialTcp(address, port), HOST),
    next: () => ({ name: 'ask', question: { method: 'GET', path: HEALTH_PATH }, read: () => ({}) }),
    maxOutstanding: OPERATION_DEADLINE_MS / INTERVAL_MS + 2,
  };
}

export function gatewayReplicas(kube: KubeClient): Promise<readonly V1Pod[]> {
  return readyPods(kube, GATEWAY_NAMESPACE, GATEWAY_LABELS);
}

async function readyPods(kube: KubeClient, namespace: string, labels: object): Promise<readonly V1Pod[]> {
  const labelSelector = Object.entries(labels)
    .map((pair) => pair.join('='))
    .join(',');
  const { items } = await kube.list('Pod', { namespace, labelSelector });
  return items.filter((pod) => isReady(pod) && pod.metadata?.deletionTimestamp === undefined);
}

function readService(kube: KubeClient, id: { readonly name: string; readonly namespace: string }): Promise<V1Service> {
  return kube.get('Service', id);
}

function nodePortOn({ machines }: ClusterSpec, node: string, { spec }: V1Service): Omit<Application, 'node'> {
  const port = spec?.ports?.find((one) => one.port === 80)?.nodePort ?? 0;
  return { address: findByName(machines, node)?.address ?? '', port };
}

/** The Service's address, and the node that answers ARP requests for it. */
async function announced(kube: KubeClient, { metadata, status }: V1Service): Promise<Application | string> {
  const address = status?.loadBalancer?.ingress?.[0]?.ip;
  if (address === undefined) return `Service ${metadata?.name} has no address; services.addresses may be used up`;
  const { items } = await kube.list('ServiceL2Status', { namespace: METALLB_NAMESPACE });
  const nodes = items.flatMap(({ status: { node, serviceName, serviceNamespace } = {} }) =>
    serviceName === metadata?.name && serviceNamespace === metadata?.namespace ? (node ?? []) : [],
  );
  const [node, ...more] = new Set(nodes);
  if (node !== undefined && more.length === 0) return { node, address, port: 80 };
  return `${address} is announced by ${nodes.join(' and ') || 'no node'}`;
}
