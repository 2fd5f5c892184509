// The fields of a recording. Every object passes through here, from the API or from a file: other fields are dropped.
import * as z from 'zod';
import { RECORDING_VERSION, type Recording } from '../recording.ts';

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
/** `accepted` and `availability` are the values of quorate's annotations. */
const named = { namespace: text, name: text, accepted: text.optional(), availability: text.optional() };
/** What rewrites an object: a tool such as `Helm`, or `operator` with its object as the name. */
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
    /** The direct controller, such as a ReplicaSet. `Node` for the mirror of a static pod. */
    owner,
    /** Effective requests, including init containers, sidecars, pod-level resources and overhead. */
    requests: resources,
    /** The images of the containers, without init containers. */
    images: texts,
    priority: number,
    /** Left out for PreemptLowerPriority. */
    preemptionPolicy: z.literal('Never'),
    /** Left out for `default-scheduler`. */
    schedulerName: text,
    hostNetwork: flag,
    hostPorts: z.array(fields({ port: number }, { protocol: text, hostIP: text })),
    nodeSelector: labels,
    /** The three affinity fields hold only the `requiredDuringSchedulingIgnoredDuringExecution` terms. */
    nodeAffinity: nodeTerms,
    podAffinity: podTerms,
    podAntiAffinity: podTerms,
    spread: z.array(spread),
    tolerations: z.array(
      fields({}, { key: text, operator: text, value: text, effect: text, tolerationSeconds: number }),
    ),
    /** Names of PersistentVolumeClaims, without those of ephemeral volumes. */
    claims: texts,
    /** Features that affect scheduling. The model names them and does not simulate them. */
    uses: z.array(z.enum(['resourceClaims', 'schedulingGates', 'ephemeralVolume', 'inlineDisk', 'podGroup'])),
    /** Seconds from its start to the condition Ready. Left out if a container has restarted. */
    startSeconds: number,
    /** The largest `initialDelaySeconds` of its readiness and startup probes. */
    probeDelaySeconds: number,
    /** The host in KUBERNETES_SERVICE_HOST, if the pod sets that variable itself. */
    apiHost: text,
    /** Only for etcd, kube-apiserver, kube-controller-manager and kube-scheduler. See `flagValue`. */
    flags: labels,
    /** It runs to completion. */
    transient: flag,
    ports,
    /** Writable volumes without a claim that may hold data. `dataDir`: an emptyDir that is named for data. */
    storage: z.array(z.enum(['hostPath', 'emptyDir', 'dataDir', 'inline'])),
    /** The servers of its inline NFS and iSCSI volumes. */
    servers: texts,
    /** The Services that its environment and arguments name, as `namespace/name`. */
    calls: texts,
    /** Those that it names only in a list, which usually holds alternatives. */
    callsAny: texts,
    /** The pods and nodes that a setting names without an alternative. */
    callsPods: texts,
    callsNodes: texts,
    /** Hosts in the cluster that it needs to start: registries, by pull policy, and what init containers name. */
    startNeeds: z.array(z.object({ host: text, by: z.enum(['Always', 'IfNotPresent', 'init']) })),
    /** Where it takes settings from ConfigMaps or Secrets, which are not read. */
    unread: z.enum(['envFrom', 'valueFrom', 'volume']),
    tunnel: flag,
    /** A flag or a variable switches leader election on. */
    electsLeader: flag,
  },
);
const workload = fields(named, {
  replicas: number,
  owner,
  selector,
  /** `spec.nodeName` of its pod template. */
  nodeName: text,
  podManagementPolicy: text,
  /** `status.readyReplicas`. Left out without a status. */
  ready: number,
  /** Left out for RollingUpdate. */
  strategy: text,
  paused: flag,
  manager,
});
const route = fields(
  {
    ...named,
    kind: text,
    /** Services, as `namespace/name`. */
    backends: texts,
  },
  {
    hosts: texts,
    /** For an Ingress with several hosts: the backends of each. */
    backendsByHost: z.record(text, texts),
    /** For an Ingress: the addresses and host names in its status. */
    addresses: texts,
    /** For an Ingress: its class. */
    className: text,
    /** For a route: its Gateways, as `namespace/name`. */
    gateways: texts,
  },
);

