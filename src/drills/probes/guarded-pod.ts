// A pod that a NetworkPolicy protects, and clients that try its ports through a NodePort of another node: one that the
// policy always allows, one that only the first version allows, and one that neither does.
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { applyObject } from '../../cluster/kube/objects.ts';
import { isReady } from '../../cluster/pods/pods.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { KubeObject } from '../../node/object.ts';
import { type ClusterSpec, isNode } from '../../spec/types.ts';
import { NAMESPACE } from './api.ts';
import { connectionPerRequestClient, dialTcp } from './http1.ts';
import { type Client, OPERATION_DEADLINE_MS, type Operation } from './operation.ts';
import { INTERVALS, type Series } from './ticker.ts';
import { HEALTH_PATH, type ProbeTools, workloadContainer } from './workload.ts';

const NAME = 'quorate-drill-guarded';
const LABELS = { app: NAME };
const OURS = { namespace: NAMESPACE, labelSelector: `app=${NAME}` };

/** Each port belongs to a plugin of CoreDNS that speaks HTTP. */
const PORTS = {
  allowed: { port: 8080, path: HEALTH_PATH },
  old: { port: 8181, path: '/ready' },
  forbidden: { port: 9153, path: '/metrics' },
} as const;
type Port = keyof typeof PORTS;
const NAMES = Object.keys(PORTS) as Port[];

const VERSIONS = { old: ['allowed', 'old'], new: ['allowed'] } as const satisfies Record<string, readonly Port[]>;

function policy(version: keyof typeof VERSIONS): KubeObject {
  const ports = VERSIONS[version].map((name) => ({ port: PORTS[name].port, protocol: 'TCP' }));
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { name: NAME, namespace: NAMESPACE },
    spec: { podSelector: { matchLabels: LABELS }, policyTypes: ['Ingress'], ingress: [{ ports }] },
  };
}

function objects(spec: ClusterSpec, node: string): readonly KubeObject[] {
  const { allowed, old, forbidden } = PORTS;
  const corefile = `.:1053 {
    health :${allowed.port}
    ready :${old.port}
    prometheus :${forbidden.port}
}
`;
  return [
    {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: NAME, namespace: NAMESPACE },
      data: { Corefile: corefile },
    },
    policy('old'),
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: NAME, namespace: NAMESPACE },
      spec: {
        type: 'NodePort',
        selector: LABELS,
        ports: NAMES.map((name) => ({ name, port: PORTS[name].port, protocol: 'TCP' })),
      },
    },
    {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: NAME, namespace: NAMESPACE, labels: LABELS },
      spec: {
        nodeName: node,
        automountServiceAccountToken: false,
        enableServiceLinks: false,
        terminationGracePeriodSeconds: 1,
        securityContext: { runAsNonRoot: true, runAsUser: 65532, seccompProfile: { type: 'RuntimeDefault' } },
        containers: [workloadContainer(spec)],
        volumes: [{ name: 'corefile', configMap: { name: NAME } }],
      },
    },
  ];
}

/** Pods start in seconds, and Cilium compiles its programs for each, which a busy host delays. */
const DEADLINE_MS = 180_000;

/** Returns when the pod runs on the node and the first version of the policy is in force. Throws WAIT_TIMED_OUT. */
export async function preparePolicyTestPod(ctx: Context, tools: ProbeTools, node: string): Promise<void> {
  const kube = await tools.kube(ctx);
  const { spec } = tools.fleet;
  for (const object of objects(spec, node)) await applyObject(kube, object);
  const wait = { condition: `a policy protects a pod on ${node}`, deadlineMs: DEADLINE_MS, intervalMs: 1_000 };
  await waitFor(ctx, wait, async () => {
    const pod = await findPolicyTestPod(kube);
    if (pod === undefined) return 'the pod is not running yet';
    const answers = await Promise.all(NAMES.map((name) => isOpen(clientOf(spec, pod, name), name)));
    return answers.join() === 'true,true,false' || 'the policy is not enforced yet';
  });
}

async function isOpen(client: Client, name: Port): Promise<boolean> {
  const reply = await client.ask({ method: 'GET', path: PORTS[name].path }, OPERATION_DEADLINE_MS);
  client.close();
  return reply.kind === 'answer';
}

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function changePolicy(ctx: Context, tools: ProbeTools): Promise<void> {
  await applyObject(await tools.kube(ctx), policy('new'));
}

/** Removes the pod of an earlier repetition. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function removePolicyTestPod(kube: KubeClient): Promise<void> {
  await kube.deleteAll('delete the NetworkPolicy test pod', 'Pod', OURS);
}

export interface PolicyTestPod {
  readonly node: string;
  readonly nodePorts: Readonly<Record<string, number | undefined>>;
}

/** undefined: this drill has no such pod. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function findPolicyTestPod(kube: KubeClient): Promise<PolicyTestPod | undefined> {
  const { items } = await kube.list('Pod', OURS);
  const isThere = (pod: V1Pod) => pod.metadata?.deletionTimestamp === undefined && isReady(pod);
  const node = items.find(isThere)?.spec?.nodeName;
  if (node === undefined) return undefined;
  const { spec } = await kube.get('Service', { namespace: NAMESPACE, name: NAME });
  return {
    node,
    nodePorts: Object.fromEntries((spec?.ports ?? []).map(({ name = '', nodePort }) => [name, nodePort])),
  };
}

/** A node may always reach its own pods, so another node has to forward the connection. */
function clientOf({ machines }: ClusterSpec, { node, nodePorts }: PolicyTestPod, name: Port): Client {
  const other = machines.find((machine) => isNode(machine) && machine.name !== node);
  if (other === undefined)
    throw new QuorateError('DRILL_NO_TARGET', `no other node is available to probe the pod on ${node}`);
  return connectionPerRequestClient(dialTcp(other.address, nodePorts[name] ?? 0), other.address);
}

/** `policy-allowed`, `policy-old`, `policy-forbidden`. */
export function policySeries(spec: ClusterSpec, pod: PolicyTestPod): Series[] {
  const series = (name: Port, title: string): Series => {
    const client = clientOf(spec, pod, name);
    return {
      info: { name: `policy-${name}`, title, connection: 'new', intervalMs: INTERVALS.serviceMs },
      next: (): Operation => ({
        name: 'ask',
        question: { method: 'GET', path: PORTS[name].path },
        read: () => ({}),
      }),
      client: name === 'forbidden' ? contrary(client) : client,
    };
  };
  return [
    series('allowed', 'connection that both policies allow'),
    series('old', 'connection that only the old policy allows'),
    series('forbidden', 'connection that both policies forbid, refused'),
  ];
}

/** Inverts a client: an operation succeeds only if there is no response. */
function contrary(client: Client): Client {
  return {
    close: () => client.close(),
    ask: async (question, deadlineMs) => {
      const reply = await client.ask(question, deadlineMs);
      return reply.kind === 'none'
        ? { kind: 'answer', status: 200, body: '' }
        : { kind: 'none', wasSent: true, error: 'the connection was not blocked' };
    },
  };
}
