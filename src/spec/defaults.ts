/** Defaults of cluster.yaml. Home and office networks rarely use these subnets. */
export const DEFAULTS = {
  port: 6443,
  /** For quorate's load balancer in an adopted cluster: kubeadm's API servers hold their port on every address. */
  adoptedPort: 8443,
  certSANs: ['localhost', '127.0.0.1'],
  podSubnet: '10.42.0.0/16',
  serviceSubnet: '10.43.0.0/16',
  /** kubeadm's default. */
  adoptedServiceSubnet: '10.96.0.0/12',
  dnsDomain: 'cluster.local',
  snapshotSchedule: '0 */6 * * *',
  snapshotRetention: '7d',
  snapshotDirectory: '/var/lib/quorate/backups',
  s3Region: 'us-east-1',
  cilium: { routing: 'tunnel', kubeProxyReplacement: false, hubble: true },
  ciliumClusterName: 'default',
  /** Enough for two health checks 10 s apart, and their timeout. */
  detectionSeconds: 30,
  maxUnavailable: '10%',
  applicationTimeoutMinutes: 10,
  sshPort: 22,
  // changed-defaults.ts says where these apply.
  runc: 'v1.5.4',
  podSecurity: { enforce: 'baseline' },
  podPidsLimit: 4096,
  unhealthy: { diskStalled: '1m', notReady: '5m' },
  keepDeleted: '1d',
} as const;

/** The cluster that `quorate up` builds without a file. */
export const DEMO = {
  name: 'demo',
  subnet: '10.87.0.0/24',
  controlPlanes: 3,
  workers: 2,
} as const;

/** Local machines are in the /24 of the virtual IP. */
export const LOCAL_PREFIX_LENGTH = 24;
/** This host's address in that /24, the machines' gateway. */
export const GATEWAY_OFFSET = 1;
/** The virtual IP of `quorate init`. */
export const VIP_OFFSET = 10;
/** The first address for machines without one. */
export const FIRST_MACHINE_OFFSET = { 'control-plane': 11, worker: 21, etcd: 31, loadbalancer: 41 } as const;

/** The first and last address for Services in the /24 of local machines. */
export const SERVICE_OFFSETS = [200, 249] as const;

/** Pod network of each node, the controller manager's default. */
export const NODE_CIDR_PREFIX_LENGTH = 24;

/** The name is embedded in other names: directories, cgroups, kubeconfig contexts. */
export const MAX_CLUSTER_NAME = 32;

interface EndpointSettings {
  readonly adopted?: { readonly apiServerPort?: number | null } | null;
  readonly loadBalancer?: { readonly type?: string | null } | null;
}

/** The port of a controlPlaneEndpoint that has none. */
export function defaultEndpointPort({ adopted, loadBalancer }: EndpointSettings): number {
  if (adopted === undefined) return DEFAULTS.port;
  return loadBalancer?.type === 'external' ? (adopted?.apiServerPort ?? DEFAULTS.port) : DEFAULTS.adoptedPort;
}
