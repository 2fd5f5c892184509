// What users reach: host names, routes and exposed Services, and what carries their traffic into the cluster.
import type { Impact } from '../findings.ts';
import type { RecordedRoute } from '../recording.ts';
import { isExposed, METRICS, representativeOf } from './build.ts';
import { type Cluster, type Group, isSeen, itemsOf, keyOf, memo, type Node, type Subject } from './cluster.ts';
import { layoutOf, nodeAt } from './control-plane/layout.ts';
import { INGRESS_CONTROLLERS, OUTSIDE_CLASS } from './known.ts';
import { append } from './maps.ts';
import { mainImage, ownSign } from './patterns.ts';
import { labelOf } from './scheduler/selectors.ts';

export type RouteName = NonNullable<Impact['routes']>[number];

export interface Entry {
  readonly name: string;
  readonly kind: 'host' | 'route' | 'service' | 'workload';
  readonly routes: RouteName[];
  readonly backends: Set<Subject>;
  /** Its ingress controllers or gateways. */
  readonly fronts: Set<Subject>;
  /** Backends that the cluster does not have. */
  readonly missing: Set<string>;
  /** The route whose controller was not found. */
  unserved?: RouteName;
}

const GATEWAY_LABELS = [
  'gateway.networking.k8s.io/gateway-name',
  'gateway.envoyproxy.io/owning-gateway-name',
  'io.cilium.gateway/owning-gateway',
];

/** Services that can be the front of a route, by what a route knows of them. */
const candidates = memo(({ services }: Cluster) => {
  const fronts = new Map<string, Subject[]>();
  for (const subject of services.values()) {
    const { labels, external = [], namespace } = subject.service ?? {};
    const gateway = GATEWAY_LABELS.map((key) => labelOf(labels, key)).find(Boolean);
    const home = labelOf(labels, 'gateway.envoyproxy.io/owning-gateway-namespace') ?? namespace;
    if (gateway !== undefined) append(fronts, `gateway ${home}/${gateway}`, subject);
    for (const address of new Set(external)) append(fronts, `address ${address}`, subject);
    if (!subject.service || !isExposed(subject.service)) continue;
    const names = [labelOf(labels, 'app.kubernetes.io/name'), /ingress/.test(namespace ?? '') ? namespace : undefined];
    const classes = new Set(names.flatMap((name) => name?.replace(/^rke2-|-?ingress-?/g, '') ?? []));
    for (const name of classes) append(fronts, `class ${name}`, subject);
  }
  return fronts;
});

/** The ingress controllers, found by their images. One without a Service for clients listens on its nodes. */
const controllers = memo(({ groups }: Cluster) =>
  INGRESS_CONTROLLERS.flatMap(([className, image]) => {
    const workloads = new Set(groups.filter(({ spec }) => image.test(mainImage(spec))).map(({ workload }) => workload));
    return [...workloads].map(({ groups: [group] }) => {
      const subjects =
        group?.subjects.filter(({ isAuxiliary, name }) => !isAuxiliary && !/admission/.test(name.name)) ?? [];
      return { className, subject: subjects.find(({ service }) => service && isExposed(service)) ?? subjects[0] };
    });
  }),
);

/** Undefined if nothing is known to serve the route. */
function frontsOf(cluster: Cluster, route: RecordedRoute): Subject[] | undefined {
  const only = (id: string): Subject[] => [candidates(cluster).get(id) ?? []].find(({ length }) => length === 1) ?? [];
  const gateways = itemsOf(cluster.recording, 'gateways').filter((one) => route.gateways?.includes(keyOf(one)));
  const addresses = [route, ...gateways].flatMap((one) => one.addresses ?? []);
  const ids = [...addresses.map((one) => `address ${one}`), ...(route.gateways ?? []).map((one) => `gateway ${one}`)];
  const { className } = gateways[0] ?? route;
  const found = [ids.flatMap(only), className ? only(`class ${className}`) : []].find(({ length }) => length > 0);
  if (found !== undefined) return found;
  if (OUTSIDE_CLASS.test(className ?? '')) return [];
  const matching = controllers(cluster).filter((one) => className?.match(one.className));
  const [sole, other] = matching.length > 0 ? matching : controllers(cluster);
  if (sole !== undefined && other === undefined) return sole.subject ? [sole.subject] : [];
  return addresses.length > 0 && sole === undefined && layoutOf(cluster).distribution === 'managed' ? [] : undefined;
}

