// Traits of links and routes.

import { type Cidr, cidrsOverlap, parseCidr } from '../../spec/network/cidr.ts';
import { vxlanPortOf } from '../../spec/network/ports.ts';
import { isOurs } from '../../spec/owners.ts';
import { type Host, type Link, OTHER_NIC, PODS, type Trait, type TraitSource, UPLINK, wordsOf } from './trait.ts';

/** What a kernel or a driver chooses by itself. */
const DEFAULT_QDISCS = ['noqueue', 'mq', 'pfifo_fast', 'fq_codel', 'fq', 'noop'];

export const links: TraitSource = {
  area: 'links',
  sections: ['links', 'qdiscs', 'neighbours'],
  place: 'kernel',
  isNetwork: true,
  read: (host) => [
    ...host.links.flatMap((link) => linkTraits(host, link)),
    ...host.links.flatMap((link) => foreignTunnel(host, link)),
    ...host.lines('qdiscs').flatMap((line): Trait[] => {
      const [, kind = '', , , name = '', parent] = wordsOf(line);
      if (host.device(name) === undefined || DEFAULT_QDISCS.includes(kind)) return [];
      const undo = parent === 'root' ? () => ['tc', 'qdisc', 'del', 'dev', name, 'root'] : undefined;
      const text = line.replace(/ refcnt \d+/, '').trim();
      const hazardIf = kind === 'netem' || kind === 'tbf' ? 'extra' : undefined;
      return [{ key: `qdisc ${kind} ${host.device(name)}`, text, weight: kind === 'clsact' ? 3 : 8, hazardIf, undo }];
    }),
    ...host.lines('neighbours').flatMap((line): Trait[] => {
      const [address = '', , name = ''] = wordsOf(line);
      const undo = () => ['ip', 'neigh', 'del', address, 'dev', name];
      const text = `permanent ARP entry for ${address} on ${name}`;
      return host.device(name) === UPLINK
        ? [{ key: 'arp', text, weight: 7, only: 'extra', hazardIf: 'extra', undo }]
        : [];
    }),
  ],
};

/** Linux allows only one kind of VXLAN device on a port. An earlier pod network may have left its own. */
function foreignTunnel({ spec }: Host, { ifname, flags = [], linkinfo }: Link): readonly Trait[] {
  const { cni, former } = spec.networking;
  const port = vxlanPortOf(spec.networking);
  const isOwn = !isOurs(spec, 'pod-network') || cni === 'none' || former !== undefined || ifname.startsWith(cni);
  if (isOwn || linkinfo?.info_kind !== 'vxlan' || linkinfo.info_data?.port !== port || !flags.includes('UP')) return [];
  const text = `the foreign VXLAN device ${ifname} holds UDP port ${port}`;
  return [
    {
      key: `holder ${port}/udp`,
      text,
      // A setting is never missing, so only its fault counts.
      only: 'missing',
      value: '',
      weight: 9,
      breaks: 'nothing',
      signs: /(flannel\.\d+|vxlan).*address already in use/i,
      fault: { text },
      undoes: `takes ${ifname} down, so that ${cni} gets the port at its next start`,
      undo: () => ['ip', 'link', 'set', ifname, 'down'],
    },
  ];
}

function linkTraits(host: Host, { ifname, flags = [], mtu, master, linkinfo }: Link): readonly Trait[] {
  const device = host.device(ifname);
  // Unused ports differ, but the ports of the uplink's bond should not.
  if (device === undefined || (device === OTHER_NIC && host.device(master ?? '') !== UPLINK)) return [];
  const set = (...words: string[]) => ['ip', 'link', 'set', ifname, ...words];
  // A bridge without pods has no carrier, and forgets its MTU.
  const isIdle = linkinfo?.info_kind === 'bridge' && !flags.includes('LOWER_UP');
  const state = !flags.includes('UP') ? 'down' : flags.includes('NO-CARRIER') && !isIdle ? 'without carrier' : 'up';
  const [stateKey, undo] = [`state ${device}${device === OTHER_NIC ? ` ${state}` : ''}`, () => set('up')];
  if (device === OTHER_NIC)
    return state === 'up'
      ? []
      : [{ key: stateKey, text: `${ifname} of ${master} is ${state}`, weight: 6, hazardIf: 'extra', place: 'network' }];
  const size: Trait = {
    key: `mtu ${device}`,
    text: `the MTU of ${ifname}`,
    value: String(mtu),
    weight: 8,
    hazardIf: device === UPLINK ? 'changed' : undefined,
    undo: (value) => set('mtu', value),
  };
  return [
    {
      key: stateKey,
      text: `link ${ifname}`,
      value: state,
      weight: 9,
      ...(state === 'down' && { undo }),
      ...(ifname === 'lo' && { breaks: 'anything' }),
    },
    ...(isIdle ? [] : [size]),
  ];
}

const REJECTS = /\b(blackhole|unreachable|prohibit)\b/;
const DEFAULT_ROUTE = /^default via ([\d.]+) dev \S+$/;
/** Who added a route, and when, does not change where it leads. */
const INCIDENTAL = / (proto|src|metric|pref|expires|scope|nhid|hoplimit) \S+| (linkdown|onlink)\b/g;

