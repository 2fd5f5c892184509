// The pod of clustermesh-apiserver: an etcd that lasts as long as the pod, and the two containers that fill it.
import { imageReference } from '../../../artifacts/catalog.ts';
import { meshSecretName } from '../../../pki/mesh.ts';
import { meshHosts } from '../../../spec/network/mesh.ts';
import { ETCD_CLIENT_PORT } from '../../../spec/network/ports.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { MAX_CLUSTERS_KEY } from '../../../spec/upstream/cilium.ts';
import { http2KeepaliveEnv } from '../../failover.ts';
import { addonTolerations, spreadReplicas } from '../replicated.ts';
import { ciliumConfig } from './config.ts';
import { PEERS_MOUNT, peersVolume } from './mesh-clients.ts';

export const MESH_NAME = 'clustermesh-apiserver';
export const MESH_LABELS = { 'k8s-app': MESH_NAME } as const;
export const MESH_BINARY = '/usr/bin/clustermesh-apiserver';
export const MESH_USERS = 'clustermesh-remote-users';

const NONROOT = 65532;
const DATA = { name: 'data', mountPath: '/var/run/etcd' };
const SERVER = { name: 'server', mountPath: '/var/lib/etcd-secrets', readOnly: true };
/** The image's etcd-config.yaml names this path. */
const ADMIN = { name: 'admin', mountPath: '/var/lib/cilium/etcd-secrets', readOnly: true };
const USERS = { name: 'users', mountPath: '/var/lib/cilium/etcd-config', readOnly: true };

export function meshPodSpec(spec: ClusterSpec): object {
  const common = {
    image: imageReference(MESH_NAME, spec.kubernetesVersion),
    imagePullPolicy: 'IfNotPresent',
    resources: { requests: { cpu: '20m', memory: '64Mi' } },
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
    terminationMessagePolicy: 'FallbackToLogsOnError',
  };
  return {
    ...placement(spec),
    initContainers: [{ ...etcdInit(spec), ...common }],
    containers: [ETCD, apiServer(spec), kvStoreMesh(spec)].map((container) => ({ ...container, ...common })),
    priorityClassName: 'system-cluster-critical',
    securityContext: {
      runAsNonRoot: true,
      runAsUser: NONROOT,
      runAsGroup: NONROOT,
      fsGroup: NONROOT,
      seccompProfile: { type: 'RuntimeDefault' },
    },
    serviceAccountName: MESH_NAME,
    volumes: [
      // On disk, its writes would compete with those of the cluster's own etcd.
      { name: DATA.name, emptyDir: { medium: 'Memory' } },
      { name: SERVER.name, secret: { secretName: meshSecretName('server'), defaultMode: 0o400 } },
      { name: ADMIN.name, secret: { secretName: meshSecretName('admin'), defaultMode: 0o400 } },
      { name: USERS.name, configMap: { name: MESH_USERS } },
      peersVolume('remote'),
    ],
  };
}

function placement(spec: ClusterSpec): object {
  const hosts = meshHosts(spec);
  const spread = spreadReplicas(MESH_LABELS);
  const nodeSelectorTerms = [
    { matchExpressions: [{ key: 'node-role.kubernetes.io/control-plane', operator: 'Exists' }] },
    ...hosts
      .filter(({ role }) => role === 'worker')
      .map(({ name }) => ({ matchFields: [{ key: 'metadata.name', operator: 'In', values: [name] }] })),
  ];
  const nodeAffinity = { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } };
  const taints = new Set(hosts.flatMap((host) => host.taints.map(({ key }) => key)));
  return {
    ...spread,
    affinity: { ...(spread.affinity as object), nodeAffinity },
    tolerations: [...addonTolerations(spec), ...[...taints].map((key) => ({ key, operator: 'Exists' }))],
  };
}

/** The settings that a container must share with the agents. */
function flagsFrom(spec: ClusterSpec, ...keys: readonly string[]): readonly string[] {
  const config = ciliumConfig(spec);
  return keys.flatMap((key) => (config[key] === undefined ? [] : `--${key}=${config[key]}`));
}

function etcdInit(spec: ClusterSpec): object {
  return {
    name: 'etcd-init',
    command: [MESH_BINARY, 'etcdinit'],
    // Each pod gets another etcd cluster ID, by which clients notice that they must read everything again.
    args: [
      ...flagsFrom(spec, 'cluster-name'),
      `--etcd-data-dir=${DATA.mountPath}`,
      '--etcd-initial-cluster-token=$(POD_UID)',
    ],
    env: [{ name: 'POD_UID', valueFrom: { fieldRef: { fieldPath: 'metadata.uid' } } }],
    volumeMounts: [DATA],
  };
}

const ETCD = {
  name: 'etcd',
  command: ['/usr/bin/etcd'],
  args: [
    `--name=${MESH_NAME}`,
    `--data-dir=${DATA.mountPath}`,
    `--listen-client-urls=https://0.0.0.0:${ETCD_CLIENT_PORT}`,
    `--advertise-client-urls=https://localhost:${ETCD_CLIENT_PORT}`,
    `--cert-file=${SERVER.mountPath}/tls.crt`,
    `--key-file=${SERVER.mountPath}/tls.key`,
    `--trusted-ca-file=${SERVER.mountPath}/ca.crt`,
    '--client-cert-auth',
    '--enable-grpc-gateway=false',
    '--auto-compaction-retention=1',
  ],
  ports: [{ name: 'etcd', containerPort: ETCD_CLIENT_PORT }],
  volumeMounts: [DATA, SERVER],
};

function writer(spec: ClusterSpec, command: string, port: number, args: readonly string[]): object {
  return {
    command: [MESH_BINARY, command],
    args: [
      ...flagsFrom(spec, 'cluster-name', 'cluster-id', MAX_CLUSTERS_KEY, 'clustermesh-service-v2'),
      ...['config=/var/lib/cilium/etcd-config.yaml', 'qps=100', 'bootstrapQps=10000', 'maxInflight=10'].map(
        (option) => `--kvstore-opt=etcd.${option}`,
      ),
      `--health-port=${port}`,
      '--enable-gops=false',
      ...args,
    ],
    readinessProbe: { httpGet: { path: '/readyz', port }, periodSeconds: 5, timeoutSeconds: 3 },
  };
}

function apiServer(spec: ClusterSpec): object {
  const args = [
    ...flagsFrom(spec, 'clustermesh-default-global-namespace', 'enable-cilium-endpoint-slice'),
    '--cluster-users-enabled',
    `--cluster-users-config-path=${USERS.mountPath}/users.yaml`,
  ];
  return {
    name: 'apiserver',
    ...writer(spec, 'clustermesh', 9880, args),
    env: http2KeepaliveEnv(),
    volumeMounts: [ADMIN, USERS],
  };
}

function kvStoreMesh(spec: ClusterSpec): object {
  const args = [
    ...flagsFrom(spec, 'clustermesh-cache-ttl'),
    `--clustermesh-config=${PEERS_MOUNT.mountPath}`,
    // A peer that dies during the first copy would keep the pod unready for ten minutes.
    '--global-ready-timeout=1m',
  ];
  return { name: 'kvstoremesh', ...writer(spec, 'kvstoremesh', 9881, args), volumeMounts: [ADMIN, PEERS_MOUNT] };
}
