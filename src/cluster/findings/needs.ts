// The health conditions, and which of them can fail when another does. What a finding explains follows from this alone.

/** In the order of `quorate health`, each with the conditions that it needs on the same machine. */
const NEEDS = {
  machines: ['disk-writes'],
  clocks: [],
  'disk-writes': [],
  disks: [],
  services: ['machines'],
  'network-rules': [],
  'etcd-history': [],
  'etcd-quorum': ['etcd-history'],
  'etcd-members': ['machines', 'etcd-quorum'],
  'etcd-leader': ['etcd-members'],
  'api-servers': ['etcd-members'],
  vip: ['services'],
  addresses: [],
  backends: ['api-servers'],
  'owners-balancer': [],
  'node-balancers': ['machines'],
  endpoint: ['vip', 'api-servers'],
  failover: ['vip'],
  'endpoint-records': [],
  leases: ['control-plane-pods'],
  // The kubelet of a control plane uses its own API server.
  nodes: ['api-servers'],
  'pod-starts': ['pod-network'],
  kubelets: ['nodes'],
  'pod-network': ['nodes'],
  objects: [],
  admission: [],
  'control-plane-pods': ['nodes'],
  manifests: [],
  addons: ['pod-starts'],
  monitoring: ['addons'],
  'dns-spread': ['pod-network'],
  'service-access': ['pod-network'],
  'nodes-current': ['service-access'],
  metrics: [],
  scrapes: [],
  'service-addresses': [],
  volumes: [],
  routes: [],
  'listed-addons': [],
  certificates: [],
  backups: [],
  workloads: [],
} as const;

export type ConditionId = keyof typeof NEEDS;

export const CONDITION_IDS = Object.keys(NEEDS) as readonly ConditionId[];

function needs(condition: ConditionId, other: ConditionId): boolean {
  const direct: readonly ConditionId[] = NEEDS[condition];
  return condition === other || direct.some((one) => needs(one, other));
}

const DEPENDENTS = new Map(CONDITION_IDS.map((id) => [id, CONDITION_IDS.filter((one) => needs(one, id))]));

/** The condition, and all that need it. */
export const dependentsOf = (condition: ConditionId): readonly ConditionId[] => DEPENDENTS.get(condition) ?? [];

/** These conditions fail for the whole cluster, never for one machine. */
export const isOfWholeCluster = (condition: ConditionId): boolean =>
  condition === 'etcd-history' || condition === 'etcd-quorum';
