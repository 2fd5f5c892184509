// A recorded cluster: the model's only input. It holds no Secrets, environment values or arbitrary annotations.
// Nested fields keep the names of the Kubernetes API. A field that has its default value may be left out.

export const RECORDING_VERSION = 1;
/** Counts additions to the format. Without it, a recording does not say who owns an object or what holds state. */
export const RECORDING_REVISION = 3;

/** On a workload, pod, Service or Namespace: marks its outages as accepted. The value is the reason. */
export const ACCEPT_ANNOTATION = 'quorate/accept-outage';

/** On a workload or pod: how its pods make it available, where no sign shows it or a sign misleads. */
export const AVAILABILITY_ANNOTATION = 'quorate/availability';

export type Labels = Record<string, string>;

export interface NotSeen {
  seen: false;
  why: 'forbidden' | 'failed' | 'not-recorded';
  /** The missing permission, such as `list poddisruptionbudgets.policy`, or the error. */
  detail?: string;
}

/** A kind that the cluster does not serve is seen and empty. `namespaces` is set if only these could be listed. */
export type Listed<T> = { seen: true; items: T[]; namespaces?: string[] } | NotSeen;

export interface Requirement {
  key: string;
  operator: string;
  values?: string[];
}

export interface LabelSelector {
  matchLabels?: Labels;
  matchExpressions?: Requirement[];
}

export interface NodeSelectorTerm {
  matchExpressions?: Requirement[];
  matchFields?: Requirement[];
}

export interface Taint {
  key: string;
  value?: string;
  effect: string;
}

export interface Toleration {
  key?: string;
  operator?: string;
  value?: string;
  effect?: string;
  tolerationSeconds?: number;
}

/** `cpu` in thousandths of a CPU; all others in their base unit, such as bytes. */
export type Resources = Record<string, number>;

export interface Named {
  namespace: string;
  name: string;
  /** The value of ACCEPT_ANNOTATION. */
  accepted?: string;
  /** The value of AVAILABILITY_ANNOTATION. */
  availability?: string;
}

/** What rewrites an object: a tool such as `Helm`, or `operator` with its object as the name. */
export interface Manager {
  tool: string;
  name?: string;
}

export interface Port {
  port: number;
  name?: string;
  nodePort?: number;
}

export interface RecordedNode {
  name: string;
  labels: Labels;
  ready: boolean;
  /** It was saved without its conditions, so `ready` is an assumption. Likewise for a pod. */
  noStatus?: boolean;
  /** Why its kubelet reports that it is not ready. */
  reason?: string;
  unschedulable?: boolean;
  taints?: Taint[];
  /** `status.allocatable`, including the pod limit `pods`. */
  allocatable: Resources;
  /** `status.addresses`: IP addresses and host names. */
  addresses: string[];
  kubeletVersion?: string;
  osImage?: string;
  /** The scheme of `spec.providerID`, such as `aws`. */
  provider?: string;
}

export interface PodAffinityTerm {
  labelSelector?: LabelSelector;
  topologyKey: string;
  namespaces?: string[];
  namespaceSelector?: LabelSelector;
  matchLabelKeys?: string[];
  mismatchLabelKeys?: string[];
}

export interface SpreadConstraint {
  maxSkew: number;
  topologyKey: string;
  whenUnsatisfiable: string;
  labelSelector?: LabelSelector;
  minDomains?: number;
  nodeAffinityPolicy?: string;
  nodeTaintsPolicy?: string;
  matchLabelKeys?: string[];
}

export interface HostPort {
  port: number;
  protocol?: string;
  hostIP?: string;
}

