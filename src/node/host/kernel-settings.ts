// Kernel modules and settings, for machines and for the host of local machines.
import { balancerHosts, ownBalancerType } from '../../spec/network/previous-endpoints.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../../spec/types.ts';
import { SET_BY_CILIUM } from '../../spec/upstream/cilium.ts';
import { isMap } from '../../spec/yaml/values.ts';
import { POD_NETWORK_MODULES, podNetworkOf } from '../addons/cni.ts';
import type { MachineFacts } from '../facts/facts.ts';
import { SCRIPTS_DIR } from '../paths.ts';
import { renderScript } from '../scripts/script.ts';
import prepareKernel from './prepare-kernel.sh';
import tuneConnections from './tune-connections.sh';

export const SYSCTL_PATH = '/etc/sysctl.d/90-quorate.conf';
export const CILIUM_SYSCTL_PATH = '/etc/sysctl.d/99-zzz-quorate-cilium.conf';
export const TUNE_CONNECTIONS_PATH = `${SCRIPTS_DIR}/tune-connections`;
export const KERNEL_MODULES_PATH = '/etc/modules-load.d/quorate.conf';

/** A leading dash: systemd-sysctl ignores keys that the kernel does not have. */
const NETWORK = [
  '# Pods and Services are routed by the machines.',
  'net.ipv4.ip_forward = 1',
  '# Replies may come back by another interface than the route would say (loose mode).',
  '-net.ipv4.conf.default.rp_filter = 2',
  '# Where bridged pods exist, Services are to apply to them too.',
  '-net.bridge.bridge-nf-call-iptables = 1',
];

const IPV6 = ['# Pods and Services are routed in IPv6 too.', 'net.ipv6.conf.all.forwarding = 1'];

/** Only for these interfaces: a pod must not become the machine's router. With slashes, a name may have dots. */
function keepAdvertisements(interfaces: readonly string[]): readonly string[] {
  return interfaces.flatMap((name) => [
    `# With forwarding, the kernel would drop the default route that a router advertises on ${name}.`,
    `-net/ipv6/conf/${name}/accept_ra = 2`,
  ]);
}

const CILIUM = [
  '# Cilium sends packets of pods past the routes that the kernel would check.',
  '# The kernel takes the higher of this value and that of the interface. Ubuntu sets it to 2.',
  'net.ipv4.conf.all.rp_filter = 0',
];

/** Only in one file: systemd applies a repeated pattern at its first place, and a later `conf.*` would win. */
const CILIUM_INTERFACES = ['-net.ipv4.conf.lxc*.rp_filter = 0', '-net.ipv4.conf.cilium_*.rp_filter = 0'];

type Sysctls = Readonly<Record<string, string>>;

/** Linux has it since 6.15. */
const RTO_CAP = 'net.ipv4.tcp_rto_max_ms';

/** TCP gives up on a dead peer after about 100 s. */
const TCP_WITHOUT_CAP: Sysctls = { 'net.ipv4.tcp_retries2': '8' };

/**
 * TCP doubles the pause between retransmissions. So after a network failure, etcd members can stay out of contact for
 * as long again. With the cap, each retry lasts a second, so the same 100 s need more retries.
 */
const TCP_WITH_CAP: Sysctls = {
  'net.ipv4.tcp_retries2': '100',
  'net.ipv4.tcp_syn_retries': '100',
  'net.ipv4.tcp_orphan_retries': '100',
  [RTO_CAP]: '1000',
};

const CONNTRACK_MAX = 'net.netfilter.nf_conntrack_max';
/** kube-proxy's defaults. kube-proxy itself would exit in a container, where the limit is read-only. */
const CONNTRACK = { min: 131_072, perCore: 32_768 };

const NGINX = [
  '# NGINX listens on the virtual IP while another machine holds it.',
  'net.ipv4.ip_nonlocal_bind = 1',
  '# A dead API server is found by its open connections after 17 s; NGINX has no times of its own for that.',
  '# They apply to the whole machine, so the probes must outlast a network outage of 10 s.',
  'net.ipv4.tcp_keepalive_time = 5',
  'net.ipv4.tcp_keepalive_intvl = 1',
  'net.ipv4.tcp_keepalive_probes = 12',
];

/** Kubernetes' pkg/kubelet/cm, setupKernelTunables. */
const KUBELET = [
  '# With protectKernelDefaults, the kubelet does not set these, and exits if one differs.',
  'vm.overcommit_memory = 1',
  'vm.panic_on_oom = 0',
  'kernel.panic = 10',
  'kernel.panic_on_oops = 1',
  'kernel.keys.root_maxkeys = 1000000',
  'kernel.keys.root_maxbytes = 25000000',
];

