// Two nftables tables: a firewall, and masquerading for pod egress. They do not depend on kube-proxy's tables.
import { createHash } from 'node:crypto';
import { basename } from 'node:path/posix';
import { memoizeByObject } from '../../core/per-object.ts';
import { isDualStack } from '../../spec/network/dual-stack.ts';
import { peerNetworks } from '../../spec/network/mesh.ts';
import {
  CILIUM_HEALTH_PORT,
  CONTROLLER_MANAGER_PORT,
  ETCD_CLIENT_PORT,
  ETCD_METRICS_PORT,
  ETCD_PEER_PORT,
  HAPROXY_METRICS_PORT,
  KUBE_PROXY_HEALTH_PORT,
  KUBE_PROXY_METRICS_PORT,
  KUBELET_PORT,
  NODE_EXPORTER_PORT,
  SCHEDULER_PORT,
  vxlanPortOf,
} from '../../spec/network/ports.ts';
import { balancerHosts } from '../../spec/network/previous-endpoints.ts';
import { type ClusterSpec, controlPlanes, etcdMachines, isNode, type MachineSpec } from '../../spec/types.ts';
import { addonPorts } from '../addons/catalogue.ts';
import { FLANNEL_NODES, podNetworkOf } from '../addons/cni.ts';
import { type Component, type NodeInput, PLACEMENTS, unitPath } from '../component.ts';
import type { MachineFacts } from '../facts/facts.ts';
import { scriptFile, textFile } from '../file.ts';
import {
  CILIUM_SYSCTL_PATH,
  ciliumSysctlSettings,
  KERNEL_MODULES_PATH,
  kernelDrift,
  kernelModules,
  prepareKernelScript,
  SYSCTL_PATH,
  sysctlSettings,
  TUNE_CONNECTIONS_PATH,
  tuneConnectionsScript,
} from '../host/kernel-settings.ts';
import { replaceTable, tableFamilies } from '../masquerade.ts';
import { CLUSTER_PATH, FORMER_SETTINGS_PATH, LOADED_TABLES_DIR, SCRIPTS_DIR } from '../paths.ts';
import { ownSourceChain, sourceChains } from './source-rules.ts';

const FIREWALL_PATH = '/etc/quorate/nftables/firewall.nft';
/** Pods reach the outside with their node's address. flannel does not masquerade (addons/flannel/flannel.ts). */
export const MASQUERADE_PATH = '/etc/quorate/nftables/masquerade.nft';

const PREPARE_KERNEL_PATH = `${SCRIPTS_DIR}/prepare-kernel`;

const UNIT = 'quorate-network.service';
const EFFECT = { restarts: UNIT };

export const network: Component = {
  id: 'network',
  part: 'firewall',
  what: 'network rules',
  about:
    'Kernel settings, and a firewall that closes internal ports, pods and ClusterIPs to machines outside the cluster.',
  runsOn: PLACEMENTS.all,
  files: [
    textFile(KERNEL_MODULES_PATH, modulesFile, EFFECT),
    scriptFile(PREPARE_KERNEL_PATH, ({ machine }) => prepareKernelScript(machine), EFFECT),
    scriptFile(TUNE_CONNECTIONS_PATH, tuneConnectionsScript, EFFECT),
    textFile(
      SYSCTL_PATH,
      ({ whole, machine, facts }) => sysctlSettings(whole, machine, facts.advertisedInterfaces),
      EFFECT,
    ),
    textFile(CILIUM_SYSCTL_PATH, ({ whole, machine }) => ciliumSysctlSettings(whole, machine), EFFECT),
    textFile(FIREWALL_PATH, ({ whole, machine }) => firewall(whole, machine), EFFECT),
    // Among the first files that a machine gets: it marks the machine as taken.
    textFile(CLUSTER_PATH, ({ spec }) => `${spec.name}\n`),
    textFile(unitPath(UNIT), ({ whole, machine }) => networkUnit(whole, machine)),
    reloadAfterFlush(UNIT),
  ],
  units: [UNIT],
  drift: (spec, machine, facts) => [...tableDrift(spec, machine, facts), ...kernelDrift(spec, machine, facts)],
  owns: ['/etc/quorate'],
  change: 'in place',
};

function modulesFile({ whole, machine }: NodeInput): string {
  return ['# Written by quorate.', ...kernelModules(whole, machine), ''].join('\n');
}

const PROXY_TABLE = 'ip kube-proxy';

/** In its other modes, kube-proxy notices deleted rules itself. */
const hasProxyTable = ({ kubeProxy }: ClusterSpec): boolean => (kubeProxy?.mode ?? 'nftables') === 'nftables';