/** Pods that have succeeded or failed are left out. */
export interface RecordedPod extends Named {
  labels: Labels;
  node?: string;
  ready: boolean;
  noStatus?: boolean;
  address?: string;
  terminating?: boolean;
  /** The direct controller, such as a ReplicaSet. `Node` for the mirror of a static pod. */
  owner?: { kind: string; name: string };
  /** Effective requests, including init containers, sidecars, pod-level resources and overhead. */
  requests?: Resources;
  /** The images of the containers, without init containers. */
  images?: string[];
  priority?: number;
  /** Left out for PreemptLowerPriority. */
  preemptionPolicy?: string;
  /** Left out for `default-scheduler`. */
  schedulerName?: string;
  hostNetwork?: boolean;
  hostPorts?: HostPort[];
  nodeSelector?: Labels;
  /** The three affinity fields hold only the `requiredDuringSchedulingIgnoredDuringExecution` terms. */
  nodeAffinity?: NodeSelectorTerm[];
  podAffinity?: PodAffinityTerm[];
  podAntiAffinity?: PodAffinityTerm[];
  spread?: SpreadConstraint[];
  tolerations?: Toleration[];
  /** Names of PersistentVolumeClaims, without those of ephemeral volumes. */
  claims?: string[];
  /** Features that affect scheduling. The model names them and does not simulate them. */
  uses?: ('resourceClaims' | 'schedulingGates' | 'ephemeralVolume' | 'inlineDisk' | 'podGroup')[];
  /** Seconds from its start to the condition Ready. Left out if a container has restarted. */
  startSeconds?: number;
  /** The largest `initialDelaySeconds` of its readiness and startup probes. */
  probeDelaySeconds?: number;
  /** The host in KUBERNETES_SERVICE_HOST, if the pod sets that variable itself. */
  apiHost?: string;
  /** Only for etcd, kube-apiserver, kube-controller-manager and kube-scheduler. See `flagValue`. */
  flags?: Record<string, string>;
  /** It runs to completion. */
  transient?: boolean;
  ports?: Port[];
  /** Writable volumes without a claim that may hold data. `dataDir`: an emptyDir that is named for data. */
  storage?: ('hostPath' | 'emptyDir' | 'dataDir' | 'inline')[];
  /** The servers of its inline NFS and iSCSI volumes. */
  servers?: string[];
  /** The Services that its environment and arguments name, as `namespace/name`. */
  calls?: string[];
  /** The pods and nodes that a setting names without an alternative. */
  callsPods?: string[];
  callsNodes?: string[];
  /** Hosts in the cluster that it needs to start: registries, by pull policy, and what init containers name. */
  startNeeds?: { host: string; by: 'Always' | 'IfNotPresent' | 'init' }[];
  /** Where it takes settings from ConfigMaps or Secrets, which are not read. */
  unread?: 'envFrom' | 'valueFrom' | 'volume';
  tunnel?: boolean;
  /** A flag or a variable switches leader election on. */
  electsLeader?: boolean;
}

/** A Deployment, StatefulSet, DaemonSet, or a ReplicaSet that has replicas. */
export interface RecordedWorkload extends Named {
  replicas?: number;
  owner?: { kind: string; name: string };
  selector?: LabelSelector;
  /** `spec.nodeName` of its pod template. */
  nodeName?: string;
  podManagementPolicy?: string;
  /** `status.readyReplicas`. Left out without a status. */
  ready?: number;
  /** Left out for RollingUpdate. */
  strategy?: string;
  paused?: boolean;
  manager?: Manager;
}

export interface RecordedService extends Named {
  /** Left out for ClusterIP. */
  type?: string;
  labels?: Labels;
  selector?: Labels;
  /** Its external IPs, and the addresses and host names of its load balancer. */
  external?: string[];
  publishNotReadyAddresses?: boolean;
  internalTrafficPolicy?: string;
  externalTrafficPolicy?: string;
  clusterIP?: string;
  externalName?: string;
  ports?: Port[];
}

/** Needed only for `default/kubernetes`. */
export interface RecordedEndpointSlice {
  namespace: string;
  service: string;
  endpoints: { address: string; ready: boolean; node?: string }[];
}

/** An Ingress, or a route of the Gateway API. */
export interface RecordedRoute extends Named {
  kind: string;
  hosts?: string[];
  /** Services, as `namespace/name`. */
  backends: string[];
  /** For an Ingress with several hosts: the backends of each. */
  backendsByHost?: Record<string, string[]>;
  /** For an Ingress: the addresses and host names in its status. */
  addresses?: string[];
  /** For an Ingress: its class. */
  className?: string;
  /** For a route: its Gateways, as `namespace/name`. */
  gateways?: string[];
}

export interface RecordedClaim extends Named {
  volume?: string;
}

export interface RecordedVolume {
  name: string;
  /** The key of its source in the spec: `local`, `hostPath`, `csi`, `nfs`… */
  source: string;
  driver?: string;
  /** The host that serves it over NFS, SMB or iSCSI. */
  server?: string;
  accessModes: string[];
  /** Only zone and region labels. */
  labels?: Labels;
  nodeAffinity?: NodeSelectorTerm[];
}

export interface RecordedBudget extends Named {
  selector?: LabelSelector;
  minAvailable?: number | string;
  maxUnavailable?: number | string;
  unhealthyPodEvictionPolicy?: string;
  manager?: Manager;
}

/** One webhook of a configuration. */
export interface RecordedWebhook {
  kind: 'MutatingWebhookConfiguration' | 'ValidatingWebhookConfiguration';
  configuration: string;
  name: string;
  failurePolicy: string;
  /** As `namespace/name`. Left out if it is called by URL. */
  service?: string;
  rules: { operations?: string[]; apiGroups?: string[]; resources?: string[]; scope?: string }[];
  namespaceSelector?: LabelSelector;
  objectSelector?: LabelSelector;
  hasMatchConditions?: boolean;
  timeoutSeconds?: number;
  manager?: Manager;
}

export interface RecordedAutoscaler extends Named {
  target: { kind: string; name: string };
  minReplicas: number;
  maxReplicas: number;
  manager?: Manager;
}

