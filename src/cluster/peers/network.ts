// Traits of links, routes and name resolution.
import { cidrsOverlap, parseCidr } from '../../spec/cidr.ts';
import { type Host, type Link, OTHER_NIC, PODS, type Trait, type TraitSource, UPLINK, wordsOf } from './trait.ts';

/** What a kernel or a driver chooses by itself. */
const DEFAULT_QDISCS = ['noqueue', 'mq', 'pfifo_fast', 'fq_codel', 'fq', 'noop'];

export const links: TraitSource = {
  area: 'links',
  sections: ['links', 'qdiscs', 'neighbours'],
  isNetwork: true,
  read: (host) => [
    ...host.links.flatMap((link) => linkTraits(host, link)),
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
      : [{ key: stateKey, text: `${ifname} of ${master} is ${state}`, weight: 6, hazardIf: 'extra' }];
  const size: Trait = {
    key: `mtu ${device}`,
    text: `the MTU of ${ifname}`,
    value: String(mtu),
    weight: 8,
    hazardIf: device === UPLINK ? 'changed' : undefined,
    undo: (value) => set('mtu', value),
  };
  return [
    { key: stateKey, text: `link ${ifname}`, value: state, weight: 9, ...(state === 'down' && { undo }) },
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
      return REJECTS.test(line) ? { ...rule, weight: 9, hazardIf: 'extra' } : rule;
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
  const traits: Trait[] = [
    { key: `route ${key}`, text: `route ${route}`, weight, hazardIf: routeHazard(route, device), undo },
  ];
  const gateway = DEFAULT_ROUTE.exec(route)?.[1];
  const subnet = host.facts.networks?.find((one) => one.device === name)?.cidr;
  if (gateway === undefined || device !== UPLINK) return traits;
  return [...traits, { key: `gateway ${subnet}`, text: 'the default gateway', value: gateway, weight: 8 }];
}

function routeHazard(route: string, device: string | undefined): Trait['hazardIf'] {
  if (REJECTS.test(route)) return 'extra';
  return device === UPLINK && DEFAULT_ROUTE.test(route) ? 'missing' : undefined;
}

/** A connected network is harmless, unless it takes addresses of the cluster, as Docker's bridges can. */
function overlap({ spec, facts }: Host, destination: string, device: string): readonly Trait[] {
  const network = parseCidr(destination);
  const { podSubnet, serviceSubnet } = spec.networking;
  if (network === undefined || device === facts.interface || /^(cni|flannel|cilium|kube-|weave)/.test(device))
    return [];
  const taken = [podSubnet, serviceSubnet, ...spec.machines.map(({ address }) => `${address}/32`)].find((text) => {
    const other = parseCidr(text);
    return other !== undefined && cidrsOverlap(network, other);
  });
  const text = `route ${destination} dev ${device}, which overlaps ${taken}`;
  return taken === undefined ? [] : [{ key: `overlap ${taken}`, text, weight: 8, only: 'extra', hazardIf: 'extra' }];
}

export const resolvers: TraitSource = {
  area: 'resolvers',
  sections: ['resolvers'],
  isNetwork: true,
  read: (host) => {
    const of = (path: string) =>
      host
        .lines('resolvers')
        .flatMap((line) => (line.startsWith(`${path}:`) ? line.slice(path.length + 1).replace(/[#;].*/, '') : []))
        .map(wordsOf);
    const setting = (path: string, name: string, weight: number): Trait => {
      const values = of(path).flatMap(([first, ...rest]) => (first === name ? rest : []));
      const value = values.map((one) => (host.facts.addresses.includes(one) ? 'its own address' : one)).join(' ');
      const hazardIf = name === 'nameserver' && value === '' ? 'changed' : undefined;
      return {
        key: `${path} ${name}`,
        text: `${name.replace(':', '')} in ${path}`,
        value: value || 'none',
        weight,
        hazardIf,
      };
    };
    return [
      ...['/etc/resolv.conf', '/run/systemd/resolve/resolv.conf'].flatMap((path) =>
        path.startsWith('/run') && of(path).length === 0
          ? []
          : [setting(path, 'nameserver', 7), setting(path, 'search', 4), setting(path, 'options', 3)],
      ),
      setting('/etc/nsswitch.conf', 'hosts:', 4),
      ...of('/etc/hosts').flatMap(([address = '', ...names]) => hostsTraits(host, address, names)),
    ];
  },
};

function hostsTraits({ spec, facts }: Host, address: string, names: readonly string[]): readonly Trait[] {
  const isOwn = address.startsWith('127.') || address.includes(':') || facts.addresses.includes(address);
  const isRight = (name: string) =>
    (isOwn && name.split('.')[0] === facts.hostname.split('.')[0]) ||
    spec.machines.some((one) => one.address === address && one.name.split('.')[0] === name.split('.')[0]);
  // A line for a machine may add any alias.
  return (names.some(isRight) ? names.filter((name) => name === 'localhost') : names).map((name) => ({
    key: `hosts ${name} ${address}`,
    text: `${address} ${name} in /etc/hosts`,
    weight: name.startsWith('ip6-') ? 1 : 7,
  }));
}