export const routes: TraitSource = {
  area: 'routes',
  sections: ['links', 'routes', 'rules'],
  place: 'kernel',
  isNetwork: true,
  read: (host) => [
    ...host.lines('routes').flatMap((line) => routeTraits(host, line.trim())),
    ...host.links.flatMap(({ ifname, flags, linkinfo }): Trait[] => {
      if (linkinfo?.info_kind !== 'bridge' || !flags?.includes('LOWER_UP')) return [];
      const isRouted = host.lines('routes').some((line) => /^[\d./]+ dev (\S+)/.exec(line)?.[1] === ifname);
      const value = isRouted ? 'present' : 'missing';
      return [{ key: `subnet ${host.device(ifname)}`, text: `the route to ${ifname}`, value, weight: 8 }];
    }),
    ...host.lines('rules').map((line): Trait => {
      const [priority = '', ...words] = wordsOf(line);
      const undo = () => ['ip', 'rule', 'del', 'priority', priority.replace(':', ''), ...words];
      const text = `policy rule ${priority} ${words.join(' ')}`;
      const rule: Trait = { key: `rule ${host.neutral(words.join(' '))}`, text, weight: 7, undo };
      if (REJECTS.test(line)) return { ...rule, weight: 9, hazardIf: 'extra' };
      const isForOthers = words.some((word) => /^\d+\.[\d./]+$/.test(word) && !isOfCluster(host, word));
      return isForOthers ? { ...rule, breaks: 'nothing' } : rule;
    }),
  ],
};

function routeTraits(host: Host, line: string): readonly Trait[] {
  const name = / dev (\S+)/.exec(line)?.[1];
  const device = name === undefined ? undefined : host.device(name);
  // The kernel derives these from addresses, the virtual IP among them.
  const isDerived = /^(local|broadcast|anycast|multicast|fe80:|nexthop)/.test(line);
  if (isDerived || (name !== undefined && device === undefined)) return [];
  const route = line.replace(INCIDENTAL, '');
  const [first = ''] = wordsOf(route);
  if (/ proto (kernel|dhcp|ra)\b/.test(line) && first !== 'default') return overlap(host, first, name ?? '');
  // BGP announces whatever exists at the moment.
  const key = / proto (bird|bgp|80)\b/.test(line) ? `learnt ${device}` : host.neutral(route);
  if (key === 'learnt undefined') return [];
  const undo = () => ['ip', 'route', 'del', ...wordsOf(route)];
  const weight = REJECTS.test(line) || first === 'default' ? 9 : key.includes(PODS) ? 7 : 6;
  const gateway = DEFAULT_ROUTE.exec(route)?.[1];
  const hazardIf = routeHazard(route, device);
  const isStray = weight < 8 && device === UPLINK && isOfCluster(host, route);
  // flannel and Cilium find their device by the default route.
  const asDefault = gateway && {
    restore: ['ip', 'route', 'add', 'default', 'via', gateway],
    signs: /default (route|interface)|network is unreachable/,
  };
  const traits: Trait[] = [
    {
      key: `route ${key}`,
      text: `route ${route}`,
      weight: isStray ? 8 : weight,
      hazardIf,
      undo,
      breaks: isOfCluster(host, route) ? 'network' : 'nothing',
      ...asDefault,
    },
  ];
  const subnet = host.facts.networks?.find((one) => one.device === name)?.cidr;
  if (gateway === undefined || device !== UPLINK) return traits;
  return [
    ...traits,
    {
      key: `gateway ${subnet}`,
      text: 'the default gateway',
      value: gateway,
      weight: 8,
      undo: (wanted) => ['ip', 'route', 'replace', 'default', 'via', wanted],
    },
  ];
}

/** True for the default route, and for a route to machines, pods or Services. */
function isOfCluster({ spec }: Host, route: string): boolean {
  const [, address, bits = '/32'] = /^(?:[a-z]+ )?([\d.]+)(\/\d+)?/.exec(route) ?? [];
  const network = address === undefined ? undefined : parseCidr(address + bits);
  return network === undefined ? /\bdefault\b/.test(route) : takenBy(spec, network) !== undefined;
}

/** The first of the cluster's networks and addresses that overlaps `network`. */
function takenBy({ networking, machines, endpoint }: Host['spec'], network: Cidr): string | undefined {
  const addresses = [...machines.map(({ address }) => address), endpoint.host].map((address) => `${address}/32`);
  return [networking.podSubnet, networking.serviceSubnet, ...addresses].find((text) => {
    const other = parseCidr(text);
    return other !== undefined && cidrsOverlap(network, other);
  });
}

function routeHazard(route: string, device: string | undefined): Trait['hazardIf'] {
  if (REJECTS.test(route)) return 'extra';
  return device === UPLINK && DEFAULT_ROUTE.test(route) ? 'missing' : undefined;
}

/** A connected network is harmless, unless it takes addresses of the cluster, as Docker's bridges can. */
function overlap({ spec, facts }: Host, destination: string, device: string): readonly Trait[] {
  const network = parseCidr(destination);
  if (network === undefined || device === facts.interface || /^(cni|flannel|cilium|kube-|weave)/.test(device))
    return [];
  const taken = takenBy(spec, network);
  const undo = () => ['ip', 'route', 'del', destination, 'dev', device];
  const text = `route ${destination} dev ${device}, which overlaps ${taken}`;
  return taken === undefined
    ? []
    : [{ key: `overlap ${taken}`, text, weight: 8, only: 'extra', hazardIf: 'extra', place: 'host', undo }];
}