export interface RecordedCronJob extends Named {
  images: string[];
  suspend?: boolean;
  lastSuccessfulTime?: string;
}

/** Values extracted from a well-known ConfigMap. A ConfigMap that does not exist is left out. */
export interface RecordedConfigMap extends Named {
  /** The host of the API server that it names: from kubeadm-config, cluster-info, kube-proxy, cilium-config… */
  apiHost?: string;
  /** For kubeadm-config: the hosts of external etcd. */
  etcdHosts?: string[];
  /** For kubeadm-config: `extraArgs` by component, such as `kube-apiserver`. See `flagValue`. */
  extraArgs?: Record<string, Record<string, string>>;
}

export interface Kinds {
  nodes: RecordedNode;
  pods: RecordedPod;
  namespaces: { name: string; labels: Labels; accepted?: string };
  deployments: RecordedWorkload;
  replicaSets: RecordedWorkload;
  statefulSets: RecordedWorkload;
  daemonSets: RecordedWorkload;
  cronJobs: RecordedCronJob;
  services: RecordedService;
  endpointSlices: RecordedEndpointSlice;
  ingresses: RecordedRoute;
  routes: RecordedRoute;
  claims: RecordedClaim;
  volumes: RecordedVolume;
  csiDrivers: { name: string; attachRequired: boolean };
  budgets: RecordedBudget;
  webhooks: RecordedWebhook;
  configMaps: RecordedConfigMap;
  autoscalers: RecordedAutoscaler;
  /** Only ResourceQuotas that limit pods or their resources. */
  quotas: Named;
  gateways: Named & { className: string; addresses?: string[] };
}

export type Kind = keyof Kinds;

export interface RecordedCertificate {
  /** Such as `API server at 10.0.0.1:6443`, or a file's path. */
  name: string;
  node?: string;
  notAfter: string;
  /** From a TLS handshake, cluster.yaml's machines or the kubeconfig. */
  source: 'handshake' | 'machine' | 'kubeconfig';
}

/** Facts from outside the API's objects. A missing field is unknown. */
export interface Evidence {
  certificates?: RecordedCertificate[];
  /** etcd's member list. `node` is the machine's name, even if the machine has no Node. */
  etcdMembers?: { name: string; node?: string; zone?: string; learner?: boolean; healthy?: boolean }[];
  /** From cluster.yaml. `nodes` are the candidates for the virtual IP; an external load balancer has none. */
  endpoint?: { host: string; nodes?: string[] };
  /** By node: the host in its kubelet's kubeconfig. */
  kubeletApiHosts?: Record<string, string>;
  /** The addresses that host names resolve to on the operator's host. */
  resolved?: Record<string, string[]>;
  /** `unverified`: a timer or cron job was found, and not its results. */
  backup?: { scheduled: boolean; newest?: string; unverified?: boolean };
}

export interface Recording {
  version: typeof RECORDING_VERSION;
  revision?: number;
  /** The model's clock, in ISO 8601. */
  recordedAt: string;
  /** The kubeconfig's context, or the name in cluster.yaml. */
  name?: string;
  /** The API server's `gitVersion`. */
  serverVersion?: string;
  /** The host of the kubeconfig's server. */
  apiHost?: string;
  /** A kind that is missing counts as not recorded. */
  objects: { [K in Kind]?: Listed<Kinds[K]> };
  evidence?: Evidence;
  /** Files of a dump that hold objects and could not be read, each with the reason. */
  damaged?: string[];
}

/** Stands for the value of a flag that is not recorded. */
export const HIDDEN_VALUE = '*';

const PLAIN_VALUE = /^(true|false|\d{1,9}(\.\d+)?|(\d+(\.\d+)?(ms|s|m|h))+)$/;
const SECRET_FLAG = /token$|password|secret$/;
const KEPT_FLAGS =
  /^(name|initial-cluster|etcd-servers|advertise-address|authorization-mode|(en|dis)able-admission-plugins|feature-gates|runtime-config|service-cluster-ip-range|cluster-cidr|service-account-issuer|api-audiences|tls-min-version|controllers|oidc-(issuer-url|username-claim|groups-claim))$/;

/** The recorded form of a flag's value. Other values are hidden, because a hash would reveal a short secret. */
export function flagValue(flag: string, value: string): string {
  if (SECRET_FLAG.test(flag)) return HIDDEN_VALUE;
  if (PLAIN_VALUE.test(value)) return value;
  return KEPT_FLAGS.test(flag) ? value.replace(/\/\/[^/@,]*@/g, '//') : HIDDEN_VALUE;
}

export function itemsOf<K extends Kind>({ objects }: Pick<Recording, 'objects'>, kind: K): Kinds[K][] {
  const listed = objects[kind];
  return listed?.seen ? listed.items : [];
}
