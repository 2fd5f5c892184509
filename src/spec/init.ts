// Writes a commented cluster.yaml, and checks it before it returns.
import { QuorateError } from '../core/errors.ts';
import { writeYaml } from '../core/formats/yaml.ts';
import { hostPort } from '../core/network/host-port.ts';
import { DEFAULTS, DEMO, FIRST_MACHINE_OFFSET, LOCAL_PREFIX_LENGTH, SERVICE_OFFSETS, VIP_OFFSET } from './defaults.ts';
import { parseSpec } from './load.ts';
import { type Cidr, cidrOf, cidrsOverlap, formatCidr, nthAddress, parseCidr } from './network/cidr.ts';
import type { SpecProblem } from './problem.ts';
import { hasIPv6, IPV6_UNSUPPORTED } from './syntax.ts';
import type { ClusterSpec } from './types.ts';
import { DEFAULT_KUBERNETES_VERSION } from './versions/releases.ts';

/** Options of `quorate init`. */
export interface InitOptions {
  readonly name?: string;
  /** Default 3. */
  readonly controlPlanes?: number;
  /** Default 2. */
  readonly workers?: number;
  /** One machine that does everything. */
  readonly single?: boolean;
  /** Machines of role loadbalancer, default 0. */
  readonly loadBalancers?: number;
  readonly loadBalancer?: ClusterSpec['loadBalancer']['type'] | 'none';
  readonly cni?: ClusterSpec['networking']['cni'];
  /** Default local. ssh writes example addresses of 192.0.2.0/24 (TEST-NET-1). */
  readonly driver?: 'local' | 'ssh';
  /** The machines' /24, default 10.87.0.0/24. */
  readonly subnet?: string;
  readonly kubernetesVersion?: string;
}

const ZONES = ['a', 'b', 'c'];
const LOGIN_COMMENT = 'quorate logs in as `ssh HOST` does: set User in ~/.ssh/config, or add user: NAME beside host.';
const ADDRESS_COMMENT = 'If host is a name, or the machines reach each other elsewhere, add address: IP beside role.';
const EXAMPLE_NAME = 'api.example.com';
const EXAMPLE_SUBNET = '192.0.2.0/24';

/** All addresses are written, so that removing a machine changes no other. Throws USAGE for an invalid cluster. */
export function renderClusterYaml(options: InitOptions = {}): string {
  if (options.loadBalancer === 'none' && options.driver !== 'ssh') {
    throw new QuorateError('USAGE', '--load-balancer none is for machines over SSH', {
      hint: 'run: quorate init --driver ssh --load-balancer none',
    });
  }
  const text = render(options.single ? { ...options, controlPlanes: 1, workers: 0 } : options);
  try {
    parseSpec(text, 'cluster.yaml', { unsupported: 'allow' });
  } catch (cause) {
    const problems = cause instanceof QuorateError ? ((cause.data.problems as SpecProblem[] | undefined) ?? []) : [];
    const wrong = problems.filter(({ kind }) => kind !== 'warning');
    if (wrong.length === 0) throw cause;
    throw new QuorateError('USAGE', wrong.map(({ message }) => message).join('\n'), {
      hint: wrong.map(({ fix }) => fix).join('; '),
      data: { problems: wrong },
      cause,
    });
  }
  return text;
}

/** The cluster that `quorate up` builds without a file. */
export function demoSpec(options: InitOptions = {}): ClusterSpec {
  return parseSpec(renderClusterYaml(options), 'the demo cluster').spec;
}

/** The first 10.87.N.0/24 that overlaps no other network. Throws NETWORK_CLASH if all are in use. */
export function freeSubnet(usedCidrs: readonly string[]): string {
  // 0.0.0.0/0 is the default route.
  const used = usedCidrs.flatMap((text) => parseCidr(text) ?? []).filter(({ prefixLength }) => prefixLength > 0);
  for (let third = 0; third < 256; third++) {
    const candidate = parseCidr(`10.87.${third}.0/24`);
    if (candidate && !used.some((other) => cidrsOverlap(candidate, other))) return formatCidr(candidate);
  }
  throw new QuorateError('NETWORK_CLASH', 'no network of 10.87.0.0/16 is free on this host', {
    hint: 'choose a private /24 yourself: quorate init --subnet 10.99.0.0/24',
  });
}

function subnetOf({ driver, subnet }: InitOptions) {
  const text = subnet ?? (driver === 'ssh' ? EXAMPLE_SUBNET : DEMO.subnet);
  const cidr = parseCidr(text);
  if (hasIPv6(text)) {
    throw new QuorateError('USAGE', `subnet "${text}" is IPv6, ${IPV6_UNSUPPORTED}`, {
      hint: `write a private IPv4 network, for example ${DEMO.subnet}`,
    });
  }
  if (cidr === undefined || cidr.prefixLength !== LOCAL_PREFIX_LENGTH) {
    const message = `subnet "${text}" is not an IPv4 network with prefix length ${LOCAL_PREFIX_LENGTH}`;
    throw new QuorateError('USAGE', message, { hint: `write a private network, for example ${DEMO.subnet}` });
  }
  return cidrOf(cidr.first, LOCAL_PREFIX_LENGTH);
}