function tableDrift(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): readonly string[] {
  const { tables, alteredTables = [], files, startedMs } = facts;
  if (tables === undefined) return ['`nft list chains` fails'];
  const wanted = [
    'inet quorate',
    ...(FLANNEL_NODES.has(spec, machine) && files[MASQUERADE_PATH] !== undefined
      ? tableFamilies(spec).map((family) => `${family} quorate_masquerade`)
      : []),
    ...(hasProxyTable(spec) && startedMs?.['kube-proxy'] !== undefined ? [PROXY_TABLE] : []),
  ];
  const missing = wanted.filter((table) => !tables.includes(table));
  const altered = wanted.filter((table) => tables.includes(table) && alteredTables.includes(table));
  return [
    ...(missing.length === 0 ? [] : [`nftables has no table ${missing.join(', ')}`]),
    ...(altered.length === 0 ? [] : [`rules were changed in nftables table ${altered.join(', ')}`]),
  ];
}

/** For a table whose unit keeps its listing in LOADED_TABLES_DIR. Without a listing, it was never loaded. */
export function listedTableDrift(table: string, { tables, alteredTables }: MachineFacts): readonly string[] {
  if (tables === undefined || !alteredTables?.includes(table)) return [];
  return [tables.includes(table) ? `rules were changed in nftables table ${table}` : `nftables has no table ${table}`];
}

/** PartOf= would miss a start of nftables.service, and would leave the firewall open after a stop. */
export function reloadAfterFlush(unit: string): Component['files'][number] {
  const reload = `-/usr/bin/systemctl --no-block try-restart ${unit}`;
  const dropIn = `# Written by quorate. nftables.service deletes all tables when it starts, reloads and stops.
[Service]
ExecStartPost=${reload}
ExecReload=${reload}
ExecStopPost=${reload}
`;
  return textFile(`${unitPath('nftables.service')}.d/${basename(unit, '.service')}.conf`, () => dropIn);
}

/** kube-proxy writes deleted rules again only after an hour, or when it restarts. */
const RESTART_PROXY = `nft -t list chain ${PROXY_TABLE} services 2>/dev/null | grep -q vmap || pkill -x --ns 1 --nslist net kube-proxy || true`;

/** nft normalizes rules, so drift is detected by comparing `nft list` output, not the rule files. */
const keepListing = (family: string, table: string): string =>
  `ExecStartPost=-/bin/sh -c 'nft -s list table ${family} ${table} > ${LOADED_TABLES_DIR}/${family}-${table}'\n`;

/** The same on every machine. */
const commonRules = memoizeByObject(firewallRules);

export function firewall(spec: ClusterSpec, machine: MachineSpec): string {
  const own = ownSourceChain(spec, machine);
  return own === '' ? commonRules(spec) : `${commonRules(spec)}table inet quorate {\n${own}}\n`;
}

/** A run may have been killed between the file and the restart. */
export function hasLoadedFirewall(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts | undefined): boolean {
  const [file, unit] = [facts?.files[FIREWALL_PATH], facts?.units[UNIT]];
  const digest = createHash('sha256').update(firewall(spec, machine)).digest('hex');
  return file?.sha256 === digest && unit?.active === true && file.mtimeMs <= unit.activeSinceMs;
}

const INTERNAL_PORTS = [
  ETCD_METRICS_PORT,
  KUBE_PROXY_METRICS_PORT,
  KUBELET_PORT,
  KUBE_PROXY_HEALTH_PORT,
  CONTROLLER_MANAGER_PORT,
  SCHEDULER_PORT,
];

/** Ports that are closed to everything outside the cluster. */
function internalPorts(spec: ClusterSpec): string {
  const monitored = spec.monitoring.enabled ? [HAPROXY_METRICS_PORT, NODE_EXPORTER_PORT] : [];
  const ofAddons = addonPorts(spec, 'tcp');
  return [...INTERNAL_PORTS, ...monitored, ...ofAddons, ...(podNetworkOf(spec).internalPorts?.(spec) ?? [])].join(', ');
}

/**
 * etcd is open only to control planes and etcd machines; metrics and node ports only to machines and pods; VRRP only to
 * load balancers. Port 6443, NodePorts and all other ports stay open.
 */
