// flannel: flanneld leases each node's podCIDR and connects the nodes by VXLAN.
import { imageReference } from '../../../artifacts/catalog.ts';
import { isDualStack } from '../../../spec/network/dual-stack.ts';
import { nodeEndpointEnv } from '../../../spec/network/node-api.ts';
import { FLANNEL_PROBE_PORT, vxlanPortOf } from '../../../spec/network/ports.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { http2KeepaliveEnv } from '../../failover.ts';
import type { KubeObject } from '../../object.ts';
import { NFT_AND_IPTABLES_DIRS, programMounts, programVolumes } from '../host-programs.ts';
import { clusterRole, clusterRoleBinding, configMap, serviceAccount } from '../rbac.ts';
import { restartWhenHung } from '../replicated.ts';

const NAMESPACE = 'kube-flannel';
const LABELS = { app: 'flannel', 'k8s-app': 'flannel', tier: 'node' };
export const CONFIG_DIR = '/etc/kube-flannel/';
/** A stub iptables, last on the PATH, for manually joined nodes without iptables: flanneld only needs a version. */
const NO_IPTABLES = '#!/usr/bin/echo v1.8.0\n';
const SYSTEM_DIRS = [...NFT_AND_IPTABLES_DIRS, { name: 'bin', path: '/usr/bin', mountPath: '/usr/bin' }];

/** flanneld would take any IPv6 address of the interface, and the firewall accepts only the node's. */
const WITH_NODE_IPV6 = ['/usr/bin/sh', '-c', `exec "$0" "$@" "--public-ipv6=\${HOST_IPS#*,}"`];

/** Names as in upstream's kube-flannel.yml. */
export function flannelObjects(spec: ClusterSpec): readonly KubeObject[] {
  return [
    {
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata: {
        name: NAMESPACE,
        labels: { 'k8s-app': 'flannel', 'pod-security.kubernetes.io/enforce': 'privileged' },
      },
    },
    clusterRole('flannel', [
      { apiGroups: [''], resources: ['pods'], verbs: ['get'] },
      { apiGroups: [''], resources: ['nodes'], verbs: ['get', 'list', 'watch'] },
      { apiGroups: [''], resources: ['nodes/status'], verbs: ['patch'] },
    ]),
    clusterRoleBinding('flannel', 'flannel', { kind: 'ServiceAccount', name: 'flannel', namespace: NAMESPACE }),
    serviceAccount(NAMESPACE, 'flannel'),
    configMap(NAMESPACE, 'kube-flannel-cfg', flannelFiles(spec), LABELS),
    daemonSet(spec),
  ];
}

export function flannelFiles(spec: ClusterSpec): Record<string, string> {
  return { 'net-conf.json': networkConfiguration(spec), iptables: NO_IPTABLES, ip6tables: NO_IPTABLES };
}

/**
 * Without EnableNFTables, flanneld exits unless br_netfilter is loaded (v0.28.4, main.go). With it, flanneld needs nft
 * for two empty tables, and iptables to delete old rules.
 */
function networkConfiguration(spec: ClusterSpec): string {
  const configuration = {
    Network: spec.networking.podSubnet,
    ...(isDualStack(spec) ? { EnableIPv6: true, IPv6Network: spec.networking.podSubnetV6 } : {}),
    EnableNFTables: true,
    Backend: { Type: 'vxlan', Port: vxlanPortOf(spec.networking) },
  };
  return `${JSON.stringify(configuration, null, 2)}\n`;
}

function daemonSet(spec: ClusterSpec): KubeObject {
  return {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name: 'kube-flannel-ds', namespace: NAMESPACE, labels: LABELS },
    spec: {
      selector: { matchLabels: { app: 'flannel' } },
      template: { metadata: { labels: LABELS }, spec: flannelPod(container(spec), 'flannel', 'kube-flannel-cfg') },
    },
  };
}

export function flannelPod(flanneld: object, serviceAccountName: string, configMapName: string): object {
  return {
    containers: [flanneld],
    hostNetwork: true,
    nodeSelector: { 'kubernetes.io/os': 'linux' },
    priorityClassName: 'system-node-critical',
    serviceAccountName,
    tolerations: [{ operator: 'Exists' }],
    volumes: [
      { name: 'run', hostPath: { path: '/run/flannel', type: 'DirectoryOrCreate' } },
      { name: 'flannel-cfg', configMap: { name: configMapName, defaultMode: 0o755 } },
      ...programVolumes(SYSTEM_DIRS),
    ],
  };
}

function container(spec: ClusterSpec): object {
  const health = { host: '127.0.0.1', path: '/healthz', port: FLANNEL_PROBE_PORT };
  // The order of the fields is part of the object's digest.
  const { securityContext, volumeMounts, ...flanneld } = flannelContainer(spec, '/usr/sbin');
  return {
    name: 'kube-flannel',
    ...flanneld,
    args: [...flanneld.args, '--healthz-ip=127.0.0.1', `--healthz-port=${FLANNEL_PROBE_PORT}`],
    ...restartWhenHung(health),
    resources: { requests: { cpu: '50m', memory: '50Mi' } },
    securityContext,
    volumeMounts,
  };
}

interface Container extends Readonly<Record<string, unknown>> {
  readonly command: readonly string[];
  readonly args: readonly string[];
}

/** `path`: where it finds the machine's programs. */
export function flannelContainer(spec: ClusterSpec, path: string): Container {
  return {
    image: imageReference('flannel', spec.kubernetesVersion),
    imagePullPolicy: 'IfNotPresent',
    command: [...(isDualStack(spec) ? WITH_NODE_IPV6 : []), '/opt/bin/flanneld'],
    args: [
      '--kube-subnet-mgr',
      // Not the interface of the default route (kubeadm #2275).
      '--iface=$(HOST_IP)',
      // quorate-network.service sets up masquerading and forwarding before the first pod starts.
      '--ip-masq=false',
      '--iptables-forward-rules=false',
    ],
    env: [
      { name: 'NODE_NAME', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } },
      { name: 'HOST_IP', valueFrom: { fieldRef: { fieldPath: 'status.hostIP' } } },
      ...(isDualStack(spec) ? [{ name: 'HOST_IPS', valueFrom: { fieldRef: { fieldPath: 'status.hostIPs' } } }] : []),
      ...nodeEndpointEnv(spec),
      { name: 'PATH', value: `${path}:${CONFIG_DIR}` },
      { name: 'EVENT_QUEUE_DEPTH', value: '5000' },
      ...http2KeepaliveEnv(),
    ],
    securityContext: { privileged: false, capabilities: { add: ['NET_ADMIN', 'NET_RAW'] } },
    volumeMounts: [
      { name: 'run', mountPath: '/run/flannel' },
      { name: 'flannel-cfg', mountPath: CONFIG_DIR },
      ...programMounts(SYSTEM_DIRS),
    ],
  };
}
