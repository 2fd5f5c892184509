// What a recording keeps of objects other than pods. Each function names the fields that it copies.

import { parse } from 'yaml';
import type * as k8s from '../../cluster/kube/api-types.ts';
import { flagValue, type Kinds, type RecordedWebhook } from '../recording.ts';
import { managerOf } from './manager.ts';
import { controllerOf, hostOf, namedBy, resourcesOf, serverOf, some } from './values.ts';

export function recordNode({ metadata, spec, status }: k8s.V1Node): Kinds['nodes'][] {
  const ready = status?.conditions?.find(({ type }) => type === 'Ready');
  const node = {
    name: namedBy(metadata).name,
    labels: metadata?.labels ?? {},
    ready: (ready?.status ?? 'True') === 'True',
    noStatus: ready ? undefined : true,
    reason: ready?.status === 'False' ? (ready.message ?? ready.reason)?.slice(0, 200) : undefined,
    unschedulable: spec?.unschedulable || undefined,
    taints: some(spec?.taints),
    allocatable: resourcesOf(status?.allocatable ?? status?.capacity),
    addresses: (status?.addresses ?? []).map(({ address }) => address),
    kubeletVersion: status?.nodeInfo?.kubeletVersion || undefined,
    osImage: status?.nodeInfo?.osImage || undefined,
    provider: /^([\w-]+):\/\//.exec(spec?.providerID ?? '')?.[1],
  };
  return [node];
}

export function recordNamespace({ metadata }: k8s.V1Namespace): Kinds['namespaces'][] {
  return [{ ...namedBy(metadata), labels: metadata?.labels ?? {} }];
}

type Workload = k8s.V1StatefulSet & { readonly spec?: { strategy?: { type?: string }; paused?: boolean } };

export function recordWorkload({ metadata, spec, status }: Workload, kind: string): Kinds['deployments'][] {
  const { replicas, selector, podManagementPolicy, template, strategy, paused } = spec ?? {};
  const rollout = {
    ready: Object.keys(status ?? {}).length > 0 ? (status?.readyReplicas ?? 0) : undefined,
    strategy: strategy?.type === 'Recreate' ? strategy.type : undefined,
    paused: paused || undefined,
    manager: kind === 'ReplicaSet' ? undefined : managerOf(metadata),
  };
  const [nodeName, owner] = [template?.spec?.nodeName, controllerOf(metadata)];
  return [{ ...namedBy(metadata), replicas, owner, selector, nodeName, podManagementPolicy, ...rollout }];
}

interface Autoscaler extends k8s.KubernetesObject {
  readonly spec: { scaleTargetRef: { kind: string; name: string }; minReplicas?: number; maxReplicas: number };
}

export function recordAutoscaler({ metadata, spec }: Autoscaler): Kinds['autoscalers'][] {
  const { scaleTargetRef: target, minReplicas = 1, maxReplicas } = spec;
  return [{ ...namedBy(metadata), target, minReplicas, maxReplicas, manager: managerOf(metadata) }];
}

export function recordQuota({
  metadata,
  spec,
}: k8s.KubernetesObject & { spec?: { hard?: object } }): Kinds['quotas'][] {
  return Object.keys(spec?.hard ?? {}).some((name) => /pods|cpu|memory|gpu|ephemeral/.test(name))
    ? [namedBy(metadata)]
    : [];
}

interface Gateway extends k8s.KubernetesObject {
  readonly spec: { gatewayClassName: string };
  readonly status?: { addresses?: { value: string }[] };
}

export function recordGateway({ metadata, spec, status }: Gateway): Kinds['gateways'][] {
  const addresses = some(status?.addresses?.map(({ value }) => value));
  return [{ ...namedBy(metadata), className: spec.gatewayClassName, addresses }];
}

interface PostgresCluster extends k8s.KubernetesObject {
  readonly spec?: {
    readonly smartShutdownTimeout?: number;
    readonly probes?: { readonly liveness?: { readonly isolationCheck?: { readonly enabled?: boolean } } };
    readonly postgresql?: { readonly synchronous?: { readonly dataDurability?: string } };
  };
}

export function recordPostgresCluster({ metadata, spec }: PostgresCluster): Kinds['postgresClusters'][] {
  const synchronous = spec?.postgresql?.synchronous;
  return [
    {
      ...namedBy(metadata),
      smartShutdownTimeout: spec?.smartShutdownTimeout,
      noIsolationCheck: spec?.probes?.liveness?.isolationCheck?.enabled === false || undefined,
      isSynchronous: (synchronous && synchronous.dataDurability !== 'preferred') || undefined,
    },
  ];
}

/** A Deployment keeps ten old ReplicaSets without pods. */
export function recordReplicaSet(set: Workload, kind: string): Kinds['replicaSets'][] {
  return set.spec?.replicas === 0 && !set.status?.replicas ? [] : recordWorkload(set, kind);
}

export function recordCronJob({ metadata, spec, status }: k8s.V1CronJob): Kinds['cronJobs'][] {
  const { containers = [], initContainers = [] } = spec?.jobTemplate.spec?.template.spec ?? {};
  const images = [...initContainers, ...containers].flatMap(({ image }) => image ?? []);
  const lastSuccessfulTime = status?.lastSuccessfulTime;
  return [{ ...namedBy(metadata), images, suspend: spec?.suspend || undefined, lastSuccessfulTime }];
}

