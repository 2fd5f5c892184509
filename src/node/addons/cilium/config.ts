// The settings of Cilium's agent and operator: one file for each key, which they read when they start.

import { DEFAULTS } from '../../../spec/defaults.ts';
import { sourceEnforcerOf } from '../../../spec/network/allowed-sources.ts';
import { nodeEndpointEnv } from '../../../spec/network/node-api.ts';
import {
  CILIUM_AGENT_METRICS_PORT,
  CILIUM_HEALTH_PORT,
  CILIUM_OPERATOR_METRICS_PORT,
  HUBBLE_METRICS_PORT,
  KUBE_PROXY_HEALTH_PORT,
  vxlanPortOf,
} from '../../../spec/network/ports.ts';
import type { CiliumSettings, ClusterSpec } from '../../../spec/types.ts';
import { http2KeepaliveEnv } from '../../failover.ts';
import { toYaml } from '../../object.ts';
import { CILIUM_CONFLIST_PATH } from '../../paths.ts';
import { scaleTimeoutFor } from '../../slow-machines.ts';
import { sha256 } from '../monitoring/alertmanager.ts';
import { migrationSettings, tunnelSettings } from './beside-flannel.ts';
import { meshSettings } from './mesh-clients.ts';

export const CONFIG_NAME = 'cilium-config';
/** On the pods: the digest of their settings. */
export const CONFIG_ANNOTATION = 'quorate/config';
/** Where agent and operator mount the ConfigMap. */
export const CONFIG_DIR = '/tmp/cilium/config-map';
/** Cilium's cgroup v2 mount, with the BPF programs that translate Service addresses. */
export const CGROUP_ROOT = '/run/cilium/cgroupv2';
export const BPF_ROOT = '/sys/fs/bpf';
/** Only pods on the machine itself reach it. */
export const HUBBLE_SOCKET = '/var/run/cilium/hubble.sock';
/** Upstream's default. */
const START_SECONDS = 300;

export function ciliumConfig(spec: ClusterSpec): Record<string, string> {
  const { podSubnet, podSubnetV6, cilium } = spec.networking;
  if (cilium === undefined) throw new RangeError('the cluster has another pod network');
  return {
    'cluster-name': cilium.clusterName ?? DEFAULTS.ciliumClusterName,
    ...(cilium.clusterID ? { 'cluster-id': String(cilium.clusterID) } : {}),
    // The controller manager gives each node its addresses, as with every other pod network.
    ipam: 'kubernetes',
    'k8s-require-ipv4-pod-cidr': 'true',
    'enable-ipv4': 'true',
    ...ipv6(podSubnetV6),
    'identity-allocation-mode': 'crd',
    // After a change of a pod's labels, its old policies would apply for up to 30 s more.
    'identity-max-jitter': '0s',
    ...routing(cilium, podSubnet, vxlanPortOf(spec.networking)),
    ...services(cilium),
    // With tcx, Cilium's programs would run before every tc filter (node/network/source-filter.ts).
    ...(sourceEnforcerOf(spec) === 'tc' && { 'enable-tcx': 'false', 'bpf-filter-priority': '2' }),
    // Without it, Cilium ignores that DNS prefers the pod on the same node.
    ...(spec.applicationFailover && { 'enable-service-topology': 'true' }),
    'enable-policy': 'default',
    // One event for each connection and interval, not for each packet.
    'monitor-aggregation': 'medium',
    'monitor-aggregation-flags': 'all',
    // Names in policies need the DNS proxy, which is part of the agent. HTTP rules need Envoy.
    'enable-l7-proxy': 'true',
    'external-envoy-proxy': 'false',
    'disable-envoy-version-check': 'true',
    'dnsproxy-enable-transparent-mode': 'true',
    'enable-health-checking': 'true',
    'enable-endpoint-health-checking': 'true',
    'cluster-health-port': String(CILIUM_HEALTH_PORT),
    'write-cni-conf-when-ready': `/host${CILIUM_CONFLIST_PATH}`,
    'cni-exclusive': 'false',
    'cni-log-file': '/var/run/cilium/cilium-cni.log',
    'bpf-root': BPF_ROOT,
    'cgroup-root': CGROUP_ROOT,
    // Share of the machine's memory; upstream's default.
    'bpf-map-dynamic-size-ratio': '0.0025',
    'preallocate-bpf-maps': 'false',
    'operator-api-serve-addr': '127.0.0.1:9234',
    // No pod starts before its node has Cilium's configuration.
    'unmanaged-pod-watcher-interval': '0',
    // A node without Cilium's configuration is not Ready, so it needs no taint of Cilium's own.
    'remove-cilium-node-taints': 'false',
    'set-cilium-is-up-condition': 'false',
    // An agent that has not compiled its programs by then exits, and starts over.
    ...(spec.timeFactor && { 'hive-start-timeout': `${scaleTimeoutFor(spec, START_SECONDS)}s` }),
    ...hubble(cilium),
    ...metrics(spec, cilium),
    ...meshSettings(cilium),
    ...cilium.extraConfig,
    ...migrationSettings(spec),
  };
}

