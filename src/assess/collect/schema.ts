// The fields of a recording. Every object passes through here, from the API or from a file: other fields are dropped.
import * as z from 'zod';
import { type Kind, type Kinds, RECORDING_VERSION, type Recording } from '../recording.ts';

const text = z.string();
const texts = z.array(text);
const labels = z.record(text, text);
const resources = z.record(text, z.number());
const flag = z.boolean();
const number = z.number();
const time = text.refine((value) => !Number.isNaN(Date.parse(value)), 'expected a time');

function fields<R extends z.ZodRawShape, O extends z.ZodRawShape>(required: R, optional: O) {
  return z.object(optional).partial().extend(required);
}

const requirements = z.array(fields({ key: text, operator: text }, { values: texts }));
const selector = fields({}, { matchLabels: labels, matchExpressions: requirements });
const nodeTerms = z.array(fields({}, { matchExpressions: requirements, matchFields: requirements }));
const selecting = { labelSelector: selector, matchLabelKeys: texts };
const podTerms = z.array(
  fields(
    { topologyKey: text },
    { ...selecting, namespaces: texts, namespaceSelector: selector, mismatchLabelKeys: texts },
  ),
);
const spread = fields(
  { maxSkew: number, topologyKey: text, whenUnsatisfiable: text },
  { ...selecting, minDomains: number, nodeAffinityPolicy: text, nodeTaintsPolicy: text },
);
const owner = z.object({ kind: text, name: text });
const named = { namespace: text, name: text, accepted: text.optional(), availability: text.optional() };
const manager = fields({ tool: text }, { name: text });
const ports = z.array(fields({ port: number }, { name: text, nodePort: number }));
const amount = z.union([number, text]);

const pod = fields(
  { ...named, labels, ready: flag },
  {
    node: text,
    noStatus: flag,
    address: text,
    terminating: flag,
    owner,
    requests: resources,
    images: texts,
    priority: number,
    preemptionPolicy: z.literal('Never'),
    schedulerName: text,
    hostNetwork: flag,
    hostPorts: z.array(fields({ port: number }, { protocol: text, hostIP: text })),
    nodeSelector: labels,
    nodeAffinity: nodeTerms,
    podAffinity: podTerms,
    podAntiAffinity: podTerms,
    spread: z.array(spread),
    tolerations: z.array(
      fields({}, { key: text, operator: text, value: text, effect: text, tolerationSeconds: number }),
    ),
    claims: texts,
    uses: z.array(z.enum(['resourceClaims', 'schedulingGates', 'ephemeralVolume', 'inlineDisk', 'podGroup'])),
    startSeconds: number,
    probeDelaySeconds: number,
    apiHost: text,
    flags: labels,
    transient: flag,
    ports,
    storage: z.array(z.enum(['hostPath', 'emptyDir', 'dataDir', 'inline'])),
    servers: texts,
    calls: texts,
    callsPods: texts,
    callsNodes: texts,
    startNeeds: z.array(z.object({ host: text, by: z.enum(['Always', 'IfNotPresent', 'init']) })),
    unread: z.enum(['envFrom', 'valueFrom', 'volume']),
    tunnel: flag,
    electsLeader: flag,
  },
);
const workload = fields(named, {
  replicas: number,
  owner,
  selector,
  nodeName: text,
  podManagementPolicy: text,
  ready: number,
  strategy: text,
  paused: flag,
  manager,
});
const route = fields(
  { ...named, kind: text, backends: texts },
  { hosts: texts, backendsByHost: z.record(text, texts), addresses: texts, className: text, gateways: texts },
);

