// Traefik for Gateway API and Ingress, behind one Service of type LoadBalancer. Upstream has only a Helm chart for it.

import { GATEWAY_API_RESOURCES } from '../../../artifacts/addons/gateway.ts';
import { ADDON_FILES, imageReference } from '../../../artifacts/catalog.ts';
import { type ClusterSpec, workloadMachines } from '../../../spec/types.ts';
import { http2KeepaliveEnv } from '../../failover.ts';
import type { KubeObject } from '../../object.ts';
import { scaleTimeoutFor } from '../../slow-machines.ts';
import { type Addon, KINDS, seed, upstreamObjects } from '../addon.ts';
import { clusterRole, clusterRoleBinding, configMap, type RbacRule, serviceAccount } from '../rbac.ts';
import {
  addonTolerations,
  disruptionBudget,
  LOST_NODE_TOLERATIONS,
  NO_SURGE_STRATEGY,
  replicaCount,
  spreadReplicas,
} from '../replicated.ts';
import { hasRetries, RETRY_FILES, RETRY_MOUNT, RETRY_NAME, RETRY_VOLUME, retryFlags } from './retry.ts';

export const GATEWAY_NAMESPACE = 'traefik';
/** Of the Deployment, the Service, both classes and the Gateway. */
export const GATEWAY_NAME = 'traefik';
export const GATEWAY_LABELS: Readonly<Record<string, string>> = { 'app.kubernetes.io/name': GATEWAY_NAME };

export const GATEWAY_CONTROLLER = 'traefik.io/gateway-controller';

const GROUP = 'gateway.networking.k8s.io';
const API = `${GROUP}/v1`;
/** A listener of a Gateway needs an entry point with its port. */
const ENTRY_POINTS = { web: 80, websecure: 443 };
const PING_PORT = 8080;
const METADATA = { name: GATEWAY_NAME, namespace: GATEWAY_NAMESPACE, labels: GATEWAY_LABELS };
const RETRY_CONFIG = configMap(GATEWAY_NAMESPACE, RETRY_NAME, RETRY_FILES);

export const gateway: Addon = {
  id: 'gateway',
  about: 'Traefik, the definitions of Gateway API, a Gateway and an IngressClass',
  setting: 'gateway',
  part: 'addons',
  ...ADDON_FILES.gateway,
  objects,
  step: { id: 'gateway-objects', lane: 'gateway' },
  removable: (spec) => [{ kind: 'PodDisruptionBudget', metadata: METADATA }, RETRY_CONFIG, ...objects(spec)],
  whenRemoved: 'without Traefik, nothing serves the routes and Ingresses of the class traefik; their objects stay',
  kinds: [['networking.k8s.io/v1', 'IngressClass']],
  customKinds: [
    [API, 'GatewayClass'],
    [API, 'Gateway'],
  ],
  mayBeForeign: true,
  namespace: GATEWAY_NAMESPACE,
};

function objects(spec: ClusterSpec): readonly KubeObject[] {
  const upstream = upstreamObjects(spec, 'gateway-api-manifest');
  const account = { kind: 'ServiceAccount', name: GATEWAY_NAME, namespace: GATEWAY_NAMESPACE } as const;
  return [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: GATEWAY_NAMESPACE } },
    ...GATEWAY_API_RESOURCES.map((name) => upstream(KINDS.definition, { name: `${name}.${GROUP}` })),
    ...(hasRetries(spec) ? [RETRY_CONFIG] : []),
    deployment(spec),
    ...disruptionBudget(spec, GATEWAY_NAME, GATEWAY_LABELS, GATEWAY_NAMESPACE).map((budget) => ({
      ...budget,
      spec: { ...(budget.spec as object), unhealthyPodEvictionPolicy: 'AlwaysAllow' },
    })),
    service(),
    serviceAccount(GATEWAY_NAMESPACE, GATEWAY_NAME),
    clusterRole('quorate:traefik', RULES),
    clusterRoleBinding('quorate:traefik', 'quorate:traefik', account),
    ...classesAndGateway(),
  ];
}

function classesAndGateway(): readonly KubeObject[] {
  const listener = { name: 'http', protocol: 'HTTP', port: 80, allowedRoutes: { namespaces: { from: 'All' } } };
  return [
    seed({
      apiVersion: 'networking.k8s.io/v1',
      kind: 'IngressClass',
      metadata: { name: GATEWAY_NAME, annotations: { 'ingressclass.kubernetes.io/is-default-class': 'true' } },
      spec: { controller: 'traefik.io/ingress-controller' },
    }),
    {
      apiVersion: API,
      kind: 'GatewayClass',
      metadata: { name: GATEWAY_NAME },
      spec: { controllerName: GATEWAY_CONTROLLER },
    },
    seed({
      apiVersion: API,
      kind: 'Gateway',
      metadata: METADATA,
      spec: { gatewayClassName: GATEWAY_NAME, listeners: [listener] },
    }),
  ];
}

const READ = ['get', 'list', 'watch'];
const RULES: readonly RbacRule[] = [
  { apiGroups: [''], resources: ['configmaps', 'namespaces', 'nodes', 'secrets', 'services'], verbs: READ },
  { apiGroups: ['discovery.k8s.io'], resources: ['endpointslices'], verbs: READ },
  { apiGroups: ['networking.k8s.io'], resources: ['ingressclasses', 'ingresses'], verbs: READ },
  { apiGroups: ['networking.k8s.io'], resources: ['ingresses/status'], verbs: ['update'] },
  { apiGroups: [GROUP], resources: GATEWAY_API_RESOURCES, verbs: READ },
  { apiGroups: [GROUP], resources: GATEWAY_API_RESOURCES.map((name) => `${name}/status`), verbs: ['update'] },
];