function balancerAddresses({ status }: k8s.V1Service | k8s.V1Ingress): string[] {
  return (status?.loadBalancer?.ingress ?? []).flatMap(({ ip, hostname }) => [ip || [], hostname || []].flat());
}

export function recordService(service: k8s.V1Service): Kinds['services'][] {
  const { metadata, spec = {} } = service;
  const { selector, publishNotReadyAddresses, internalTrafficPolicy, externalTrafficPolicy, externalName } = spec;
  const type = spec.type === 'ClusterIP' ? undefined : spec.type;
  const external = some([...(spec.externalIPs ?? []), ...balancerAddresses(service)]);
  const traffic = { publishNotReadyAddresses, internalTrafficPolicy, externalTrafficPolicy, externalName };
  const clusterIP = spec.clusterIP === 'None' ? undefined : spec.clusterIP || undefined;
  const ports = some(spec.ports?.map(({ port, name, nodePort }) => ({ port, name, nodePort })));
  return [{ ...namedBy(metadata), type, labels: metadata?.labels, selector, external, ...traffic, clusterIP, ports }];
}

/** Only the API servers' addresses. Other slices repeat what the pods say. */
export function recordEndpointSlice({ metadata, endpoints }: k8s.V1EndpointSlice): Kinds['endpointSlices'][] {
  const service = metadata?.labels?.['kubernetes.io/service-name'];
  if (service !== 'kubernetes' || metadata?.namespace !== 'default') return [];
  const recorded = (endpoints ?? []).flatMap(({ addresses, conditions, nodeName: node }) =>
    addresses.map((address) => ({ address, ready: conditions?.ready ?? true, node })),
  );
  return [{ namespace: namedBy(metadata).namespace, service, endpoints: recorded }];
}

export function recordIngress(ingress: k8s.V1Ingress): Kinds['ingresses'][] {
  const { metadata, spec: { rules = [], defaultBackend, ingressClassName } = {} } = ingress;
  const named = namedBy(metadata);
  const backendsOf = (some: typeof rules): string[] => {
    const backends = [defaultBackend, ...some.flatMap(({ http }) => (http?.paths ?? []).map(({ backend }) => backend))];
    return [...new Set(backends.flatMap((one) => (one?.service ? `${named.namespace}/${one.service.name}` : [])))];
  };
  const hosts = some([...new Set(rules.flatMap(({ host }) => host ?? []))]);
  const each = (hosts ?? []).map((host) => [host, backendsOf(rules.filter((rule) => rule.host === host))]);
  const backends = {
    backends: backendsOf(rules),
    backendsByHost: each.length > 1 ? Object.fromEntries(each) : undefined,
  };
  const className = ingressClassName ?? metadata?.annotations?.['kubernetes.io/ingress.class'];
  return [{ ...named, kind: 'Ingress', hosts, ...backends, addresses: some(balancerAddresses(ingress)), className }];
}

interface Reference {
  readonly kind?: string;
  readonly namespace?: string;
  readonly name: string;
}

/** What all routes of the Gateway API have. */
interface GatewayRoute extends k8s.KubernetesObject {
  readonly spec?: { hostnames?: string[]; parentRefs?: Reference[]; rules?: { backendRefs?: Reference[] }[] };
}

export function recordRoute({ metadata, spec = {} }: GatewayRoute, kind: string): Kinds['routes'][] {
  const named = namedBy(metadata);
  const namesOf = (references: readonly Reference[], wanted: string): string[] => {
    const matching = references.filter((each) => (each.kind ?? wanted) === wanted);
    return [...new Set(matching.map(({ namespace = named.namespace, name }) => `${namespace}/${name}`))];
  };
  const backends = (spec.rules ?? []).flatMap(({ backendRefs }) => backendRefs ?? []);
  const gateways = some(namesOf(spec.parentRefs ?? [], 'Gateway'));
  return [{ ...named, kind, hosts: some(spec.hostnames), backends: namesOf(backends, 'Service'), gateways }];
}

export function recordClaim({ metadata, spec }: k8s.V1PersistentVolumeClaim): Kinds['claims'][] {
  return [{ ...namedBy(metadata), volume: spec?.volumeName }];
}

/** The other fields of a PersistentVolume's spec whose value is an object. */
const NO_SOURCES = ['capacity', 'claimRef', 'nodeAffinity', 'accessModes', 'mountOptions'];

export function recordVolume({ metadata, spec = {} }: k8s.V1PersistentVolume): Kinds['volumes'][] {
  const [source = 'unknown'] =
    Object.entries(spec).find(([field, value]) => typeof value === 'object' && !NO_SOURCES.includes(field)) ?? [];
  const places = Object.entries(metadata?.labels ?? {}).filter(([key]) => /kubernetes\.io\/(zone|region)$/.test(key));
  const volume = {
    name: namedBy(metadata).name,
    source,
    driver: spec.csi?.driver,
    server: serverOf(spec),
    accessModes: spec.accessModes ?? [],
    labels: places.length === 0 ? undefined : Object.fromEntries(places),
    nodeAffinity: spec.nodeAffinity?.required?.nodeSelectorTerms,
  };
  return [volume];
}

