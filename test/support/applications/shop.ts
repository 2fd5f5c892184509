// Workloads of different shapes for a cluster with the workers w1 (zone a) and w2 (zone b). Each has a Service.
import { imageReference } from '../../../src/artifacts/catalog.ts';
import { VERSION } from '../cli.ts';

export const SHOP = 'shop';
export const NODE_PORT = 30080;
const HOST = 'kubernetes.io/hostname';
const ZONE = 'topology.kubernetes.io/zone';

export interface Shape {
  readonly name: string;
  readonly kind?: 'Deployment' | 'StatefulSet' | 'DaemonSet' | 'Pod';
  readonly replicas?: number;
  /** The node that its pods prefer. Default: w1. */
  readonly home?: string;
  /** For an unreachable node. Default: 5. `default`: what the API server adds. */
  readonly toleration?: number | 'default' | 'forever';
  /** It may run on the control plane of zone a. */
  readonly onControlPlanes?: boolean;
  /** The nodes that can reach its volume. */
  readonly volume?: readonly [key: string, value: string];
  readonly affinity?: object;
  readonly pod?: object;
  readonly container?: object;
  readonly readyAfterSeconds?: number;
}

const self = (app: string, topologyKey: string) => ({ labelSelector: { matchLabels: { app } }, topologyKey });
const required = (app: string, key: string) => ({ requiredDuringSchedulingIgnoredDuringExecution: [self(app, key)] });
const apart = (app: string, key = HOST) => ({ affinity: { podAntiAffinity: required(app, key) } });
const spread = (app: string, key: string) => ({
  pod: { topologySpreadConstraints: [{ ...self(app, key), maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' }] },
});

/** `memory`: what a worker can allocate, in bytes. */
export function shapes(memory: number): Shape[] {
  const large = { container: { resources: { requests: { memory: String(Math.round(memory * 0.6)) } } } };
  const hostPort = { container: { ports: [{ containerPort: 8080, hostPort: 18080 }] } };
  const inZone = { onControlPlanes: true, pod: { nodeSelector: { [ZONE]: 'a' } } };
  return [
    { name: 'single' },
    { name: 'default-toleration', toleration: 'default' },
    { name: 'slow-start', readyAfterSeconds: 20 },
    { name: 'pair', replicas: 2 },
    { name: 'pair-apart', replicas: 2, ...apart('pair-apart') },
    { name: 'pair-together', replicas: 2, affinity: { podAffinity: required('pair-together', HOST) } },
    { name: 'pair-spread', replicas: 2, ...spread('pair-spread', ZONE) },
    { name: 'single-spread', ...spread('single-spread', HOST) },
    { name: 'daemon', kind: 'DaemonSet' },
    { name: 'stateful', kind: 'StatefulSet' },
    { name: 'stateful-pair', kind: 'StatefulSet', replicas: 2, ...apart('stateful-pair') },
    { name: 'bare', kind: 'Pod' },
    { name: 'local-volume', volume: [HOST, 'w2'] },
    { name: 'zonal-volume', volume: [ZONE, 'a'], onControlPlanes: true },
    { name: 'zone-exclusive', ...inZone, ...apart('zone-exclusive', ZONE) },
    { name: 'node-selector', pod: { nodeSelector: { [HOST]: 'w2' } } },
    { name: 'never-evicted', toleration: 'forever', home: 'w2' },
    { name: 'large-1', ...large },
    { name: 'large-2', ...large, home: 'w2' },
    { name: 'host-port-1', ...hostPort },
    { name: 'host-port-2', ...hostPort, home: 'w2' },
  ];
}

/** The toleration that most clusters have. */
export const FIVE_MINUTES: Shape = { name: 'five-minutes', toleration: 300 };

const object = (apiVersion: string, kind: string, name: string, rest: object) => ({
  apiVersion,
  kind,
  metadata: { name, namespace: SHOP, labels: { app: name } },
  ...rest,
});

/** The baseline level refuses host ports. */
const LEVEL = { 'pod-security.kubernetes.io/enforce': 'privileged' };

/** CoreDNS serves HTTP with its health plugin, and every node has its image. */
export const BASE: readonly object[] = [
  { apiVersion: 'v1', kind: 'Namespace', metadata: { name: SHOP, labels: LEVEL } },
  // A bare pod is refused until its ServiceAccount exists.
  object('v1', 'ServiceAccount', SHOP, { automountServiceAccountToken: false }),
  object('v1', 'ConfigMap', 'corefile', { data: { Corefile: '.:1053 {\n    health :8080\n}\n' } }),
];

export function objectsOf(shape: Shape): object[] {
  const { name, kind = 'Deployment', replicas = 1 } = shape;
  const selector = { app: name };
  const spec = podSpec(shape);
  const template = { metadata: { labels: selector }, spec };
  const controlled = { selector: { matchLabels: selector }, template, ...(kind !== 'DaemonSet' && { replicas }) };
  const service =
    name === 'single'
      ? { type: 'NodePort', ports: [{ port: 80, targetPort: 8080, nodePort: NODE_PORT }] }
      : { ports: [{ port: 80, targetPort: 8080 }] };
  return [
    ...volumeOf(shape),
    kind === 'Pod' ? object('v1', kind, name, { spec }) : object('apps/v1', kind, name, { spec: controlled }),
    object('v1', 'Service', name, { spec: { selector, ...service } }),
  ];
}

function podSpec(shape: Shape): object {
  const { name, home = 'w1', toleration = 5, readyAfterSeconds = 0, volume } = shape;
  const lost = ['unreachable', 'not-ready'].map((state) => ({
    key: `node.kubernetes.io/${state}`,
    operator: 'Exists',
    effect: 'NoExecute',
    ...(typeof toleration === 'number' && { tolerationSeconds: toleration }),
  }));
  const planes = ['CriticalAddonsOnly', 'node-role.kubernetes.io/control-plane'].map((key) => ({
    key,
    operator: 'Exists',
  }));
  const preference = { matchExpressions: [{ key: HOST, operator: 'In', values: [home] }] };
  const container = {
    name: 'web',
    image: imageReference('coredns', VERSION),
    imagePullPolicy: 'Never',
    args: ['-conf', '/etc/coredns/Corefile'],
    readinessProbe: {
      tcpSocket: { port: 8080 },
      periodSeconds: 3,
      timeoutSeconds: 5,
      initialDelaySeconds: readyAfterSeconds,
    },
    volumeMounts: [
      { name: 'corefile', mountPath: '/etc/coredns' },
      ...(volume ? [{ name: 'data', mountPath: '/data' }] : []),
    ],
    ...shape.container,
  };
  return {
    serviceAccountName: SHOP,
    terminationGracePeriodSeconds: 1,
    tolerations: [...(toleration === 'default' ? [] : lost), ...(shape.onControlPlanes ? planes : [])],
    affinity: {
      nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference }] },
      ...shape.affinity,
    },
    containers: [container],
    volumes: [
      { name: 'corefile', configMap: { name: 'corefile' } },
      ...(volume ? [{ name: 'data', persistentVolumeClaim: { claimName: name } }] : []),
    ],
    ...shape.pod,
  };
}

function volumeOf({ name, volume }: Shape): object[] {
  if (volume === undefined) return [];
  const [key, value] = volume;
  const [common, size] = [{ accessModes: ['ReadWriteOnce'], storageClassName: '' }, { storage: '1Mi' }];
  const spec = {
    ...common,
    capacity: size,
    claimRef: { namespace: SHOP, name },
    hostPath: { path: `/var/lib/${name}`, type: 'DirectoryOrCreate' },
    nodeAffinity: {
      required: { nodeSelectorTerms: [{ matchExpressions: [{ key, operator: 'In', values: [value] }] }] },
    },
  };
  return [
    { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec },
    object('v1', 'PersistentVolumeClaim', name, {
      spec: { ...common, volumeName: name, resources: { requests: size } },
    }),
  ];
}
