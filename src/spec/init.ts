// Writes a cluster.yaml with only what its owner decides, and checks it before it returns.
import { QuorateError } from '../core/errors.ts';
import { writeYaml } from '../core/formats/yaml.ts';
import { hostPort } from '../core/network/host-port.ts';
import { DEFAULTS, DEMO, FIRST_MACHINE_OFFSET, LOCAL_PREFIX_LENGTH, VIP_OFFSET } from './defaults.ts';
import { parseSpec } from './load.ts';
import { type Cidr, formatCidr, nthAddress, parseCidr } from './network/cidr.ts';
import { clusterSubnets, type Surroundings } from './network/free-subnets.ts';
import type { SpecProblem } from './problem.ts';
import type { ClusterInput } from './schema.ts';
import { hasIPv6, IPV6_UNSUPPORTED, splitEndpoint } from './syntax.ts';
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
  /** Default local. Without `site`, ssh writes example addresses. */
  readonly driver?: 'local' | 'ssh';
  /** The machines' network: a /24 for local machines, default 10.87.0.0/24. */
  readonly subnet?: string;
  readonly kubernetesVersion?: string;
  /** The user's own hosts, instead of counts. */
  readonly site?: Site;
  /** What the operator's host knows of the network. */
  readonly known?: Omit<Surroundings, 'addresses'>;
}

export type InitMachine = ClusterInput['spec']['machines'][number];

export interface Site {
  /** host:port */
  readonly endpoint: string;
  /** If the endpoint is a name. */
  readonly virtualIP?: string;
  readonly machines: readonly InitMachine[];
}

export const ROLE_PREFIXES = { 'control-plane': 'cp', worker: 'worker', loadbalancer: 'lb' } as const;
export type InitRole = keyof typeof ROLE_PREFIXES;

/** Only local machines get zones: those of real hosts are their owner's knowledge. */
const ZONES = ['a', 'b', 'c'];
const EXAMPLE_NAME = 'api.example.com';
/** TEST-NET-1. */
const EXAMPLE_SUBNET = '192.0.2.0/24';

