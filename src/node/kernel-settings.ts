// Kernel modules and settings, for machines and for the host of local machines.
import { type ClusterSpec, isNode, loadBalancers, type MachineSpec } from '../spec/types.ts';
import { podNetworkOf } from './cni.ts';
import { renderScript } from './script.ts';
import prepareKernel from './scripts/prepare-kernel.sh';

export const SYSCTL_PATH = '/etc/sysctl.d/90-quorate.conf';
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

/** systemd would set the default of all interfaces for them, too. */
const CILIUM = [
  '# Cilium sends packets of pods past the routes that the kernel would check.',
  '-net.ipv4.conf.lxc*.rp_filter = 0',
  '-net.ipv4.conf.cilium_*.rp_filter = 0',
];

/**
 * TCP doubles the pause between retransmissions, up to two minutes. After a network failure of 12 s, etcd members
 * heard nothing of each other for another 10 s (measured). Linux has tcp_rto_max_ms since 6.15.
 */
const CONNECTIONS = [
  '# What was lost is sent again every second, not ever more seldom, and a silent peer is given up.',
  '-net.ipv4.tcp_rto_max_ms = 1000',
  'net.ipv4.tcp_retries2 = 8',
];

const NGINX = [
  '# NGINX listens on the virtual IP while another machine holds it.',
  'net.ipv4.ip_nonlocal_bind = 1',
  '# A dead API server is found by its open connections after eight seconds; NGINX has no times of its own for that.',
  'net.ipv4.tcp_keepalive_time = 5',
  'net.ipv4.tcp_keepalive_intvl = 1',
  'net.ipv4.tcp_keepalive_probes = 3',
];

export function sysctlSettings(spec: ClusterSpec, machine: MachineSpec): string {
  const usesNginx = spec.loadBalancer.type === 'nginx' && loadBalancers(spec).some(({ name }) => name === machine.name);
  const lines = [
    '# Written by quorate.',
    ...CONNECTIONS,
    ...(isNode(machine) ? NETWORK : []),
    ...(isNode(machine) && spec.networking.cni === 'cilium' ? CILIUM : []),
    ...(usesNginx ? NGINX : []),
  ];
  return `${lines.join('\n')}\n`;
}

/** For the firewall; on nodes also for containerd, Services and the pod network. */
export function kernelModules(spec: ClusterSpec, machine: MachineSpec): readonly string[] {
  const forPods = ['overlay', 'veth', 'nf_nat', ...podNetworkOf(spec).kernelModules];
  return ['nf_tables', 'nf_conntrack', ...(isNode(machine) ? forPods : [])];
}

/** For nodes, and for the host of local machines. A higher value stays. */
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
  'vm.overcommit_memory',
  'vm.panic_on_oom',
  'kernel.panic',
  'kernel.panic_on_oops',
  'kernel.keys.root_maxkeys',
  'kernel.keys.root_maxbytes',
  'kernel.timer_migration',
  'net.core.bpf_jit_enable',
];

/** What quorate, kube-proxy and Cilium set in a machine's own network namespace. */
const SET_IN_NAMESPACE: readonly string[] = [
  ...[...CONNECTIONS, ...NETWORK, ...NGINX].flatMap((line) => /^-?([\w.-]+) = /.exec(line)?.[1] ?? []),
  'net.netfilter.nf_conntrack_tcp_timeout_established',
  'net.netfilter.nf_conntrack_tcp_timeout_close_wait',
  'net.ipv4.conf.all.route_localnet',
  'net.ipv4.conf.all.rp_filter',
];

/** The script that saves settings and raises limits on a machine, or without one on the host of local machines. */
export function prepareKernelScript(machine?: MachineSpec): string {
  const changed = [...Object.keys(MINIMUM_SYSCTLS), ...SET_BY_COMPONENTS, ...(machine ? SET_IN_NAMESPACE : [])];
  const minimums = machine === undefined || isNode(machine) ? Object.entries(MINIMUM_SYSCTLS) : [];
  return renderScript(prepareKernel, {
    CHANGED_SETTINGS: [...new Set(changed)].join(' '),
    MINIMUM_SETTINGS: minimums.map(([key, value]) => `${key}=${value}`).join(' '),
  });
}
