// kube-proxy, as kubeadm deploys it, in nftables mode.
import { imageReference } from '../../artifacts/catalog.ts';
import { podSubnets } from '../../spec/network/dual-stack.ts';
import { nodeEndpoint } from '../../spec/network/node-api.ts';
import { KUBE_PROXY_HEALTH_PORT, KUBE_PROXY_METRICS_PORT } from '../../spec/network/ports.ts';
import type { ConfigFields } from '../../spec/settings/component-settings.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { deepMerge } from '../../spec/yaml/values.ts';
import { http2KeepaliveEnv } from '../failover.ts';
import { type KubeObject, toYaml } from '../object.ts';
import { NFT_AND_IPTABLES_DIRS, NFT_DIRS, programMounts, programVolumes } from './host-programs.ts';
import { sha256 } from './monitoring/alertmanager.ts';
import { clusterRoleBinding, configMap, role, roleBinding, serviceAccount } from './rbac.ts';
import { restartWhenHung } from './replicated.ts';

const NAMESPACE = 'kube-system';
const LABELS = { 'k8s-app': 'kube-proxy' };
const CONFIG_DIR = '/var/lib/kube-proxy';

function systemDirs({ kubeProxy }: ClusterSpec) {
  return kubeProxy?.mode === 'iptables' ? NFT_AND_IPTABLES_DIRS : NFT_DIRS;
}

/** ServiceAccount, RBAC, configuration and DaemonSet. */
export function kubeProxyObjects(spec: ClusterSpec): readonly KubeObject[] {
  return [
    serviceAccount(NAMESPACE, 'kube-proxy'),
    clusterRoleBinding('kubeadm:node-proxier', 'system:node-proxier', {
      kind: 'ServiceAccount',
      name: 'kube-proxy',
      namespace: NAMESPACE,
    }),
    configMap(
      NAMESPACE,
      'kube-proxy',
      { 'config.conf': toYaml(proxyConfiguration(spec)), 'kubeconfig.conf': toYaml(proxyKubeconfig(spec)) },
      { app: 'kube-proxy' },
    ),
    role(NAMESPACE, 'kube-proxy', [
      { apiGroups: [''], resources: ['configmaps'], resourceNames: ['kube-proxy'], verbs: ['get'] },
    ]),
    roleBinding(NAMESPACE, 'kube-proxy', 'kube-proxy', [
      { kind: 'Group', name: 'system:bootstrappers:kubeadm:default-node-token' },
    ]),
    daemonSet(spec),
  ];
}

function proxyConfiguration(spec: ClusterSpec): object {
  const own = {
    apiVersion: 'kubeproxy.config.k8s.io/v1alpha1',
    kind: 'KubeProxyConfiguration',
    mode: 'nftables',
    bindAddress: '0.0.0.0',
    clusterCIDR: podSubnets(spec.networking),
    // 0 leaves the conntrack limit to tune-connections.sh: a machine that is a container may not change it.
    conntrack: { maxPerCore: 0 },
    clientConnection: { kubeconfig: `${CONFIG_DIR}/kubeconfig.conf` },
    // CIS 4.3.1: metrics on the machine itself only.
    metricsBindAddress: `127.0.0.1:${KUBE_PROXY_METRICS_PORT}`,
  };
  return deepMerge(own, settingsOf(spec));
}

function settingsOf({ featureGates, kubeProxy }: ClusterSpec): ConfigFields {
  return deepMerge(featureGates === undefined ? {} : { featureGates }, kubeProxy);
}

/** kube-proxy reads its configuration once, so a change has to roll the pods. */
function configMark(spec: ClusterSpec): object {
  const settings = { ...settingsOf(spec), ...(spec.loadBalancer.nodeLocal ? { server: nodeEndpoint(spec).url } : {}) };
  return Object.keys(settings).length === 0 ? {} : { annotations: { 'quorate/config': sha256(toYaml(settings)) } };
}

/** Not through the Service: kube-proxy is what makes the Service reachable. */
function proxyKubeconfig(spec: ClusterSpec): object {
  const account = '/var/run/secrets/kubernetes.io/serviceaccount';
  return {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [
      { name: 'default', cluster: { 'certificate-authority': `${account}/ca.crt`, server: nodeEndpoint(spec).url } },
    ],
    contexts: [{ name: 'default', context: { cluster: 'default', namespace: 'default', user: 'default' } }],
    'current-context': 'default',
    users: [{ name: 'default', user: { tokenFile: `${account}/token` } }],
  };
}

interface Server {
  readonly host: string;
  readonly port: number;
}

/** Where kube-proxy serves /livez, as seen from its node. */
export function proxyHealthServer({ kubeProxy }: ClusterSpec): Server {
  return serverAt(kubeProxy?.healthzBindAddress, KUBE_PROXY_HEALTH_PORT);
}

function serverAt(bindAddress: unknown, defaultPort: number): Server {
  const address = String(bindAddress ?? '');
  const [, host = address, port = defaultPort] = /^\[?([\d.]*|.*(?=\]))\]?:(\d+)$/.exec(address) ?? [];
  return { host: ['', '0.0.0.0', '::'].includes(host) ? '127.0.0.1' : host, port: Number(port) };
}

function daemonSet(spec: ClusterSpec): KubeObject {
  return {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name: 'kube-proxy', namespace: NAMESPACE, labels: LABELS },
    spec: {
      selector: { matchLabels: LABELS },
      updateStrategy: { type: 'RollingUpdate' },
      template: { metadata: { labels: LABELS, ...configMark(spec) }, spec: podSpec(spec) },
    },
  };
}

function podSpec(spec: ClusterSpec): object {
  return {
    containers: [
      {
        name: 'kube-proxy',
        image: imageReference('kube-proxy', spec.kubernetesVersion),
        imagePullPolicy: 'IfNotPresent',
        command: [
          '/usr/local/bin/kube-proxy',
          `--config=${CONFIG_DIR}/config.conf`,
          '--hostname-override=$(NODE_NAME)',
        ],
        env: [{ name: 'NODE_NAME', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } }, ...http2KeepaliveEnv()],
        // The health server fails during a slow sync, and a restart would start that sync again.
        ...restartWhenHung({
          ...serverAt(spec.kubeProxy?.metricsBindAddress, KUBE_PROXY_METRICS_PORT),
          path: '/healthz',
        }),
        resources: { requests: { cpu: '50m', memory: '40Mi' } },
        securityContext: { privileged: true },
        volumeMounts: [
          { name: 'kube-proxy', mountPath: CONFIG_DIR },
          { name: 'xtables-lock', mountPath: '/run/xtables.lock' },
          ...programMounts(systemDirs(spec)),
        ],
      },
    ],
    hostNetwork: true,
    nodeSelector: { 'kubernetes.io/os': 'linux' },
    priorityClassName: 'system-node-critical',
    serviceAccountName: 'kube-proxy',
    tolerations: [{ operator: 'Exists' }],
    volumes: [
      { name: 'kube-proxy', configMap: { name: 'kube-proxy' } },
      { name: 'xtables-lock', hostPath: { path: '/run/xtables.lock', type: 'FileOrCreate' } },
      ...programVolumes(systemDirs(spec)),
    ],
  };
}