/** The pods read their settings only when they start, so a change has to roll the pods. */
export function configChecksumAnnotation(spec: ClusterSpec): { readonly annotations: Record<string, string> } {
  return { annotations: { [CONFIG_ANNOTATION]: sha256(toYaml(ciliumConfig(spec))) } };
}

/** For agent and operator. */
export function environment(spec: ClusterSpec): readonly object[] {
  return [
    { name: 'K8S_NODE_NAME', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } },
    { name: 'CILIUM_K8S_NAMESPACE', valueFrom: { fieldRef: { fieldPath: 'metadata.namespace' } } },
    ...nodeEndpointEnv(spec),
    ...http2KeepaliveEnv(),
  ];
}

function ipv6(podSubnet: string | undefined): Record<string, string> {
  if (podSubnet === undefined) return { 'enable-ipv6': 'false' };
  return {
    'enable-ipv6': 'true',
    'k8s-require-ipv6-pod-cidr': 'true',
    'ipv6-native-routing-cidr': podSubnet,
    'enable-ipv6-masquerade': 'true',
    // With the link-local default, a pod gets no UDP reply from itself through a Service. RFC 6666 reserves this one.
    'ipv6-service-loopback-address': '100::1',
  };
}

function routing(settings: CiliumSettings, podSubnet: string, port: number): Record<string, string> {
  const { routing: mode } = settings;
  const common = { 'routing-mode': mode, 'ipv4-native-routing-cidr': podSubnet, 'enable-ipv4-masquerade': 'true' };
  if (mode === 'native') return { ...common, 'auto-direct-node-routes': 'true' };
  return { ...common, 'tunnel-protocol': 'vxlan', 'tunnel-port': String(port), ...tunnelSettings(settings) };
}

function services({ kubeProxyReplacement }: CiliumSettings): Record<string, string> {
  const value = String(kubeProxyReplacement);
  return {
    'kube-proxy-replacement': value,
    'enable-bpf-masquerade': value,
    ...(kubeProxyReplacement
      ? // Cloud load balancers probe this address to see whether a node serves Services.
        { 'kube-proxy-replacement-healthz-bind-address': `0.0.0.0:${KUBE_PROXY_HEALTH_PORT}` }
      : // Cilium serves hostPort only without kube-proxy. Otherwise portmap does, as with flannel.
        { 'cni-chaining-mode': 'portmap' }),
  };
}

/** Hubble listens on a Unix socket only: `quorate hubble` reads it through the API. */
function hubble({ hubble: isOn }: CiliumSettings): Record<string, string> {
  return isOn ? { 'enable-hubble': 'true', 'hubble-socket-path': HUBBLE_SOCKET } : { 'enable-hubble': 'false' };
}

const HUBBLE_METRICS = ['drop', 'flow', 'dns', 'tcp', 'policy'];

function metrics({ monitoring }: ClusterSpec, { hubble: isOn }: CiliumSettings): Record<string, string> {
  if (!monitoring.enabled) return {};
  return {
    'prometheus-serve-addr': `:${CILIUM_AGENT_METRICS_PORT}`,
    'operator-prometheus-serve-addr': `:${CILIUM_OPERATOR_METRICS_PORT}`,
    'enable-metrics': 'true',
    ...(isOn ? { 'hubble-metrics-server': `:${HUBBLE_METRICS_PORT}`, 'hubble-metrics': HUBBLE_METRICS.join(' ') } : {}),
  };
}