export function firewallRules(spec: ClusterSpec): string {
  const balancers = balancerHosts(spec);
  const internal = internalPorts(spec);
  return replaceTable(
    'inet',
    'quorate',
    `${addressSet('etcd_clients', [...controlPlanes(spec), ...etcdMachines(spec)])}
${addressSet('machines', spec.machines)}
${balancers.length === 0 ? '' : `${addressSet('load_balancers', balancers)}\n`}    chain input {
        type filter hook input priority filter; policy accept;
        iifname "lo" accept
        ct state established,related accept
        ip saddr @etcd_clients tcp dport { ${ETCD_CLIENT_PORT}, ${ETCD_PEER_PORT} } accept
        ip saddr @machines tcp dport { ${internal} } accept
        ip saddr ${spec.networking.podSubnet} tcp dport { ${internal} } accept
${ipv6Rules(spec)}${peerRules(spec)}        tcp dport { ${ETCD_CLIENT_PORT}, ${ETCD_PEER_PORT}, ${internal} } counter drop
${udpRules(spec)}${balancers.length === 0 ? '' : '        ip protocol vrrp ip saddr != @load_balancers counter drop\n'}    }
${sourceChains(spec)}`,
  );
}

/** Without dual stack, the rules that follow drop all IPv6 packets for these ports. */
function ipv6Rules(spec: ClusterSpec): string {
  if (!isDualStack(spec)) return '';
  const nodes = spec.machines
    .flatMap(({ address6 }) => address6 ?? [])
    .sort()
    .join(', ');
  const rules = [
    `ip6 saddr { ${nodes}, ${spec.networking.podSubnetV6} } tcp dport { ${internalPorts(spec)} } accept`,
    ...udpPorts(spec).map((port) => `ip6 saddr { ${nodes} } udp dport ${port} accept`),
  ];
  return rules.map((rule) => `        ${rule}\n`).join('');
}

/** Peers of a ClusterMesh get its tunnels and health checks. A network policy guards its NodePort. */
function peerRules(spec: ClusterSpec): string {
  const ports = [`udp dport ${vxlanPortOf(spec.networking)}`, `tcp dport ${CILIUM_HEALTH_PORT}`];
  return peerNetworks(spec)
    .flatMap((from) => ports.map((port) => `        ip saddr ${from} ${port} accept\n`))
    .join('');
}

function udpPorts(spec: ClusterSpec): readonly number[] {
  return [...podNetworkOf(spec).tunnelPorts(spec), ...addonPorts(spec, 'udp')];
}

function udpRules(spec: ClusterSpec): string {
  return udpPorts(spec)
    .map(
      (port) => `        ip saddr != @machines udp dport ${port} counter drop
        meta nfproto ipv6 udp dport ${port} counter drop
`,
    )
    .join('');
}

function addressSet(name: string, machines: readonly MachineSpec[]): string {
  const addresses = new Set(machines.map(({ address }) => address));
  return `    set ${name} {
        type ipv4_addr
        elements = { ${[...addresses].sort().join(', ')} }
    }
`;
}

/**
 * Loads the rules before the network comes up. Modules and settings are loaded here too, so that changes apply at
 * once, and after systemd-sysctl, so that no other file in sysctl.d overrides them at boot.
 */
export function networkUnit(spec: ClusterSpec, machine: MachineSpec): string {
  const masquerades = FLANNEL_NODES.has(spec, machine);
  const sysctlFiles = [SYSCTL_PATH, ...(ciliumSysctlSettings(spec, machine) ? [CILIUM_SYSCTL_PATH] : [])];
  const more = [
    ...(masquerades
      ? [
          `ExecStart=/usr/sbin/nft -f ${MASQUERADE_PATH}\n`,
          ...tableFamilies(spec).map((family) => keepListing(family, 'quorate_masquerade')),
        ]
      : []),
    keepListing('inet', 'quorate'),
    ...(isNode(machine) && hasProxyTable(spec) ? [`ExecStartPost=/bin/sh -c '${RESTART_PROXY}'\n`] : []),
  ];
  return `[Unit]
Description=quorate: firewall of the control plane${masquerades ? ' and masquerading for pods' : ''}
DefaultDependencies=no
Wants=network-pre.target
Before=network-pre.target shutdown.target
After=local-fs.target systemd-modules-load.service systemd-sysctl.service nftables.service
Conflicts=shutdown.target
StartLimitIntervalSec=0

[Service]
Type=oneshot
RemainAfterExit=yes
RuntimeDirectory=${basename(LOADED_TABLES_DIR)}
# Other units keep the listings of their tables there.
RuntimeDirectoryPreserve=yes
ExecStartPre=-/lib/systemd/systemd-modules-load
ExecStartPre=-${PREPARE_KERNEL_PATH} ${FORMER_SETTINGS_PATH}
ExecStartPre=-${TUNE_CONNECTIONS_PATH} ${FORMER_SETTINGS_PATH}
ExecStartPre=-/lib/systemd/systemd-sysctl ${sysctlFiles.join(' ')}
ExecStart=/usr/sbin/nft -f ${FIREWALL_PATH}
${more.join('')}
[Install]
WantedBy=multi-user.target
`;
}
