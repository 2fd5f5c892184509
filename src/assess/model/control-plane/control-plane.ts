// What the loss of nodes does to etcd, the API, its controllers and its clients.
import type { ObjectName, Outcome } from '../../findings.ts';
import { type Cluster, keyOf, memo, type Node } from '../cluster.ts';
import { type Effect, type Forecast, PODS, type Remedy, staysDown, unknown } from '../effects.ts';
import { append } from '../maps.ts';
import { type Client, clientsOf, roleOf } from './clients.ts';
import { hostsIn, type Instance, isLoopback, layoutOf, nodeAt } from './layout.ts';

export const API: ObjectName = { kind: 'Cluster', name: 'API' };

export interface Lost {
  readonly nodes: ReadonlySet<Node>;
  /** Control plane machines that are not nodes fail with their zone. */
  readonly zones: readonly string[];
}

export interface ControlPlaneState {
  readonly api: Outcome;
  readonly effects: readonly Effect[];
  /** Set if lost pods are not replaced, or may not be. */
  readonly noReplacement?: Forecast;
  /** kube-proxy keeps sending connections to the lost pods. */
  readonly staleEndpoints?: boolean;
}

export const THREE_CONTROL_PLANES: Remedy = { id: 'control-planes', title: 'Run three control planes' };
export const ODD_MEMBERS: Remedy = { id: 'etcd-members', title: 'Run three or five etcd members' };
export const REPAIR_CONTROL_PLANE: Remedy = { id: 'repair', title: 'Repair or replace the unhealthy control plane' };
const THREE_ZONES: Remedy = { id: 'etcd-zones', title: 'Spread the control planes and etcd over three zones' };
const BALANCER: Remedy = { id: 'endpoint', title: 'Put a load balancer or a virtual IP in front of the API servers' };

export function repoint({ subject, source, kind }: Client): Remedy {
  const who = kind === 'kubelets' ? 'the kubelets' : keyOf(subject);
  return { id: `api-address/${keyOf(subject)}`, title: `Give ${who} a load-balanced address of the API, in ${source}` };
}

function remedyFor(all: readonly Instance[], hit: number): Remedy {
  if (all.some(({ healthy }) => !healthy) && all.length >= 3) return REPAIR_CONTROL_PLANE;
  return all.length >= 3 && hit > 1 ? THREE_ZONES : THREE_CONTROL_PLANES;
}

function apiOutage(cluster: Cluster, lost: Lost): Forecast | undefined {
  const { instances, datastore, location, distribution, nodes } = layoutOf(cluster);
  if (distribution === 'managed') return undefined;
  if (location === 'unknown') return unknown('not-seen', 'the control plane was not seen');
  const isLost = ({ node, zone }: Instance) => (node ? lost.nodes.has(node) : lost.zones.includes(zone ?? ''));
  const isUp = (one: Instance) => one.healthy && !isLost(one);
  const { etcd, 'kube-apiserver': servers } = instances;
  const left = etcd.filter(isUp).length;
  if (etcd.length > 0 && left <= etcd.length / 2) {
    const remedy = remedyFor(etcd, etcd.filter(isLost).length);
    const why =
      etcd.length === 1
        ? 'the only etcd member is there'
        : `etcd loses its quorum: ${left} of ${etcd.length} members ${left === 1 ? 'is' : 'are'} left`;
    const isStacked = servers.length === etcd.length;
    return staysDown('etcd-quorum', why, remedy === THREE_CONTROL_PLANES && !isStacked ? ODD_MEMBERS : remedy);
  }
  const reachesEtcd = ({ flags }: Instance) => {
    const hosts = hostsIn(flags?.['etcd-servers']);
    const isGone = (node: Node | undefined) => node !== undefined && lost.nodes.has(node);
    return hosts.length === 0 || hosts.some((host) => isLoopback(host) || !isGone(nodeAt(cluster, host)));
  };
  if (servers.length > 0 && !servers.some(isUp)) {
    const why = servers.length === 1 ? 'the only API server is there' : 'no healthy API server is left';
    return staysDown('api-servers', why, remedyFor(servers, servers.filter(isLost).length));
  }
  if (servers.length > 0 && !servers.filter(isUp).some(reachesEtcd)) {
    const remedy = { id: 'etcd-servers', title: 'List all etcd members in --etcd-servers of each API server' };
    return staysDown('etcd-address', 'the remaining API servers know only the etcd member there', remedy);
  }
  if (datastore === 'unknown' && [...nodes].some((node) => lost.nodes.has(node)))
    return unknown('etcd-not-seen', 'the etcd members were not seen, and one may be there');
  const isUnplaced = ({ node, zone }: Instance) => node === undefined && zone === undefined;
  const hasUnplaced =
    datastore === 'etcd' ? etcd.some(isUnplaced) || servers.every(isUnplaced) : datastore !== 'single';
  if (lost.zones.length > 0 && hasUnplaced)
    return unknown('zone-not-seen', 'the control plane has machines that are not nodes, and their zones are not known');
  return undefined;
}

