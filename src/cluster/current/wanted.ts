// What every node's copies should say, according to the API.
import { isIPv4 } from 'node:net';
import { hostPort } from '../../core/network/host-port.ts';
import { nameOf } from '../addons/checks/check.ts';
import type { V1EndpointSlice, V1Service } from '../kube/api-types.ts';
import { type KubeClient, unlessMissing } from '../kube/client.ts';
import type { ObjectOf } from '../kube/kinds.ts';

export interface Objects {
  readonly services: readonly V1Service[];
  readonly slices: readonly V1EndpointSlice[];
  readonly announcements: readonly ObjectOf<'ServiceL2Status'>[];
}

interface Dated {
  /** `namespace/name` */
  readonly service: string;
  /** The last change that the copy has to reflect, in epoch milliseconds. */
  readonly changedMs: number;
}

export interface Backend {
  /** `ADDRESS:PORT` */
  readonly target: string;
  readonly node?: string;
  readonly isReady: boolean;
}

/** An address and port at which kube-proxy serves a Service. */
export interface Frontend extends Dated {
  /** `10.43.0.10:53/udp`. A NodePort has the address 0.0.0.0 or [::]. */
  readonly key: string;
  readonly isExternal: boolean;
  /** The ready backends that a node must use: all, its own, or at least one (topology hints). */
  readonly uses: 'all' | 'local' | 'some';
  /** Those that are ready, or serve while they terminate. */
  readonly backends: readonly Backend[];
}

export interface DnsRecord extends Dated {
  readonly name: string;
  readonly addresses: readonly string[];
}

export interface DnsPod {
  readonly name: string;
  readonly uid: string;
  readonly node: string;
  readonly address: string;
}

/** MetalLB's speaker on `node` announces the Service, by ARP or BGP. */
export interface Announcement extends Dated {
  readonly node: string;
  readonly address: string;
  /** With externalTrafficPolicy Local, a node without an endpoint drops the traffic. */
  readonly isMisplaced: boolean;
}

export interface Wanted {
  readonly frontends: readonly Frontend[];
  /** The newest change first. */
  readonly records: readonly DnsRecord[];
  /** The ready ones. */
  readonly dnsPods: readonly DnsPod[];
  readonly announcements: readonly Announcement[];
}

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readObjects(kube: KubeClient, usesBgp: boolean): Promise<Objects> {
  const [services, slices] = await Promise.all([kube.list('Service'), kube.list('EndpointSlice')]);
  const hasAddresses = services.items.some((service) => balancerAddresses(service).length > 0);
  const statuses = hasAddresses ? await unlessMissing(kube.list('ServiceL2Status')) : undefined;
  const routes = hasAddresses && usesBgp ? await unlessMissing(kube.list('ServiceBGPStatus')) : undefined;
  const announcements = [...(statuses?.items ?? []), ...(routes?.items ?? [])];
  return { services: services.items, slices: slices.items, announcements };
}

interface Served {
  readonly service: V1Service;
  readonly slices: readonly V1EndpointSlice[];
}

export function wantedOf(objects: Objects, dns: { readonly dnsServiceIP: string; readonly dnsDomain: string }): Wanted {
  const slices = Map.groupBy(
    objects.slices,
    ({ metadata }) => `${metadata?.namespace}/${metadata?.labels?.['kubernetes.io/service-name']}`,
  );
  const all = objects.services.map((service): Served => ({ service, slices: slices.get(nameOf(service)) ?? [] }));
  const byName = new Map(all.map((one) => [nameOf(one.service), one]));
  return {
    // Of two Services with the same external address and port, kube-proxy serves either.
    frontends: [...Map.groupBy(all.flatMap(frontendsOf), ({ key }) => key).values()]
      .filter((same) => same.length === 1)
      .flat(),
    records: all.flatMap((one) => recordOf(one, dns.dnsDomain)).sort((a, b) => b.changedMs - a.changedMs),
    dnsPods: all.filter(({ service }) => service.spec?.clusterIP === dns.dnsServiceIP).flatMap(podsOf),
    announcements: objects.announcements.flatMap(({ status }) => {
      const served = byName.get(`${status?.serviceNamespace}/${status?.serviceName}`);
      return served && status?.node ? announcementOf(served, status.node) : [];
    }),
  };
}

/** Changes of the status count too: it has the address of a load balancer. */
function dated({ service, slices }: Served): Dated {
  const times = [service, ...slices].flatMap(({ metadata }) => [
    metadata?.creationTimestamp,
    ...(metadata?.managedFields ?? []).map(({ time }) => time),
  ]);
  return { service: nameOf(service), changedMs: Math.max(...times.map((time) => (time ? Date.parse(time) : 0))) };
}