/** On the host network every port is a host port, also a controller's port for probes. */
export function servesHostPort({ spec: { hostPorts, hostNetwork, ports, electsLeader } }: Group): boolean {
  if (hostPorts?.some(({ port }) => port === 80 || port === 443)) return true;
  const isForClients = ({ name = '' }) => !METRICS.test(name) && !/webhook/.test(name);
  return !!(hostPorts || hostNetwork) && !electsLeader && (ports?.some(isForClients) ?? !!hostPorts);
}

export function emptyEntry(name: string, kind: Entry['kind']): Entry {
  return { name, kind, routes: [], backends: new Set(), fronts: new Set(), missing: new Set() };
}

export const entriesOf = memo((cluster: Cluster): Entry[] => {
  const { recording, services } = cluster;
  const entries = new Map<string, Entry>();
  const entry = (name: string, kind: Entry['kind']) =>
    entries.getOrInsertComputed(`${kind} ${name}`, () => emptyEntry(name, kind));
  for (const route of [...itemsOf(recording, 'ingresses'), ...itemsOf(recording, 'routes')]) {
    const { kind, namespace, name, hosts, backends, backendsByHost = {} } = route;
    // A route whose parent is a Service belongs to a mesh.
    const fronts = kind === 'Ingress' || route.gateways ? frontsOf(cluster, route) : [];
    for (const host of hosts ?? [undefined]) {
      const one = host === undefined ? entry(`${kind} ${keyOf(route)}`, 'route') : entry(host, 'host');
      const named = { kind, namespace, name, ...(host !== undefined && { hosts: [host] }) };
      one.routes.push(named);
      if (fronts === undefined && isSeen(recording, 'services') && isSeen(recording, 'pods')) one.unserved = named;
      for (const front of fronts ?? []) one.fronts.add(front);
      for (const key of (Object.hasOwn(backendsByHost, host ?? '') && backendsByHost[host ?? '']) || backends) {
        const service = services.get(key);
        const backend = service && representativeOf(service);
        if (backend) one.backends.add(backend);
        else if (!service && isSeen(recording, 'services', key.split('/')[0])) one.missing.add(key);
      }
    }
  }
  const fronts = new Set([...entries.values()].flatMap((one) => [...one.fronts]));
  for (const [key, subject] of services) {
    const backend = subject.service && isExposed(subject.service) && !fronts.has(subject) && representativeOf(subject);
    if (backend) entry(key, 'service').backends.add(backend);
  }
  for (const subject of cluster.subjects.filter((one) => !one.service && !one.namedBy && !fronts.has(one))) {
    const isWayIn = (group: Group) => (group.spec.tunnel || servesHostPort(group)) && !ownSign(group.workload);
    if (subject.name.namespace !== 'kube-system' && subject.groups.some(isWayIn))
      entry(keyOf(subject.name), 'workload').backends.add(subject);
  }
  return [...entries.values()];
});

/** Subjects whose every external address belongs to a node, with those nodes. */
export const addressHolders = memo((cluster: Cluster) => {
  const holders = new Map<Subject, Node[]>();
  const note = (subject: Subject, addresses: readonly string[] = []) => {
    const nodes = addresses.map((address) => nodeAt(cluster, address));
    if (nodes.length > 0 && nodes.every((node) => node !== undefined)) holders.set(subject, nodes);
  };
  for (const subject of cluster.services.values()) note(subject, subject.service?.external);
  // A controller on the host network reports the addresses of its nodes.
  for (const route of itemsOf(cluster.recording, 'ingresses')) {
    const [front] = route.addresses?.some((address) => nodeAt(cluster, address))
      ? (frontsOf(cluster, route) ?? [])
      : [];
    if (front?.groups.some(({ spec }) => spec.hostNetwork || spec.hostPorts)) note(front, route.addresses);
  }
  return holders;
});
