// The objects through which new nodes, the pod network and quorate's add-ons find the API without its Service.

import { hostPort } from '../../core/network/host-port.ts';
import { MANAGED_BY, MANAGED_LABEL } from '../kube/addons.ts';
import type { V1DaemonSet, V1Deployment, V1ObjectMeta, V1PodSpec } from '../kube/api-types.ts';
import { type KubeClient, unlessMissing } from '../kube/client.ts';
import { listKind } from '../kube/objects.ts';
import type { Workload } from '../pods/stale-pods.ts';

export const HOST_VARIABLE = 'KUBERNETES_SERVICE_HOST';
export const PORT_VARIABLE = 'KUBERNETES_SERVICE_PORT';
/** `HOST:PORT TIME`: the address that the object had, until its pods are known to work with the new one. */
export const MOVING_ANNOTATION = 'quorate/moving-from';

export interface ApiUser {
  readonly kind: 'ConfigMap' | Workload['kind'];
  readonly namespace: string;
  readonly name: string;
  /** host:port */
  readonly address: string;
  /** What would undo a change, such as `Helm release kube-system/cilium`. */
  readonly manager?: string;
  /** The workloads whose pods read the address when they start. */
  readonly readers: readonly Workload[];
  /** See MOVING_ANNOTATION. */
  readonly moving?: { readonly from: string; readonly since: string };
}

const POD_NETWORK =
  /^(cilium|calico|canal|tigera|(kube-)?flannel|weave-net|kube-router|antrea|kube-ovn|ovnkube|kindnet)/;

const CONFIG_MAPS = [
  ['kube-public', 'cluster-info'],
  ['kube-system', 'kube-proxy'],
  // Calico's, with and without its operator.
  ['kube-system', 'kubernetes-services-endpoint'],
  ['tigera-operator', 'kubernetes-services-endpoint'],
] as const;

type Controller = V1DaemonSet | V1Deployment;

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readApiUsers(kube: KubeClient): Promise<ApiUser[]> {
  const [daemonSets, ...found] = await Promise.all([
    listKind<V1DaemonSet>(kube, ['apps/v1', 'DaemonSet']),
    ...CONFIG_MAPS.map(([namespace, name]) => unlessMissing(kube.get('ConfigMap', { namespace, name }))),
  ]);
  const maps = found.flatMap((map) => map ?? []);
  const holders = [...daemonSets.filter(isPodNetwork), ...maps.filter(({ data }) => data?.[HOST_VARIABLE])];
  const namespaces = new Set(holders.map(({ metadata }) => metadata?.namespace ?? ''));
  const deployments = await Promise.all([...namespaces].map((namespace) => deploymentsIn(kube, namespace)));
  const controllers: readonly Controller[] = [...daemonSets, ...deployments.flat()];
  const movable = controllers.filter((one) => isPodNetwork(one) || isAddon(one));
  return [
    ...maps.flatMap(({ metadata, data }) => {
      const readers = controllers.filter((one) => reads(one, metadata)).map(workloadOf);
      return userOf('ConfigMap', metadata, addressInData(data ?? {}), readers);
    }),
    ...movable.flatMap((one) => {
      const workload = workloadOf(one);
      return userOf(workload.kind, one.metadata, addressInEnvironment(one.spec?.template.spec), [workload]);
    }),
  ];
}

async function deploymentsIn(kube: KubeClient, namespace: string): Promise<V1Deployment[]> {
  const list = await unlessMissing(kube.list('Deployment', { namespace }));
  return (list?.items ?? []).map((item) => ({ ...item, kind: 'Deployment' }));
}

const isPodNetwork = ({ metadata }: Controller): boolean => POD_NETWORK.test(metadata?.name ?? '');
const isAddon = ({ metadata }: Controller): boolean => metadata?.labels?.[MANAGED_LABEL] === MANAGED_BY[MANAGED_LABEL];

function workloadOf({ kind, metadata }: Controller): Workload {
  return { kind: kind as Workload['kind'], namespace: metadata?.namespace ?? '', name: metadata?.name ?? '' };
}

export function containersOf(spec: V1PodSpec | undefined): V1PodSpec['containers'] {
  return [...(spec?.initContainers ?? []), ...(spec?.containers ?? [])];
}

function reads({ metadata, spec }: Controller, map: V1ObjectMeta | undefined): boolean {
  const pod = spec?.template.spec;
  const names = [
    ...(pod?.volumes ?? []).map(({ configMap }) => configMap?.name),
    ...containersOf(pod).flatMap(({ envFrom = [] }) => envFrom.map(({ configMapRef }) => configMapRef?.name)),
  ];
  return metadata?.namespace === map?.namespace && names.includes(map?.name);
}

function userOf(
  kind: ApiUser['kind'],
  metadata: V1ObjectMeta | undefined,
  address: string | undefined,
  readers: readonly Workload[],
): ApiUser[] {
  if (address === undefined) return [];
  const { namespace = '', name = '', annotations } = metadata ?? {};
  const [from, since = ''] = annotations?.[MOVING_ANNOTATION]?.split(' ') ?? [];
  const moving = from === undefined ? undefined : { from, since };
  return [{ kind, namespace, name, address, readers, manager: managerOf(metadata), moving }];
}

export function managerOf({ annotations = {}, labels = {}, ownerReferences }: V1ObjectMeta = {}): string | undefined {
  const release = annotations['meta.helm.sh/release-name'];
  if (release) return `Helm release ${annotations['meta.helm.sh/release-namespace']}/${release}`;
  if (annotations['argocd.argoproj.io/tracking-id'] || labels['argocd.argoproj.io/instance']) return 'Argo CD';
  if (labels['kustomize.toolkit.fluxcd.io/name']) return 'Flux';
  const owner = ownerReferences?.find(({ controller }) => controller);
  return owner && `${owner.kind} ${owner.name}`;
}

/** The server of a kubeconfig. The first group ends where its URL begins. */
export const SERVER_LINE = /^(\s*server:\s*["']?)(https:\/\/[^\s"']+)/m;

/** host:port of a URL; undefined for other text. */
export function addressOfUrl(url: string | undefined): string | undefined {
  if (url === undefined || !URL.canParse(url)) return undefined;
  const { hostname, port } = new URL(url);
  return hostPort(hostname, port || 443);
}

function addressInData(data: Readonly<Record<string, string | undefined>>): string | undefined {
  if (data[HOST_VARIABLE]) return hostPort(data[HOST_VARIABLE], data[PORT_VARIABLE] || 443);
  return addressOfUrl(SERVER_LINE.exec(data.kubeconfig ?? data['kubeconfig.conf'] ?? '')?.[2]);
}

function addressInEnvironment(spec: V1PodSpec | undefined): string | undefined {
  return containersOf(spec)
    .map(({ env = [] }) => addressInData(Object.fromEntries(env.map(({ name, value }) => [name, value]))))
    .find((address) => address !== undefined);
}