type Endpoint = NonNullable<V1EndpointSlice['endpoints']>[number];
const isReady = ({ conditions }: Endpoint): boolean => conditions?.ready !== false;
const isUsable = (one: Endpoint): boolean => isReady(one) || one.conditions?.serving !== false;
const familyOf = (address: string): string => (isIPv4(address) ? 'IPv4' : 'IPv6');
const ofFamily = (slices: Served['slices'], family: string) => slices.filter((one) => one.addressType === family);
const readyIPv4 = (slices: Served['slices']): readonly Endpoint[] =>
  ofFamily(slices, 'IPv4').flatMap(({ endpoints }) => endpoints?.filter(isReady) ?? []);

function balancerAddresses({ spec, status }: V1Service): readonly string[] {
  const ingress = spec?.type === 'LoadBalancer' ? status?.loadBalancer?.ingress : undefined;
  return (ingress ?? []).flatMap(({ ip, ipMode }) => (ip && ipMode !== 'Proxy' ? ip : []));
}

function frontendsOf(served: Served): readonly Frontend[] {
  const { metadata, spec = {} } = served.service;
  if (metadata?.labels?.['service.kubernetes.io/service-proxy-name'] !== undefined) return [];
  const date = dated(served);
  const clusterIPs = (spec.clusterIPs ?? []).filter((address) => address !== 'None');
  return clusterIPs.flatMap((clusterIP) => {
    const family = familyOf(clusterIP);
    const slices = ofFamily(served.slices, family);
    const spread = slices.some(({ endpoints }) => endpoints?.some(({ hints }) => hints)) ? 'some' : 'all';
    const external = [...(spec.externalIPs ?? []), ...balancerAddresses(served.service)];
    return (spec.ports ?? []).flatMap(({ name = '', port, nodePort, protocol = 'TCP' }) => {
      const backends = slices.flatMap((slice) => backendsOf(slice, name, protocol));
      const at = (address: string, number: number, isExternal: boolean): Frontend => {
        const policy = isExternal ? spec.externalTrafficPolicy : spec.internalTrafficPolicy;
        const key = `${hostPort(address, number)}/${protocol.toLowerCase()}`;
        return { ...date, key, isExternal, backends, uses: policy === 'Local' ? 'local' : spread };
      };
      return [
        at(clusterIP, port, false),
        ...external.filter((one) => familyOf(one) === family).map((address) => at(address, port, true)),
        ...(nodePort ? [at(family === 'IPv4' ? '0.0.0.0' : '::', nodePort, true)] : []),
      ];
    });
  });
}

function backendsOf({ ports, endpoints }: V1EndpointSlice, portName: string, protocol: string): readonly Backend[] {
  const port = ports?.find((one) => (one.name ?? '') === portName && one.protocol === protocol)?.port;
  if (!port) return [];
  return (endpoints ?? [])
    .filter(isUsable)
    .map((one) => ({ target: hostPort(one.addresses[0] ?? '', port), node: one.nodeName, isReady: isReady(one) }));
}

/** More do not fit in a response over UDP. */
const MOST_ADDRESSES = 12;

function recordOf({ service, slices }: Served, domain: string): readonly DnsRecord[] {
  const { metadata, spec } = service;
  const name = `${metadata?.name}.${metadata?.namespace}.svc.${domain}`;
  if (spec?.clusterIP !== 'None') {
    const addresses = (spec?.clusterIPs ?? []).filter((address) => isIPv4(address));
    return addresses.length === 0 ? [] : [{ ...dated({ service, slices: [] }), name, addresses }];
  }
  const addresses = [...new Set(readyIPv4(slices).flatMap((one) => one.addresses))];
  return addresses.length > MOST_ADDRESSES ? [] : [{ ...dated({ service, slices }), name, addresses }];
}

function podsOf({ slices }: Served): readonly DnsPod[] {
  return readyIPv4(slices).flatMap(({ targetRef: { name, uid } = {}, nodeName: node, addresses: [address] }) =>
    name && uid && node && address ? [{ name, uid, node, address }] : [],
  );
}

function announcementOf(served: Served, node: string): readonly Announcement[] {
  const hasEndpoint = served.slices.some(({ endpoints }) =>
    endpoints?.some((one) => one.nodeName === node && isUsable(one)),
  );
  const isMisplaced = served.service.spec?.externalTrafficPolicy === 'Local' && !hasEndpoint;
  return balancerAddresses(served.service).map((address) => ({ ...dated(served), node, address, isMisplaced }));
}
