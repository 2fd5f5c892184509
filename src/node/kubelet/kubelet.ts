// The kubelet, laid out as in kubeadm's packages.

import {
  BOOTSTRAP_KUBELET_CONF_PATH,
  certificatePath,
  KUBELET_CLIENT_LINK,
  KUBELET_CONF_PATH,
  KUBELET_SERVER_LINK,
} from '../../pki/names.ts';
import { differsIn } from '../../spec/local-differences.ts';
import { nodeAddresses } from '../../spec/network/dual-stack.ts';
import { KUBELET_HEALTH_PORT } from '../../spec/network/ports.ts';
import type { ConfigFields } from '../../spec/settings/component-settings.ts';
import { SHARED_DISK_SETTINGS, shutdownDefaults, shutdownSeconds } from '../../spec/settings/kubelet-values.ts';
import { nodeTimingsOf } from '../../spec/settings/node-timings.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { parseVersion } from '../../spec/versions/versions.ts';
import { deepMerge } from '../../spec/yaml/values.ts';
import { type Component, type NodeInput, PLACEMENTS, unitPath } from '../component.ts';
import { CIPHER_SUITES } from '../control-plane/cipher-suites.ts';
import type { MachineFacts } from '../facts/facts.ts';
import { HTTP2_KEEPALIVE } from '../failover.ts';
import { rootFile, textFile } from '../file.ts';
import { toYaml } from '../object.ts';
import { CONTAINERD_SOCKET, MANIFESTS_DIR } from '../paths.ts';
import { kubeletLabels, registrationTaints } from './node-labels.ts';

const RUNTIME_ENDPOINT = `unix://${CONTAINERD_SOCKET}`;

/**
 * Longest pause before a crashed container restarts on a control plane (upstream: 300 s). etcd and the API servers
 * wait for each other after an outage. A shorter pause lets one crashing add-on keep a small machine busy.
 */
const CONTROL_PLANE_RESTART_PERIOD = '5s';

export const KUBELET_CONFIG_PATH = '/var/lib/kubelet/config.yaml';
export const LOGIND_DROP_IN_PATH = '/etc/systemd/logind.conf.d/zz-quorate.conf';
/** The user's own flags, as with kubeadm. quorate never writes this file. */
export const KUBELET_DEFAULTS_PATH = '/etc/default/kubelet';

const UNIT = 'kubelet.service';
const EFFECT = { restarts: UNIT };

export const kubelet: Component = {
  id: 'kubelet',
  part: 'kubelet',
  what: 'kubelet configuration',
  about:
    'Runs the pods of its node, and the static pods of a control plane. A new version or CPU or memory policy drains the node first.',
  runsOn: PLACEMENTS.nodes,
  files: [
    rootFile(
      KUBELET_CONFIG_PATH,
      ({ spec, machine, facts }) => toYaml(kubeletConfiguration(spec, machine, facts)),
      EFFECT,
    ),
    rootFile('/var/lib/kubelet/instance-config.yaml', kubeletInstanceConfig),
    rootFile('/var/lib/kubelet/kubeadm-flags.env', ({ spec, machine }) => kubeletFlagsEnv(spec, machine), EFFECT),
    rootFile(unitPath(UNIT), kubeletUnit),
    rootFile(`${unitPath(UNIT)}.d/10-kubeadm.conf`, kubeletDropIn, EFFECT),
    // The kubelet reloads logind when it starts.
    textFile(LOGIND_DROP_IN_PATH, logindDropIn, EFFECT),
  ],
  units: [UNIT],
  programs: ['kubelet'],
  // Only the certificates that quorate writes: the kubelet renews its own without a restart.
  watches: [certificatePath('ca'), KUBELET_CLIENT_LINK.target, KUBELET_SERVER_LINK.target].map((path) => ({
    path,
    ...EFFECT,
  })),
  owns: ['/var/lib/kubelet/pki'],
  data: ['/var/lib/kubelet', '/var/log/pods', '/var/log/containers'],
  change: 'rolled',
};