function controllerOutage(cluster: Cluster, lost: Lost): Forecast | undefined {
  for (const component of ['kube-controller-manager', 'kube-scheduler'] as const) {
    const all = layoutOf(cluster).instances[component];
    if (all.length > 0 && !all.some(({ node, healthy }) => healthy && !(node && lost.nodes.has(node))))
      return staysDown('controllers', `no healthy ${component} is left, so no pod is replaced`, REPAIR_CONTROL_PLANE);
  }
  return undefined;
}

const clientsByNode = memo((cluster: Cluster) => {
  const byNode = new Map<Node, Client[]>();
  for (const client of clientsOf(cluster))
    for (const node of 'nodes' in client.target ? client.target.nodes : []) append(byNode, node, client);
  return byNode;
});

function cutOff(cluster: Cluster, { nodes }: Lost): Client[] {
  const near = new Set([...nodes].flatMap((node) => clientsByNode(cluster).get(node) ?? []));
  return [...near].filter(
    ({ target }) => 'nodes' in target && target.nodes.every((node) => !node.ready || nodes.has(node)),
  );
}

function clientEffect(client: Client): Effect {
  const { kind, subject, host, source, target, workload } = client;
  const who = kind === 'kubelets' ? 'kubelets lose' : 'it loses';
  const forecast =
    target.kind === 'virtual-ip'
      ? staysDown('virtual-ip', `${who} the API: no other machine can hold the virtual IP ${host}`, BALANCER)
      : staysDown('api-address', `${who} the API: ${source} has the address ${host} of that machine`, repoint(client));
  return {
    subject,
    ...roleOf(client),
    ...forecast,
    ...(workload?.accepted !== undefined && { accepted: workload.accepted }),
  };
}

const WITHOUT_CLIENT = [
  ['kubelets', staysDown('api-address', 'kubelets that lose the API start no replacement')],
  ['kube-proxy', staysDown('api-address', 'kube-proxy loses the API, and never learns of a replacement')],
  ['pod-network', unknown('api-address', 'the pod network loses the API, and may not connect a replacement')],
] as const;

export function controlPlaneAfter(cluster: Cluster, lost: Lost): ControlPlaneState {
  const api = apiOutage(cluster, lost);
  if (api?.outcome === 'stays-down') {
    const noReplacement = staysDown('api-down', 'nothing replaces pods while the API is down', ...api.remedies);
    return { api: api.outcome, effects: [{ subject: API, role: 'api', ...api }], noReplacement, staleEndpoints: true };
  }
  const clients = cutOff(cluster, lost);
  // Nothing links a control plane that was not seen to these nodes.
  const effects = [
    ...(api && api.cause !== 'not-seen' ? [{ subject: API, role: 'api' as const, ...api }] : []),
    ...clients.map(clientEffect),
  ];
  const staleEndpoints = clients.some(({ kind }) => kind === 'kube-proxy');
  const state = { api: api?.outcome ?? 'keeps-serving', effects, staleEndpoints };
  const controllers = controllerOutage(cluster, lost);
  if (controllers !== undefined) {
    effects.push({ subject: PODS, role: 'api', ...controllers });
    return { ...state, noReplacement: controllers };
  }
  for (const [kind, forecast] of WITHOUT_CLIENT) {
    const remedies = clients
      .filter((client) => client.kind === kind)
      .flatMap((client) => clientEffect(client).remedies);
    if (remedies.length > 0) return { ...state, noReplacement: { ...forecast, remedies } };
  }
  return api
    ? { ...state, noReplacement: unknown(api.cause, 'it returns only if the API survives, which is not known') }
    : state;
}
