// What is known of widely used software: its images, ports and labels. Data only.
import type { Pattern } from '../findings.ts';
import type { Labels } from '../recording.ts';

export interface Known {
  /** Completes "it is …". Without it, the image is the sign. */
  readonly is?: string;
  readonly pattern: Pattern;
  /** The main image without its registry and tag, or labels of the pod. `*` matches any value. */
  readonly image?: RegExp;
  readonly labels?: Labels;
  /** Each member has a workload of its own. Those with these labels in one namespace are a set. */
  readonly isSplit?: true;
  /** Labels of the pods that promote a standby. */
  readonly operator?: Labels;
  readonly managesBudgets?: true;
  readonly drivers?: RegExp;
}

const CEPH = { isSplit: true, drivers: /csi\.ceph\.com$/ } as const;
const NAME = 'app.kubernetes.io/name';

/** The first match counts. */
export const KNOWN: readonly Known[] = [
  { is: 'a Ceph monitor', labels: { app: 'rook-ceph-mon' }, pattern: 'majority', ...CEPH },
  { is: 'a Ceph OSD', labels: { app: 'rook-ceph-osd' }, pattern: 'replicated', managesBudgets: true, ...CEPH },
  { is: 'a Ceph metadata server', labels: { app: 'rook-ceph-mds' }, pattern: 'independent', isSplit: true },
  { is: 'a Ceph manager', labels: { app: 'rook-ceph-mgr' }, pattern: 'controller' },
  { is: "Rook's toolbox", labels: { app: 'rook-ceph-tools' }, pattern: 'controller' },
  { is: 'part of Longhorn', labels: { 'longhorn.io/component': 'instance-manager' }, pattern: 'per-node' },
  { is: 'part of Longhorn', labels: { app: 'longhorn-driver-deployer' }, pattern: 'controller' },
  ...['cnpg.io/instanceRole', 'cnpg.io/instanceName'].map(
    (key): Known => ({
      is: 'a CloudNativePG cluster',
      labels: { [key]: '*' },
      pattern: 'primary-standby',
      operator: { [NAME]: 'cloudnative-pg' },
      managesBudgets: true,
    }),
  ),
  { is: "Argo CD's Dex, which only logins need", labels: { [NAME]: 'argocd-dex-server' }, pattern: 'controller' },
  { is: 'part of Flux', image: /^fluxcd\/.*-controller$/, pattern: 'controller' },
  { is: "MetalLB's controller", image: /^metallb\/controller$/, pattern: 'controller' },
  {
    image:
      /(^|\/)(csi-(attacher|provisioner|resizer|snapshotter)|local-path-provisioner|(cluster|cluster-proportional)-autoscaler|external-dns|descheduler|velero|reloader|kube-controllers|sealed-secrets-controller|karpenter\/controller)(-amd64|-arm64)?$/,
    pattern: 'controller',
  },
  {
    image:
      /(^|\/)(prometheus(-adapter)?|alertmanager|pushgateway|thanos|grafana(\/agent)?|alloy|loki|mimir|tempo|kube-state-metrics|metrics-server|victoria-metrics|vm(agent|alert)|hubble-(relay|ui)|opentelemetry-collector.*|kibana|cluster-agent|[\w-]+[-_]exporter)(-amd64|-arm64)?$|^jaegertracing\//,
    pattern: 'monitoring',
  },
  { image: /(^|\/)(memcached|varnish)$/, pattern: 'independent' },
  {
    image:
      /(^|[/-])(etcd|zookeeper|consul|vault|openbao|cockroach|mongo(db)?|rabbitmq|nats|elasticsearch|opensearch|kafka|redpanda|galera|xtradb|minio|cassandra|scylla|clickhouse-keeper|redis-(cluster|sentinel))(-(server|enterprise|cluster|community-server))?$/,
    pattern: 'majority',
  },
];

/** Ports on which members vote. */
export const VOTING_PORTS: ReadonlySet<number> = new Set([2380, 2888, 3888, 4567, 8201, 8300, 26257, 26379]);
export const VOTING_PORT_NAME = /raft|quorum|election|sentinel|galera/;

/** Ports of databases and brokers. */
export const DATA_PORTS: ReadonlySet<number> = new Set([
  1433, 1883, 2379, 3306, 5432, 5672, 6379, 9042, 9092, 9200, 11211, 27017,
]);
/** Both match an image without its publisher. The second keeps state or must run once, and may use a database. */
export const DATABASE_IMAGE =
  /(^|-)(postgres(ql)?|postgis|timescaledb|mysql|mariadb|mssql|redis|valkey|influxdb|clickhouse|couchdb|neo4j|mosquitto|prometheus|jenkins)($|-)/;
export const STATE_IMAGE =
  /(^|-)((memcached|dex|keycloak|vault|openbao|grafana|loki|mimir|tempo|alertmanager|gitea|nextcloud|wordpress|home-assistant)($|-)|registry)/;

/** Software that works with a database, and has its name or its port. */
export const DATA_TOOL =
  /(operator|controller|exporter|adapter|webhook|proxy|router|bouncer|pool|admin|commander|\bui)\b/;

export const SIDECAR_IMAGE = /proxyv2|linkerd|config-?(map-)?reload|sidecar|rbac-proxy|oauth2?-proxy/;

/** By the words that their classes have in their names. */
export const INGRESS_CONTROLLERS: readonly (readonly [className: RegExp, image: RegExp])[] = [
  [/nginx/, /ingress-nginx\/controller|nginx-(plus-)?ingress/],
  [/traefik/, /(^|[/-])traefik$/],
  [/haproxy/, /haproxy-ingress|haproxytech\/kubernetes-ingress/],
  [/kong/, /(^|\/)kong(-gateway)?$/],
  [/contour/, /projectcontour\/contour/],
];
/** Classes that a cloud's load balancer or the pod network serves. */
export const OUTSIDE_CLASS = /^(alb|gce|gke|azure|amazon|aws|cilium|tailscale|cloudflare)/;

/** Node labels that name a pool, and who replaces its nodes. */
export const POOL_LABELS: readonly (readonly [key: string, keeper: string])[] = [
  ['karpenter.sh/nodepool', 'Karpenter'],
  ['karpenter.sh/provisioner-name', 'Karpenter'],
  ['eks.amazonaws.com/nodegroup', 'EKS'],
  ['alpha.eksctl.io/nodegroup-name', 'AWS'],
  ['cloud.google.com/gke-nodepool', 'GKE'],
  ['kubernetes.azure.com/agentpool', 'AKS'],
  ['doks.digitalocean.com/node-pool', 'DigitalOcean'],
  ['k8s.scaleway.com/pool-name', 'Scaleway'],
  ['kops.k8s.io/instancegroup', 'the cloud'],
  ['worker.gardener.cloud/pool', 'Gardener'],
];
export const SPOT_LABELS: Labels = {
  'karpenter.sh/capacity-type': 'spot',
  'eks.amazonaws.com/capacityType': 'SPOT',
  'cloud.google.com/gke-spot': 'true',
  'cloud.google.com/gke-preemptible': 'true',
  'kubernetes.azure.com/scalesetpriority': 'spot',
  'node.kubernetes.io/lifecycle': 'spot',
};
