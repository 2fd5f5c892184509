// The writes that a cluster cannot do without, as the components send them.

import { type KubeClient, unlessMissing } from '../kube/client.ts';
import { COMPONENT_LEASES } from '../kube/elections.ts';
import { RESOURCES } from '../kube/kinds.ts';
import { collectionPath, mergePatch, objectPath } from '../kube/resources.ts';
import type { ApiRequest } from '../kube/transport.ts';
import type { KubeState } from '../observed-kube.ts';
import { lacksReadyReplicas, workloadKey } from '../pods/pod-trouble.ts';
import { asKubelet, POD_TIMEOUT_MS } from './admission.ts';
import { mayIntercept, type Operation, type Webhook } from './webhooks.ts';

export interface VitalWrite extends Operation {
  readonly purpose: 'election' | 'nodes' | 'pods';
  /** `the Lease of kube-scheduler` */
  readonly what: string;
  /** The component, or the workloadKey. */
  readonly subject?: string;
  /** A write that takes longer counts as blocked. */
  readonly timeoutMs: number;
  /** Nothing needs the write at present, so a policy may deny it. */
  readonly mayBeDenied?: boolean;
  /** The pods serve a webhook. */
  readonly isOfWebhook?: true;
  readonly path: string;
  readonly headers: ApiRequest['headers'];
  /** Undefined if the object is gone. */
  request(kube: KubeClient): Promise<ApiRequest | undefined>;
}

/** Half of the default renew deadline, after which leader election gives up a request. */
const LEASE_TIMEOUT_MS = 5_000;
/** A leader that has lost its Lease may have a shorter deadline. */
const LOST_LEASE_TIMEOUT_MS = 2_000;
/** Just below the kubelet's ten seconds. */
const NODE_TIMEOUT_MS = 9_000;

const asController = (name: string) => ({ 'impersonate-user': `system:serviceaccount:kube-system:${name}` });

function leaseRenewal(namespace: string, name: string): Operation & Pick<VitalWrite, 'path' | 'request'> {
  return {
    operation: 'UPDATE',
    group: 'coordination.k8s.io',
    resource: 'leases',
    path: objectPath(RESOURCES.Lease, { namespace, name }),
    request: async (kube) => {
      const body = await unlessMissing(kube.get('Lease', { namespace, name }));
      return body && { method: 'PUT', body };
    },
  };
}

/** `leaderless`: the components whose Lease has expired. */
export function electionWrites(leaderless: readonly string[]): readonly VitalWrite[] {
  return COMPONENT_LEASES.map((name) => ({
    ...leaseRenewal('kube-system', name),
    purpose: 'election',
    what: `the Lease of ${name}`,
    subject: name,
    timeoutMs: leaderless.includes(name) ? LOST_LEASE_TIMEOUT_MS : LEASE_TIMEOUT_MS,
    headers: { 'impersonate-user': `system:${name}` },
  }));
}

/** For one node, if possible one that is not Ready. */
export function nodeWrites(nodes: KubeState['nodes']): readonly VitalWrite[] {
  const name = (nodes.find(({ ready }) => !ready) ?? nodes[0])?.name;
  if (name === undefined) return [];
  const about = { purpose: 'nodes', timeoutMs: NODE_TIMEOUT_MS, headers: asKubelet(name) } as const;
  const update = (subresource?: string): Omit<VitalWrite, 'what'> => ({
    ...about,
    operation: 'UPDATE',
    group: '',
    resource: 'nodes',
    subresource,
    path: objectPath(RESOURCES.Node, { name, subresource }),
    request: async () => mergePatch({}),
  });
  return [
    { ...about, ...leaseRenewal('kube-node-lease', name), what: `the Lease of node ${name}` },
    { ...update('status'), what: `the status of node ${name}` },
    { ...update(), what: `updates of node ${name}`, headers: asController('node-controller') },
  ];
}

/** For the add-ons that lack pods, and one other in kube-system. */
export function podWrites(workloads: KubeState['workloads']): readonly VitalWrite[] {
  const sample = workloads.find(({ namespace }) => namespace === 'kube-system');
  return workloads.filter((one) => one === sample || lacksReadyReplicas(one)).map(podCreation);
}

/** For the Deployments behind these webhooks that have no ready pod. Throws the errors of KubeClient. */
export async function webhookPodWrites(kube: KubeClient, webhooks: readonly Webhook[]): Promise<readonly VitalWrite[]> {
  const services = webhooks
    .filter((one) => one.failurePolicy !== 'Ignore')
    .filter((one) => mayIntercept(one, { operation: 'CREATE', group: '', resource: 'pods' }))
    .flatMap(({ clientConfig }) => clientConfig.service ?? []);
  const unique = new Map(services.map(({ namespace, name }) => [`${namespace}/${name}`, { namespace, name }]));
  const writes = [...unique.values()].map(async ({ namespace, name }) => {
    const { items } = await kube.list('Deployment', { namespace });
    const down = items.filter(({ spec, status }) => spec?.replicas !== 0 && !status?.readyReplicas);
    const service = down.length === 0 ? undefined : await unlessMissing(kube.get('Service', { namespace, name }));
    const selector = Object.entries(service?.spec?.selector ?? {});
    if (selector.length === 0) return [];
    return down
      .filter(({ spec }) => selector.every(([key, value]) => spec?.template.metadata?.labels?.[key] === value))
      .map(({ metadata }) =>
        podCreation({ kind: 'Deployment', namespace, name: metadata?.name ?? '', desired: 1, ready: 0 }),
      )
      .map((write): VitalWrite => ({ ...write, mayBeDenied: true, isOfWebhook: true }));
  });
  return (await Promise.all(writes)).flat();
}

function podCreation(workload: KubeState['workloads'][number]): VitalWrite {
  const { kind, namespace, name } = workload;
  return {
    purpose: 'pods',
    what: `new pods of ${name}`,
    subject: workloadKey(workload),
    timeoutMs: POD_TIMEOUT_MS,
    mayBeDenied: !lacksReadyReplicas(workload),
    operation: 'CREATE',
    group: '',
    resource: 'pods',
    path: collectionPath(RESOURCES.Pod, namespace),
    headers: asController(kind === 'DaemonSet' ? 'daemon-set-controller' : 'replicaset-controller'),
    request: async (kube) => {
      const found = await unlessMissing(kube.get(kind, { namespace, name }));
      if (found?.spec === undefined) return undefined;
      const { metadata, spec } = found.spec.template;
      // Policies often refuse pods without a controller.
      const owner = { apiVersion: 'apps/v1', kind: kind === 'DaemonSet' ? kind : 'ReplicaSet', name, controller: true };
      const ownerReferences = [{ ...owner, uid: found.metadata?.uid }];
      return { method: 'POST', body: { metadata: { ...metadata, generateName: `${name}-`, ownerReferences }, spec } };
    },
  };
}