export function recordCsiDriver({ metadata, spec }: k8s.V1CSIDriver): Kinds['csiDrivers'][] {
  return [{ name: namedBy(metadata).name, attachRequired: spec?.attachRequired ?? true }];
}

export function recordBudget({ metadata, spec = {} }: k8s.V1PodDisruptionBudget): Kinds['budgets'][] {
  const { selector, minAvailable, maxUnavailable, unhealthyPodEvictionPolicy } = spec;
  const limits = { minAvailable, maxUnavailable, unhealthyPodEvictionPolicy };
  return [{ ...namedBy(metadata), selector, ...limits, manager: managerOf(metadata) }];
}

/** URLs and match conditions are left out: both can hold tokens. */
export function recordWebhooks(object: k8s.V1ValidatingWebhookConfiguration, kind: string): RecordedWebhook[] {
  return (object.webhooks ?? []).map(({ clientConfig: { service }, ...webhook }) => ({
    kind: kind as RecordedWebhook['kind'],
    configuration: namedBy(object.metadata).name,
    name: webhook.name,
    failurePolicy: webhook.failurePolicy ?? 'Fail',
    service: service && `${service.namespace}/${service.name}`,
    rules: webhook.rules ?? [],
    namespaceSelector: webhook.namespaceSelector,
    objectSelector: webhook.objectSelector,
    hasMatchConditions: webhook.matchConditions?.length ? true : undefined,
    timeoutSeconds: webhook.timeoutSeconds,
    manager: managerOf(object.metadata),
  }));
}

/** The only ConfigMaps that are read. They name the API server. */
export const CONFIG_MAPS: readonly { readonly namespace: string; readonly name: string }[] = [
  { namespace: 'kube-system', name: 'kubeadm-config' },
  { namespace: 'kube-system', name: 'kube-proxy' },
  { namespace: 'kube-system', name: 'cilium-config' },
  { namespace: 'kube-system', name: 'kubernetes-services-endpoint' },
  { namespace: 'kube-public', name: 'cluster-info' },
  { namespace: 'tigera-operator', name: 'kubernetes-services-endpoint' },
];

export function recordConfigMap({ metadata, data = {} }: k8s.V1ConfigMap): Kinds['configMaps'][] {
  const named = namedBy(metadata);
  if (!CONFIG_MAPS.some(({ namespace, name }) => namespace === named.namespace && name === named.name)) return [];
  if (data.ClusterConfiguration !== undefined) return [{ ...named, ...kubeadmSettings(data.ClusterConfiguration) }];
  const server = /\bserver"?:\s*["']?([^\s"',}]+(?:\][^\s"',}]*)?)/.exec(
    data['kubeconfig.conf'] ?? data.kubeconfig ?? '',
  );
  // With several URLs, Cilium fails over by itself.
  const urls = data['k8s-api-server-urls']?.trim().split(/[\s,]+/);
  const cilium = urls?.length === 1 ? urls[0] : (data['k8s-api-server'] ?? data['k8s-service-host']);
  return [{ ...named, apiHost: hostOf(server?.[1] ?? data.KUBERNETES_SERVICE_HOST ?? cilium) }];
}

/** `extraArgs` is a map up to v1beta3, and a list since v1beta4. */
interface KubeadmComponent {
  readonly extraArgs?: Record<string, string> | { name: string; value: string }[];
}

interface KubeadmConfiguration
  extends Partial<Record<'apiServer' | 'controllerManager' | 'scheduler', KubeadmComponent>> {
  readonly controlPlaneEndpoint?: string;
  readonly etcd?: { local?: KubeadmComponent; external?: { endpoints?: string[] } };
}

function kubeadmSettings(text: string): Partial<Kinds['configMaps']> {
  let settings: KubeadmConfiguration;
  try {
    settings = parse(text, { schema: 'failsafe', uniqueKeys: false, logLevel: 'error' }) ?? {};
  } catch {
    // The parser's message quotes the text.
    throw new Error('ClusterConfiguration is not valid YAML');
  }
  const argsOf = ({ extraArgs }: KubeadmComponent = {}): Record<string, string> => {
    const pairs = Array.isArray(extraArgs)
      ? extraArgs.map(({ name, value }) => [name, value])
      : Object.entries(extraArgs ?? {});
    return Object.fromEntries(pairs.map(([flag = '', value = '']) => [flag, flagValue(flag, String(value))]));
  };
  return {
    apiHost: hostOf(settings.controlPlaneEndpoint),
    etcdHosts: some(settings.etcd?.external?.endpoints?.flatMap((url) => hostOf(url) ?? [])),
    extraArgs: {
      'kube-apiserver': argsOf(settings.apiServer),
      'kube-controller-manager': argsOf(settings.controllerManager),
      'kube-scheduler': argsOf(settings.scheduler),
      etcd: argsOf(settings.etcd?.local),
    },
  };
}