export const ITEMS = {
  nodes: fields(
    {
      name: text,
      labels,
      ready: flag,
      /** `status.allocatable`, including the pod limit `pods`. */
      allocatable: resources,
      /** `status.addresses`: IP addresses and host names. */
      addresses: texts,
    },
    {
      /** It was saved without its conditions, so `ready` is an assumption. Likewise for a pod. */
      noStatus: flag,
      /** Why its kubelet reports that it is not ready. */
      reason: text,
      unschedulable: flag,
      taints: z.array(fields({ key: text, effect: text }, { value: text })),
      kubeletVersion: text,
      osImage: text,
      /** The scheme of `spec.providerID`, such as `aws`. */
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
    /** Left out for ClusterIP. */
    type: text,
    labels,
    selector: labels,
    /** Its external IPs, and the addresses and host names of its load balancer. */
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
    {
      name: text,
      /** The key of its source in the spec: `local`, `hostPath`, `csi`, `nfs`… */
      source: text,
      accessModes: texts,
    },
    {
      driver: text,
      /** The host that serves it over NFS, SMB or iSCSI. */
      server: text,
      /** Only zone and region labels. */
      labels,
      nodeAffinity: nodeTerms,
    },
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
      /** As `namespace/name`. Left out if it is called by URL. */
      service: text,
      namespaceSelector: selector,
      objectSelector: selector,
      hasMatchConditions: flag,
      timeoutSeconds: number,
      manager,
    },
  ),
  configMaps: fields(named, {
    /** The host of the API server that it names: from kubeadm-config, cluster-info, kube-proxy, cilium-config… */
    apiHost: text,
    /** For kubeadm-config: the hosts of external etcd. */
    etcdHosts: texts,
    /** For kubeadm-config: `extraArgs` by component, such as `kube-apiserver`. See `flagValue`. */
    extraArgs: z.record(text, labels),
  }),
  autoscalers: fields({ ...named, target: owner, minReplicas: number, maxReplicas: number }, { manager }),
  /** Only ResourceQuotas that limit pods or their resources. */
  quotas: z.object(named),
  gateways: fields({ ...named, className: text }, { addresses: texts }),
  /** CloudNativePG's Clusters. `isSynchronous`: no commit succeeds without a standby. */
  postgresClusters: fields(named, { smartShutdownTimeout: number, noIsolationCheck: flag, isSynchronous: flag }),
};

function listed(item: z.ZodType): z.ZodType {
  return z.discriminatedUnion('seen', [
    fields({ seen: z.literal(true), items: z.array(item) }, { namespaces: texts }),
    fields({ seen: z.literal(false), why: z.enum(['forbidden', 'failed', 'not-recorded']) }, { detail: text }),
  ]);
}

/** A TLS handshake, cluster.yaml's machines or the kubeconfig. */
const source = z.enum(['handshake', 'machine', 'kubeconfig']);
/** Facts from outside the API's objects. A missing field is unknown. */
export const EVIDENCE = z.object({
  /** `name`: such as `API server at 10.0.0.1:6443`, or a file's path. */
  certificates: z.array(fields({ name: text, notAfter: time, source }, { node: text })).optional(),
  /** etcd's member list. `node` is the machine's name, even if the machine has no Node. */
  etcdMembers: z.array(fields({ name: text }, { node: text, zone: text, learner: flag, healthy: flag })).optional(),
  /** From cluster.yaml. `nodes` are the candidates for the virtual IP; an external load balancer has none. */
  endpoint: fields({ host: text }, { nodes: texts }).optional(),
  /** By node: the host in its kubelet's kubeconfig. */
  kubeletApiHosts: labels.optional(),
  /** The addresses that host names resolve to on the operator's host. */
  resolved: z.record(text, texts).optional(),
  /** `unverified`: a timer or cron job was found, and not its results. */
  backup: fields({ scheduled: flag }, { newest: time, unverified: flag }).optional(),
  /** Only while one is alive. `nodes`: those that it can switch off. */
  fenceWatcher: fields({ afterSeconds: number, nodes: texts }, {}).optional(),
});
/** `recordedAt` is the model's clock, `name` the context or the name in cluster.yaml, `apiHost` the kubeconfig's. */
export const HEADER = fields(
  { version: z.literal(RECORDING_VERSION), recordedAt: time },
  // `damaged`: files of a dump that hold objects and could not be read, each with the reason.
  { revision: number, name: text, serverVersion: text, apiHost: text, evidence: EVIDENCE, damaged: texts },
);
const objects = fields({}, Object.fromEntries(Object.entries(ITEMS).map(([kind, item]) => [kind, listed(item)])));
export const RECORDING: z.ZodType<Recording> = HEADER.extend({ objects });

let checks = 0;

/** Throws an Error that names the first wrong field. */
export function checked<T>(schema: z.ZodType<T>, value: unknown): T {
  // zod compiles a schema at its first use, which pays only in large clusters.
  const result = schema.safeParse(value, { jitless: checks++ < 2_000 });
  if (result.success) return result.data;
  const [issue] = result.error.issues;
  throw new Error(`${issue?.path.join('.')}: ${issue?.message.replace(/^Invalid input: /, '')}`);
}