/** A replica that is told to stop accepts connections until every node has dropped it, then finishes its requests. */
function shutdownSeconds(spec: ClusterSpec): { readonly accept: number; readonly finish: number } {
  return { accept: scaleTimeoutFor(spec, 5), finish: 20 };
}

function deployment(spec: ClusterSpec): KubeObject {
  const { accept, finish } = shutdownSeconds(spec);
  const open = workloadMachines(spec).filter(({ taints }) =>
    taints.every(({ effect }) => effect === 'PreferNoSchedule'),
  );
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: METADATA,
    spec: {
      replicas: replicaCount(spec),
      selector: { matchLabels: GATEWAY_LABELS },
      strategy: NO_SURGE_STRATEGY,
      template: {
        metadata: { labels: GATEWAY_LABELS },
        spec: {
          ...spreadReplicas(GATEWAY_LABELS),
          containers: [container(spec)],
          nodeSelector: { 'kubernetes.io/os': 'linux' },
          priorityClassName: 'system-cluster-critical',
          securityContext: { sysctls: [{ name: 'net.ipv4.ip_unprivileged_port_start', value: '0' }] },
          serviceAccountName: GATEWAY_NAME,
          terminationGracePeriodSeconds: accept + finish + 5,
          // Applications' traffic passes control planes only if the replicas would not fit elsewhere.
          tolerations: open.length >= replicaCount(spec) ? LOST_NODE_TOLERATIONS : addonTolerations(spec),
          ...(hasRetries(spec) && { volumes: [RETRY_VOLUME] }),
        },
      },
    },
  };
}

/** Traefik ignores the case of flags. */
function flags(spec: ClusterSpec): readonly string[] {
  const extra = Object.entries(spec.traefik?.extraArgs ?? {}).map(([name, value]) => `--${name}=${value}`);
  const nameOf = (flag: string) => flag.split('=')[0]?.toLowerCase();
  return [...ownFlags(spec).filter((own) => !extra.some((one) => nameOf(one) === nameOf(own))), ...extra];
}

function ownFlags(spec: ClusterSpec): readonly string[] {
  const { accept, finish } = shutdownSeconds(spec);
  return [
    ...Object.entries(ENTRY_POINTS).flatMap(([name, port]) => [
      `--entrypoints.${name}.address=:${port}`,
      `--entrypoints.${name}.asdefault=true`,
      `--entrypoints.${name}.transport.lifecycle.requestacceptgracetimeout=${accept}s`,
      `--entrypoints.${name}.transport.lifecycle.gracetimeout=${finish}s`,
    ]),
    '--entrypoints.websecure.http.tls=true',
    `--entrypoints.traefik.address=:${PING_PORT}`,
    ...retryFlags(spec, Object.keys(ENTRY_POINTS)),
    '--ping=true',
    '--global.checknewversion=false',
    '--log.level=INFO',
    '--log.nocolor=true',
    '--providers.kubernetesgateway=true',
    `--providers.kubernetesgateway.statusaddress.service.namespace=${GATEWAY_NAMESPACE}`,
    `--providers.kubernetesgateway.statusaddress.service.name=${GATEWAY_NAME}`,
    '--providers.kubernetesingress=true',
    '--providers.kubernetesingress.strictprefixmatching=true',
    `--providers.kubernetesingress.ingressendpoint.publishedservice=${GATEWAY_NAMESPACE}/${GATEWAY_NAME}`,
  ];
}

function container(spec: ClusterSpec): object {
  const httpGet = { path: '/ping', port: 'ping' };
  return {
    name: GATEWAY_NAME,
    image: imageReference('traefik', spec.kubernetesVersion),
    imagePullPolicy: 'IfNotPresent',
    args: flags(spec),
    env: http2KeepaliveEnv(),
    ports: Object.entries({ ...ENTRY_POINTS, ping: PING_PORT }).map(([name, containerPort]) => ({
      name,
      containerPort,
      protocol: 'TCP',
    })),
    startupProbe: { httpGet, periodSeconds: 1, failureThreshold: 120 },
    livenessProbe: { httpGet, periodSeconds: 10, timeoutSeconds: 5 },
    // /ping responds before Traefik has loaded the routes, and until then every request gets 404.
    readinessProbe: { httpGet, periodSeconds: 2, timeoutSeconds: 2, successThreshold: scaleTimeoutFor(spec, 4) },
    ...(hasRetries(spec) && { volumeMounts: [RETRY_MOUNT] }),
    resources: { requests: { cpu: '100m', memory: '100Mi' } },
    securityContext: {
      allowPrivilegeEscalation: false,
      capabilities: { drop: ['ALL'] },
      readOnlyRootFilesystem: true,
      runAsNonRoot: true,
      runAsUser: 65532,
      seccompProfile: { type: 'RuntimeDefault' },
    },
  };
}

/**
 * With `externalTrafficPolicy: Local`, every drain would move the address and reset open connections. Preferring the
 * node's own replica keeps a dead node's replica out of the path after the address has moved.
 */
function service(): KubeObject {
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: METADATA,
    spec: {
      type: 'LoadBalancer',
      trafficDistribution: 'PreferSameNode',
      selector: GATEWAY_LABELS,
      ports: Object.entries(ENTRY_POINTS).map(([name, port]) => ({ name, port, protocol: 'TCP', targetPort: name })),
    },
  };
}