export const ITEMS: { readonly [K in Kind]: z.ZodType<Kinds[K]> } = {
  nodes: fields(
    { name: text, labels, ready: flag, allocatable: resources, addresses: texts },
    {
      noStatus: flag,
      reason: text,
      unschedulable: flag,
      taints: z.array(fields({ key: text, effect: text }, { value: text })),
      kubeletVersion: text,
      osImage: text,
      provider: text,
    },
  ),
  pods: pod,
  namespaces: fields({ name: text, labels }, { accepted: text }),
  deployments: workload,
  replicaSets: workload,
  statefulSets: workload,
  daemonSets: workload,
  cronJobs: fields({ ...named, images: texts }, { suspend: flag, lastSuccessfulTime: time }),
  services: fields(named, {
    type: text,
    labels,
    selector: labels,
    external: texts,
    publishNotReadyAddresses: flag,
    internalTrafficPolicy: text,
    externalTrafficPolicy: text,
    clusterIP: text,
    externalName: text,
    ports,
  }),
  endpointSlices: z.object({
    namespace: text,
    service: text,
    endpoints: z.array(fields({ address: text, ready: flag }, { node: text })),
  }),
  ingresses: route,
  routes: route,
  claims: fields(named, { volume: text }),
  volumes: fields(
    { name: text, source: text, accessModes: texts },
    { driver: text, server: text, labels, nodeAffinity: nodeTerms },
  ),
  csiDrivers: z.object({ name: text, attachRequired: flag }),
  budgets: fields(named, {
    selector,
    minAvailable: amount,
    maxUnavailable: amount,
    unhealthyPodEvictionPolicy: text,
    manager,
  }),
  webhooks: fields(
    {
      kind: z.enum(['MutatingWebhookConfiguration', 'ValidatingWebhookConfiguration']),
      configuration: text,
      name: text,
      failurePolicy: text,
      rules: z.array(fields({}, { operations: texts, apiGroups: texts, resources: texts, scope: text })),
    },
    {
      service: text,
      namespaceSelector: selector,
      objectSelector: selector,
      hasMatchConditions: flag,
      timeoutSeconds: number,
      manager,
    },
  ),
  configMaps: fields(named, { apiHost: text, etcdHosts: texts, extraArgs: z.record(text, labels) }),
  autoscalers: fields({ ...named, target: owner, minReplicas: number, maxReplicas: number }, { manager }),
  quotas: z.object(named),
  gateways: fields({ ...named, className: text }, { addresses: texts }),
};

function listed(item: z.ZodType): z.ZodType {
  return z.discriminatedUnion('seen', [
    fields({ seen: z.literal(true), items: z.array(item) }, { namespaces: texts }),
    fields({ seen: z.literal(false), why: z.enum(['forbidden', 'failed', 'not-recorded']) }, { detail: text }),
  ]);
}

const source = z.enum(['handshake', 'machine', 'kubeconfig']);
const evidence = fields(
  {},
  {
    certificates: z.array(fields({ name: text, notAfter: time, source }, { node: text })),
    etcdMembers: z.array(fields({ name: text }, { node: text, zone: text, learner: flag, healthy: flag })),
    endpoint: fields({ host: text }, { nodes: texts }),
    kubeletApiHosts: labels,
    resolved: z.record(text, texts),
    backup: fields({ scheduled: flag }, { newest: time, unverified: flag }),
  },
);
const objects = fields({}, Object.fromEntries(Object.entries(ITEMS).map(([kind, item]) => [kind, listed(item)])));

export const RECORDING: z.ZodType<Recording> = fields(
  { version: z.literal(RECORDING_VERSION), recordedAt: time, objects },
  { revision: number, name: text, serverVersion: text, apiHost: text, evidence, damaged: texts },
);

let checks = 0;

/** Throws an Error that names the first wrong field. */
export function checked<T>(schema: z.ZodType<T>, value: unknown): T {
  // zod compiles a schema at its first use, which pays only in large clusters.
  const result = schema.safeParse(value, { jitless: checks++ < 2_000 });
  if (result.success) return result.data;
  const [issue] = result.error.issues;
  throw new Error(`${issue?.path.join('.')}: ${issue?.message.replace(/^Invalid input: /, '')}`);
}