const hasCilium = (spec: ClusterSpec, machine: MachineSpec): boolean =>
  isNode(machine) && spec.networking.cni === 'cilium';

function sysctlLines(spec: ClusterSpec, machine: MachineSpec, advertised: readonly string[] = []): readonly string[] {
  const usesNginx = ownBalancerType(spec) === 'nginx' && balancerHosts(spec).some(({ name }) => name === machine.name);
  const isProtected = (machine.kubelet?.protectKernelDefaults ?? spec.kubelet?.protectKernelDefaults) === true;
  return [
    ...(isNode(machine) ? NETWORK : []),
    ...(machine.address6 === undefined ? [] : [...keepAdvertisements(advertised), ...IPV6]),
    ...(hasCilium(spec, machine) ? CILIUM : []),
    ...(isNode(machine) && isProtected ? KUBELET : []),
    ...(usesNginx ? NGINX : []),
  ];
}

export function sysctlSettings(spec: ClusterSpec, machine: MachineSpec, advertised?: readonly string[]): string {
  return `${['# Written by quorate.', ...sysctlLines(spec, machine, advertised)].join('\n')}\n`;
}

/** For the last file, so that a reload of all files ends with these values, also on a hardened host. */
export function ciliumSysctlSettings(spec: ClusterSpec, machine: MachineSpec): string | undefined {
  return hasCilium(spec, machine)
    ? `${['# Written by quorate.', ...CILIUM, ...CILIUM_INTERFACES].join('\n')}\n`
    : undefined;
}

/** Skips keys with wildcards. */
function valuesOf(lines: readonly string[]): Readonly<Record<string, string>> {
  const matches = lines.map((line) => /^-?([\w.-]+) = (.*)/.exec(line));
  return Object.fromEntries(matches.flatMap((match) => (match ? [[match[1], match[2]]] : [])));
}

/** What SYSCTL_PATH sets on a machine. */
export function wantedSysctls(spec: ClusterSpec, machine: MachineSpec): Readonly<Record<string, string>> {
  return valuesOf(sysctlLines(spec, machine));
}

const FIREWALL_MODULES = ['nf_tables', 'nf_conntrack'];
const POD_MODULES = ['overlay', 'veth', 'nf_nat'];

/** For the firewall; on nodes also for containerd, Services and the pod network. */
export function kernelModules(spec: ClusterSpec, machine: MachineSpec): readonly string[] {
  return [...FIREWALL_MODULES, ...(isNode(machine) ? [...POD_MODULES, ...podNetworkOf(spec).kernelModules] : [])];
}

/** For nodes, and for the host of local machines. Higher values are kept. */
export const MINIMUM_SYSCTLS: Readonly<Record<string, number>> = {
  'net.ipv4.ip_forward': 1,
  // Container runtimes, kubelets, systemd and pods watch files. The default of 128 is soon gone.
  'fs.inotify.max_user_instances': 8192,
  'fs.inotify.max_user_watches': 524_288,
  'kernel.pid_max': 262_144,
};

/**
 * What the kubelet (kubernetes pkg/kubelet/cm, setupKernelTunables) and Cilium (pkg/datapath/loader, Reinitialize) set
 * for the whole kernel, also from a container.
 */
const SET_BY_COMPONENTS: readonly string[] = [
  ...Object.keys(valuesOf(KUBELET)),
  'kernel.timer_migration',
  'net.core.bpf_jit_enable',
];

const SET_BY_PROXY: readonly string[] = [
  'net.netfilter.nf_conntrack_tcp_timeout_established',
  'net.netfilter.nf_conntrack_tcp_timeout_close_wait',
];

/** What quorate, kube-proxy and Cilium set in a machine's own network namespace. */
const SET_IN_NAMESPACE: readonly string[] = [
  ...Object.keys(TCP_WITH_CAP),
  ...Object.keys(valuesOf([...NETWORK, ...NGINX])),
  ...SET_BY_PROXY,
  'net.ipv4.conf.all.route_localnet',
  'net.ipv4.conf.all.rp_filter',
];

/** The script that saves settings and raises limits on a machine, or without one on the host of local machines. */
export function prepareKernelScript(machine?: MachineSpec): string {
  const changed = [...Object.keys(MINIMUM_SYSCTLS), ...SET_BY_COMPONENTS, ...(machine ? SET_IN_NAMESPACE : [])];
  if (machine?.address6 !== undefined) changed.push(...Object.keys(valuesOf(IPV6)));
  const minimums = machine === undefined || isNode(machine) ? MINIMUM_SYSCTLS : {};
  return renderScript(prepareKernel, {
    CHANGED_SETTINGS: [...new Set(changed)].join(' '),
    MINIMUM_SETTINGS: assignments(minimums),
  });
}