export function kubeletConfiguration(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): object {
  const taints = registrationTaints(machine);
  const own = {
    ...ownClusterConfiguration(spec, machine.kubelet),
    ...cgroupSettings(facts),
    ...resolverSettings(facts),
    ...(facts.hasCapSysResource ? {} : { featureGates: { KubeletInUserNamespace: true } }),
    // Swap that is off now may be on after the next boot. Containers still get none.
    failSwapOn: false,
    ...(differsIn('disk', machine) ? SHARED_DISK_SETTINGS : {}),
    ...(machine.role === 'control-plane' ? controlPlaneSettings(spec) : {}),
    ...(taints.length > 0 ? { registerWithTaints: taints } : {}),
    // Cloud controller managers delete a new node if they cannot find its instance.
    ...(spec.cloud && machine.providerID ? { providerID: machine.providerID } : {}),
  };
  return deepMerge(own, settingsOf(spec), withDefaults(machine.kubelet));
}

/** What cluster.yaml sets for all kubelets. */
function settingsOf(spec: ClusterSpec): ConfigFields {
  const { featureGates, kubelet: settings } = spec;
  return withRetriesSysctl(spec, deepMerge(featureGates === undefined ? {} : { featureGates }, withDefaults(settings)));
}

/** Without this, the kubelet would ignore full disks as soon as another threshold is set. */
function withDefaults(settings: ConfigFields = {}): ConfigFields {
  return settings.evictionHard === undefined ? settings : { mergeDefaultEvictionSettings: true, ...settings };
}

/** The part that all kubelets share, also in the ConfigMap kubelet-config for `kubeadm join`. */
export function clusterKubeletConfiguration(spec: ClusterSpec): ConfigFields {
  return deepMerge(ownClusterConfiguration(spec), settingsOf(spec));
}

/** Lets a pod give up on a peer outside the cluster sooner. Kubernetes counts only the keepalive sysctls as safe. */
function withRetriesSysctl(spec: ClusterSpec, config: ConfigFields): ConfigFields {
  if (!spec.applicationFailover && !spec.tcpTimeouts) return config;
  const listed = [config.allowedUnsafeSysctls ?? []].flat();
  return { ...config, allowedUnsafeSysctls: [...new Set([...listed, 'net.ipv4.tcp_retries2'])] };
}

function ownClusterConfiguration(spec: ClusterSpec, ofMachine: ConfigFields = {}): ConfigFields {
  const timings = nodeTimingsOf(spec);
  return {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    authentication: {
      anonymous: { enabled: false },
      webhook: { enabled: true },
      x509: { clientCAFile: certificatePath('ca') },
    },
    authorization: { mode: 'Webhook' },
    cgroupDriver: 'systemd',
    clusterDNS: [spec.networking.dnsServiceIP],
    clusterDomain: spec.networking.dnsDomain,
    containerRuntimeEndpoint: RUNTIME_ENDPOINT,
    containerLogMaxSize: '10Mi',
    containerLogMaxFiles: 5,
    healthzBindAddress: '127.0.0.1',
    healthzPort: KUBELET_HEALTH_PORT,
    readOnlyPort: 0,
    rotateCertificates: true,
    // Requests a serving certificate from the cluster. See control-plane/approval.ts.
    serverTLSBootstrap: true,
    tlsCipherSuites: CIPHER_SUITES,
    tlsMinVersion: 'VersionTLS12',
    ...shutdownDefaults(deepMerge(settingsOf(spec), ofMachine)),
    ...(timings && {
      nodeStatusUpdateFrequency: `${timings.statusSeconds}s`,
      nodeLeaseDurationSeconds: timings.leaseSeconds,
    }),
    // Upstream's value. Unset, it follows nodeStatusUpdateFrequency, and each check would write the whole Node.
    ...(spec.applicationFailover && { nodeStatusReportFrequency: '5m' }),
  };
}

/** The kubelet accepts maxContainerRestartPeriod since v1.35 (KEP-5593). */
const isSince135 = ({ kubernetesVersion }: ClusterSpec) => (parseVersion(kubernetesVersion)?.minor ?? 0) >= 35;

export function controlPlaneSettings(spec: ClusterSpec): Record<string, unknown> {
  return {
    staticPodPath: MANIFESTS_DIR,
    // A fallback for inotify (upstream: 20 s).
    fileCheckFrequency: '5s',
    // Static pods start before the API server that holds their mirror pods (upstream: 1 min).
    syncFrequency: '10s',
    ...(isSince135(spec) ? { crashLoopBackOff: { maxContainerRestartPeriod: CONTROL_PLANE_RESTART_PERIOD } } : {}),
  };
}