/** All addresses are written, so that removing a machine changes no other. Throws USAGE for an invalid cluster. */
export function renderClusterYaml(options: InitOptions = {}): string {
  if (options.loadBalancer === 'none' && options.driver !== 'ssh') {
    throw new QuorateError('USAGE', '--load-balancer none is for machines over SSH', {
      hint: 'run: quorate init --driver ssh --load-balancer none',
    });
  }
  const text = render(options);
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

function subnetOf({ driver, subnet }: InitOptions): Cidr {
  const text = subnet ?? (driver === 'ssh' ? EXAMPLE_SUBNET : DEMO.subnet);
  const cidr = parseCidr(text);
  if (hasIPv6(text)) {
    throw new QuorateError('USAGE', `subnet "${text}" is IPv6, ${IPV6_UNSUPPORTED}`, {
      hint: `write a private IPv4 network, for example ${DEMO.subnet}`,
    });
  }
  if (cidr !== undefined && (driver === 'ssh' || cidr.prefixLength === LOCAL_PREFIX_LENGTH)) return cidr;
  const size = driver === 'ssh' ? '' : ` with prefix length ${LOCAL_PREFIX_LENGTH}`;
  throw new QuorateError('USAGE', `subnet "${text}" is not an IPv4 network${size}`, {
    hint: `write a private network, for example ${DEMO.subnet}`,
  });
}

/** Local machines, or examples for hosts. */
function numberedSite(options: InitOptions, network: Cidr): Site {
  const { single, controlPlanes = DEMO.controlPlanes, workers = DEMO.workers, loadBalancers = 0 } = options;
  const counts = single
    ? { 'control-plane': 1 }
    : { 'control-plane': controlPlanes, worker: workers, loadbalancer: loadBalancers };
  const slots = (Object.entries(counts) as [InitRole, number][]).flatMap(([role, length]) =>
    Array.from({ length }, (_, index) => ({ role, index, offset: FIRST_MACHINE_OFFSET[role] + index })),
  );
  const isSsh = options.driver === 'ssh';
  // The last address is the broadcast address, and the first two are the network's and its router's.
  const isTight = isSsh && slots.some(({ offset }) => offset >= network.size - 1);
  if (isTight && slots.length + 4 > network.size) {
    throw new QuorateError(
      'USAGE',
      `${formatCidr(network)} is too small for ${slots.length} machines and the endpoint`,
      {
        hint: 'pass a larger --subnet, or name your hosts: quorate init HOST... --endpoint ADDRESS',
      },
    );
  }
  const machines = slots.map(({ role, index, offset }, position): InitMachine => {
    const address = nthAddress(network, isTight ? 3 + position : offset) ?? '';
    const where = isSsh ? { ssh: { host: address } } : { zone: ZONES[index % ZONES.length], address, local: {} };
    return { name: `${ROLE_PREFIXES[role]}${index + 1}`, role, ...where };
  });
  const host = options.loadBalancer === 'none' ? EXAMPLE_NAME : nthAddress(network, isTight ? 2 : VIP_OFFSET);
  return { endpoint: hostPort(host ?? '', DEFAULTS.port), machines };
}

function render(options: InitOptions): string {
  const network = subnetOf(options);
  const site = options.site ?? numberedSite(options, network);
  const { machines, virtualIP } = site;
  const isSsh = options.driver === 'ssh';
  const type = options.loadBalancer === 'haproxy' ? undefined : options.loadBalancer;
  const lines = [
    `kubernetesVersion: ${inline(options.kubernetesVersion ?? DEFAULT_KUBERNETES_VERSION)}`,
    `controlPlaneEndpoint: ${site.endpoint}  # ${endpointComment(options, site)}`,
    ...section('loadBalancer', { type, virtualIP }),
    ...section('networking', { cni: options.cni, ...subnetsOf(options, site, network) }),
    ...(machines.some(({ role }) => role === 'worker') ? [] : ['allowSchedulingOnControlPlanes: true']),
    `machines:${isSsh ? '  # if they are in several racks, add zone: RACK to each' : ''}`,
    ...machines.map((machine) => `  - ${inline(machine)}`),
  ];
  const guide = isSsh
    ? 'Backups, alerts and volumes: docs/get-started/production-cluster.md'
    : 'Apply changes: quorate up';
  return `# All settings and their defaults: docs/reference/cluster-yaml.md
# ${guide}
apiVersion: quorate/v1alpha1
kind: Cluster
metadata:
  name: ${inline(options.name ?? DEMO.name)}
spec:
${lines.map((line) => `  ${line}\n`).join('')}`;
}

/** Empty for the defaults. */
function subnetsOf({ known, site: own, subnet }: InitOptions, site: Site, network: Cidr): object {
  const addresses = [
    site.virtualIP ?? splitEndpoint(site.endpoint).host,
    ...site.machines.flatMap(({ address, ssh }) => address ?? ssh?.host ?? []),
  ];
  const given = own === undefined || subnet !== undefined ? [formatCidr(network)] : [];
  const chosen = clusterSubnets({ ...known, addresses, networks: [...given, ...(known?.networks ?? [])] });
  return chosen.podSubnet === DEFAULTS.podSubnet && chosen.serviceSubnet === DEFAULTS.serviceSubnet ? {} : chosen;
}

/** A line for each field, so that more can be added below. */
function section(name: string, fields: object): readonly string[] {
  const set = Object.entries(fields).filter(([, value]) => value !== undefined);
  return set.length === 0 ? [] : [`${name}:`, ...set.map(([field, value]) => `  ${field}: ${inline(value)}`)];
}

function endpointComment({ loadBalancer, driver }: InitOptions, { virtualIP }: Site): string {
  if (loadBalancer === 'none') return 'give this name an A record for each control plane';
  if (loadBalancer === 'external') return 'your load balancer: docs/get-started/cloud.md';
  if (virtualIP !== undefined) return 'the name of the virtual IP';
  return driver === 'ssh' ? 'the virtual IP' : 'the virtual IP; the machines are in its /24';
}

function inline(value: unknown): string {
  return writeYaml(value, { flow: true }).trim();
}