/** The script that applies what depends on the running kernel. A machine may boot another kernel at any time. */
export function tuneConnectionsScript(): string {
  return renderScript(tuneConnections, {
    TCP_WITH_CAP: assignments(TCP_WITH_CAP),
    TCP_WITHOUT_CAP: assignments(TCP_WITHOUT_CAP),
    CONNTRACK_MIN: CONNTRACK.min,
    CONNTRACK_PER_CORE: CONNTRACK.perCore,
  });
}

function assignments(settings: Readonly<Record<string, string | number>>): string {
  return Object.entries(settings)
    .map(([key, value]) => `${key}=${value}`)
    .join(' ');
}

function minimumsOn({ kubeProxy }: ClusterSpec, machine: MachineSpec): Readonly<Record<string, number>> {
  const isSetByProxy = isNode(machine) && isMap(kubeProxy?.conntrack) && Boolean(kubeProxy.conntrack.maxPerCore);
  return { ...(isNode(machine) ? MINIMUM_SYSCTLS : {}), ...(isSetByProxy ? {} : { [CONNTRACK_MAX]: CONNTRACK.min }) };
}

/** What each boot raises settings to. */
export function sysctlFloors(machine: MachineSpec, cpus: number): Readonly<Record<string, number>> {
  const entries = Math.max(CONNTRACK.min, cpus * CONNTRACK.perCore);
  return {
    ...(isNode(machine) ? MINIMUM_SYSCTLS : {}),
    [CONNTRACK_MAX]: entries,
    'net.nf_conntrack_max': entries,
    'net.netfilter.nf_conntrack_buckets': entries / 4,
  };
}

export interface ReservedSysctl {
  /** Absent if it varies. */
  readonly value?: string;
  readonly why: string;
}

/** The keys that quorate or a component sets on a machine. */
export function reservedSysctls(spec: ClusterSpec, machine: MachineSpec): ReadonlyMap<string, ReservedSysctl> {
  const fixed = (by: string, values: Sysctls): [string, ReservedSysctl][] =>
    Object.entries(values).map(([key, value]) => [key, { value, why: `${by} ${value}` }]);
  const varying = (why: string, keys: readonly string[]): [string, ReservedSysctl][] =>
    keys.map((key) => [key, { why }]);
  const { cni, cilium } = spec.networking;
  const ofNodes = [
    ...fixed('the kubelet needs', valuesOf(KUBELET)),
    ...fixed('Cilium sets it to', cni === 'cilium' ? SET_BY_CILIUM : {}),
    ...varying('kube-proxy sets it; use spec.kubeProxy.conntrack', cilium?.kubeProxyReplacement ? [] : SET_BY_PROXY),
  ];
  return new Map([
    ...fixed("the cluster's network needs", wantedSysctls(spec, machine)),
    ...varying('quorate sets it, so that TCP recovers from an outage in time', Object.keys(TCP_WITH_CAP)),
    ...(isNode(machine) ? ofNodes : []),
  ]);
}

/** What an observation reads of the kernel, for any machine of any cluster. */
export const OBSERVED_SYSCTLS: readonly string[] = Object.keys({
  ...TCP_WITH_CAP,
  [CONNTRACK_MAX]: CONNTRACK.min,
  ...valuesOf([...NETWORK, ...IPV6, ...CILIUM, ...NGINX, ...KUBELET]),
  ...MINIMUM_SYSCTLS,
});
export const OBSERVED_MODULES: readonly string[] = [
  ...new Set([...FIREWALL_MODULES, ...POD_MODULES, ...POD_NETWORK_MODULES]),
];

/** Settings and modules that the running kernel lacks. */
export function kernelDrift(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): readonly string[] {
  const { sysctls = {}, unloadedModules = [] } = facts;
  const wanted = { ...wantedSysctls(spec, machine), ...(RTO_CAP in sysctls ? TCP_WITH_CAP : TCP_WITHOUT_CAP) };
  const minimums = minimumsOn(spec, machine);
  const settings = Object.entries(sysctls).flatMap(([key, value]) => {
    if (key in wanted) return value === wanted[key] ? [] : [`${key} is ${value} instead of ${wanted[key]}`];
    const least = minimums[key];
    return least !== undefined && Number(value) < least ? [`${key} is ${value} instead of at least ${least}`] : [];
  });
  const modules = kernelModules(spec, machine).filter((name) => unloadedModules.includes(name));
  return [...settings, ...modules.map((name) => `kernel module ${name} is not loaded`)];
}