/** With cgroup v1 the kubelet manages cgroups itself. Since v1.35 it has to be told that v1 is intended. */
function cgroupSettings(facts: MachineFacts): Record<string, unknown> {
  return facts.cgroup === 'v2' ? {} : { cgroupDriver: 'cgroupfs', failCgroupV1: false };
}

/** With systemd-resolved, /etc/resolv.conf names 127.0.0.53, which pods cannot reach. */
function resolverSettings(facts: MachineFacts): Record<string, unknown> {
  const resolved = facts.units['systemd-resolved.service']?.active === true;
  return { resolvConf: resolved ? '/run/systemd/resolve/resolv.conf' : '/etc/resolv.conf' };
}

/** unattended-upgrades sets this limit, in a file that overrides the kubelet's 99-kubelet.conf. */
const UNATTENDED_UPGRADES_DELAY_SECONDS = 30;

/** The kubelet switches graceful node shutdown off if logind allows less time than the pods get. */
function logindDropIn({ spec, machine }: NodeInput): string | undefined {
  const seconds = shutdownSeconds(spec, machine);
  return seconds <= UNATTENDED_UPGRADES_DELAY_SECONDS ? undefined : logindSettings(seconds);
}

export function logindSettings(seconds: number): string {
  return `# Written by quorate.\n[Login]\nInhibitDelayMaxSec=${seconds}\n`;
}

/** Flags that have no field in the configuration. */
function kubeletFlagsEnv({ cloud }: ClusterSpec, machine: MachineSpec): string {
  const labels = Object.entries(kubeletLabels(machine)).map(([key, value]) => `${key}=${value}`);
  const flags = [
    `--hostname-override=${machine.name}`,
    `--node-ip=${nodeAddresses(machine)}`,
    ...(cloud?.provider === 'external' ? ['--cloud-provider=external'] : []),
    ...(labels.length > 0 ? [`--node-labels=${labels.sort().join(',')}`] : []),
  ];
  return `KUBELET_KUBEADM_ARGS="${flags.join(' ')}"\n`;
}

/** kubeadm merges it into config.yaml whenever it rewrites that file. */
function kubeletInstanceConfig(): string {
  return `containerRuntimeEndpoint: "${RUNTIME_ENDPOINT}"\n`;
}

/** Always restarts. The chmod is needed because other tools leave the client CA file world-readable. */
function kubeletUnit(): string {
  return `[Unit]
Description=kubelet: the Kubernetes node agent
Documentation=https://kubernetes.io/docs/
Wants=network-online.target containerd.service
After=network-online.target containerd.service quorate-network.service
# For graceful node shutdown. Installing dbus does not start it.
Wants=dbus.service systemd-logind.service
After=dbus.service systemd-logind.service
StartLimitIntervalSec=0

[Service]
ExecStartPre=-/usr/bin/chmod 0600 ${certificatePath('ca')}
ExecStart=/usr/local/bin/kubelet
Restart=always
RestartSec=1
# Lets Linux fire nearby timers together. Go's runtime sets many short ones. Containers do not inherit this.
TimerSlackNSec=4ms

[Install]
WantedBy=multi-user.target
`;
}

/** kubeadm's variables, for kubeadm and for people who know them. */
function kubeletDropIn(): string {
  const environment = Object.entries(HTTP2_KEEPALIVE).map(([name, value]) => `Environment="${name}=${value}"`);
  return `[Service]
Environment="KUBELET_KUBECONFIG_ARGS=--bootstrap-kubeconfig=${BOOTSTRAP_KUBELET_CONF_PATH} --kubeconfig=${KUBELET_CONF_PATH}"
Environment="KUBELET_CONFIG_ARGS=--config=/var/lib/kubelet/config.yaml"
${environment.join('\n')}
EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env
EnvironmentFile=-${KUBELET_DEFAULTS_PATH}
ExecStart=
ExecStart=/usr/local/bin/kubelet $KUBELET_KUBECONFIG_ARGS $KUBELET_CONFIG_ARGS $KUBELET_KUBEADM_ARGS $KUBELET_EXTRA_ARGS
`;
}