function render(options: InitOptions): string {
  const network = subnetOf(options);
  const host = options.loadBalancer === 'none' ? EXAMPLE_NAME : (nthAddress(network, VIP_OFFSET) ?? '');
  const isLocal = options.driver !== 'ssh';
  const sans = DEFAULTS.certSANs.join(', ');
  return `# A cluster for quorate. Preview changes: quorate plan. Apply them: quorate up
apiVersion: quorate/v1alpha1
kind: Cluster
metadata:
  name: ${scalar(options.name ?? DEMO.name)}
spec:
  # Version of all machines. Upgrade one minor version at a time.
  kubernetesVersion: ${scalar(options.kubernetesVersion ?? DEFAULT_KUBERNETES_VERSION)}
  # ${endpointComment(options)}
${isLocal ? `  # The machines are in its /24, on a bridge of this host, which has the .1.\n` : ''}  controlPlaneEndpoint: ${hostPort(host, DEFAULTS.port)}
  # More names and addresses for the API servers' certificates.
  certSANs: [${sans}]
  # These must not overlap networks that the machines use. Pod networks: docs/guides/pod-networks.md
  networking:
    podSubnet: ${DEFAULTS.podSubnet}
    serviceSubnet: ${DEFAULTS.serviceSubnet}
    dnsDomain: ${DEFAULTS.dnsDomain}
    cni: ${options.cni ?? (isLocal ? 'flannel' : 'cilium')}
  # ${balancerComment(options)}
  loadBalancer:
    type: ${options.loadBalancer ?? 'haproxy'}
  # An etcd member on each control plane.
  etcd:
    topology: stacked
    # Each control plane makes encrypted backups. Copy them to a bucket, or they are lost with the machines.
    snapshots:
      schedule: "0 */6 * * *"
      retention: 7d
      # s3: { endpoint: "https://s3.example.com", bucket: backups, credentialsFile: ~/.aws/credentials }
  # fast replaces a dead etcd leader, scheduler or API server sooner. It needs one LAN, and disks that are not shared.
  failover: default
  # Prometheus and Alertmanager in the cluster, and a node exporter on every machine. Enable them for production.
  monitoring:
    enabled: false
    # Where alerts go (docs/guides/monitoring.md).
    # alertmanagerConfig: ~/alertmanager.yml
${applicationLines(options, network)}  # Control planes run only the cluster's own pods, unless this is true.
  allowSchedulingOnControlPlanes: ${options.workers === 0}
  # ${countComment(options)}
${isLocal ? '' : `  # ${LOGIN_COMMENT}\n  # ${ADDRESS_COMMENT}\n`}  machines:
${machineLines(options, network).join('\n')}
`;
}

/** Only the owner of real hosts knows which addresses are free, and which disks may hold volumes. */
function applicationLines({ driver, workers = DEMO.workers }: InitOptions, network: Cidr): string {
  const isOn = driver !== 'ssh';
  const isFree = FIRST_MACHINE_OFFSET.worker + workers <= SERVICE_OFFSETS[0];
  const range = SERVICE_OFFSETS.map((offset) => nthAddress(network, offset)).join('-');
  return `  # For applications (docs/guides/storage-and-ingress.md).
  # Free addresses of the machines' network, which MetalLB gives to Services of type LoadBalancer.
  services:
    addresses: ${isOn && isFree ? `[${range}]` : `[] # for example: [${range}]`}
  # A default StorageClass. Its volumes are directories on one node, and do not move with their pod.
  storage:
    local: ${isOn}
  # Two replicas of Traefik for Gateway API and Ingress, at one of those addresses.
  gateway: false
`;
}

function endpointComment({ loadBalancer, loadBalancers = 0 }: InitOptions): string {
  if (loadBalancer === 'none') return 'A DNS name of yours, with an A record for each control plane.';
  if (loadBalancer === 'external') return 'The address of your load balancer. With machines over SSH it can be a name.';
  const holder = loadBalancers > 0 ? 'load balancer' : 'control plane';
  return `The virtual IP for all clients. If the ${holder} that holds it fails, another takes it.`;
}

function balancerComment({ loadBalancer, loadBalancers = 0 }: InitOptions): string {
  if (loadBalancer === 'none') return 'No virtual IP, so the machines can be in different subnets.';
  if (loadBalancer === 'external') {
    return 'Your own: forward TCP to port 6443 of control planes whose https://ADDRESS:6443/readyz answers 200, and keep idle connections.';
  }
  const where = loadBalancers > 0 ? 'on machines of their own' : 'on the control planes';
  if (loadBalancer !== 'nginx') return `HAProxy and keepalived ${where}.`;
  return `NGINX and keepalived ${where}. NGINX notices a dead API server only when connections fail; HAProxy checks them.`;
}

function countComment({ single, controlPlanes = DEMO.controlPlanes }: InitOptions): string {
  if (single)
    return 'While this machine is down, so is everything. Use 3 control planes to survive the loss of any one.';
  if (controlPlanes === 1) return 'One control plane is not highly available. Use 3 to survive the loss of any one.';
  return 'Use an odd number of control planes in different zones: 3 survive the loss of any one, 5 of any two.';
}

function machineLines(options: InitOptions, network: ReturnType<typeof cidrOf>): readonly string[] {
  const { controlPlanes = DEMO.controlPlanes, workers = DEMO.workers, loadBalancers = 0, driver = 'local' } = options;
  const line = (name: string, role: keyof typeof FIRST_MACHINE_OFFSET, index: number) => {
    const address = nthAddress(network, FIRST_MACHINE_OFFSET[role] + index) ?? '';
    const where = driver === 'local' ? `address: ${address}, local: {}` : `ssh: { host: ${address} }`;
    return `    - { name: ${name}, role: ${role}, zone: ${ZONES[index % ZONES.length]}, ${where} }`;
  };
  return [
    ...Array.from({ length: controlPlanes }, (_, index) => line(`cp${index + 1}`, 'control-plane', index)),
    ...Array.from({ length: workers }, (_, index) => line(`worker${index + 1}`, 'worker', index)),
    ...Array.from({ length: loadBalancers }, (_, index) => line(`lb${index + 1}`, 'loadbalancer', index)),
  ];
}

function scalar(text: string): string {
  return writeYaml(text).trim();
}
