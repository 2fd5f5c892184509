// Turns the hosts and the endpoint of `quorate init` into machines. Asks ssh's configuration and DNS, and no host.
import { lookup } from 'node:dns/promises';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { count } from '../../core/terminal/format.ts';
import { type HostChoice, hostNameOf, parseHostChoice } from '../../machines/ssh/driver.ts';
import { DEFAULTS, DEMO } from '../../spec/defaults.ts';
import { type InitMachine, type InitOptions, type InitRole, ROLE_PREFIXES, type Site } from '../../spec/init.ts';
import { cidrContains, parseCidr, parseIPv4 } from '../../spec/network/cidr.ts';
import { ENDPOINT, hasIPv6, IPV6_UNSUPPORTED, LABEL_NAME, splitEndpoint, toLabelName } from '../../spec/syntax.ts';

export interface SiteOptions extends InitOptions {
  readonly endpoint?: string;
  readonly worker?: readonly string[];
  /** NAME=IP */
  readonly address?: readonly string[];
  readonly sshUser?: string;
  readonly sshKey?: string;
}

interface Host extends HostChoice {
  readonly name: string;
  readonly role: InitRole;
}

const usage = (message: string, hint: string): QuorateError => new QuorateError('USAGE', message, { hint });
const isAddress = (text: string): boolean => parseIPv4(text) !== undefined;

/** Throws USAGE. */
export async function siteOf(ctx: Context, words: readonly string[], options: SiteOptions): Promise<Site> {
  const workers = options.worker ?? [];
  const choices = [...words, ...workers].map(hostOf);
  const endpoint = endpointOf(options);
  const hosts = withNames(choices, [...rolesOf(words.length, options), ...workers.map(() => 'worker' as const)]);
  const given = givenAddresses(options, [endpoint.host, ...hosts.flatMap(({ name, host }) => [name, host])]);
  const addresses = await Promise.all(
    hosts.map((one) => given.get(one.name) ?? given.get(one.host) ?? addressOf(ctx, one)),
  );
  refuseTwins(hosts, addresses);
  const virtualIP = await virtualIpOf(endpoint.host, given, addresses, options);
  return {
    endpoint: hostPort(endpoint.host, endpoint.port),
    virtualIP: virtualIP === endpoint.host ? undefined : virtualIP,
    machines: hosts.map(({ name, role, host, user = options.sshUser, port }, index): InitMachine => {
      const address = addresses[index] === host ? undefined : addresses[index];
      return { name, role, address, ssh: { host, user, port, keyPath: options.sshKey } };
    }),
  };
}

/** 192.0.2.011 and 10.0.0.300 would pass as names. */
function refuseBadAddress(host: string): void {
  if (/^[0-9.]+$/.test(host) && !isAddress(host))
    throw usage(`${host} is not an IPv4 address`, 'write four numbers up to 255, without leading zeros');
}

function hostOf(word: string): HostChoice {
  // A password before the @ must reach neither a message nor the file.
  if (/:.*@/.test(word.replace(/^ssh:\/\//, '')))
    throw usage('a host has a colon before its @', 'quorate logs in with keys: write USER@HOST[:PORT]');
  if (hasIPv6(word.replace(/^.*[=@]/, '')))
    throw usage(`${word} is IPv6, ${IPV6_UNSUPPORTED}`, "pass the host's IPv4 address, or its name");
  if (parseCidr(word) !== undefined)
    throw usage(`${word} is a network, not a host`, `name each host, and pass the network with --subnet ${word}`);
  if (/[,\s]/.test(word))
    throw usage(`"${word}" is not one host`, 'pass each host as a word, without commas or quotes');
  const choice = parseHostChoice(word);
  if (choice === undefined || word.includes('/'))
    throw usage(`"${word}" is not a host`, 'write [NAME=][USER@]HOST[:PORT], for example: ops@192.0.2.11:2222');
  refuseBadAddress(choice.host);
  return choice;
}

function endpointOf({ endpoint: text, loadBalancer }: SiteOptions): { host: string; port: number } {
  if (text === undefined) {
    const byType: Readonly<Record<string, string>> = {
      external: 'the address or name of your load balancer: --endpoint ADDRESS',
      none: 'a DNS name for all control planes: --endpoint NAME',
    };
    const usual = "a free address of the hosts' network, which becomes the virtual IP: --endpoint ADDRESS";
    throw usage('a cluster on your hosts needs an endpoint for its API', `add ${byType[loadBalancer ?? ''] ?? usual}`);
  }
  const plain = text.replace(/^https:\/\/|\/$/g, '').toLowerCase();
  if (hasIPv6(plain)) throw usage(`${text} is IPv6, ${IPV6_UNSUPPORTED}`, 'pass an IPv4 address, or a name');
  if (!ENDPOINT.test(plain))
    throw usage(`the endpoint "${text}" is not HOST[:PORT]`, 'write, for example: --endpoint 192.0.2.10');
  const { host, port = DEFAULTS.port } = splitEndpoint(plain);
  refuseBadAddress(host);
  return { host, port };
}

/** Control planes come first, and load balancers last. */
function rolesOf(total: number, options: SiteOptions): readonly InitRole[] {
  const { single, worker = [], loadBalancers = 0 } = options;
  const nodes = total - loadBalancers;
  const isFixed = single || worker.length > 0;
  const usual = nodes >= DEMO.controlPlanes ? DEMO.controlPlanes : 1;
  const rest = options.workers ?? (isFixed ? 0 : undefined);
  const controlPlanes = single ? 1 : (options.controlPlanes ?? (rest === undefined ? usual : nodes - rest));
  const workers = rest ?? nodes - controlPlanes;
  if (controlPlanes < 1 || workers < 0 || controlPlanes + workers !== nodes) {
    const wanted = Math.max(1, controlPlanes) + Math.max(0, workers) + loadBalancers;
    const named = `${count(total, 'host')}${worker.length > 0 ? ' before --worker' : ''}`;
    throw usage(
      `you named ${named}, but the options ask for ${wanted}`,
      'name one host for each machine, control planes first, or leave out the counts',
    );
  }
  const times = (length: number, role: InitRole) => Array.from({ length }, () => role);
  return [
    ...times(controlPlanes, 'control-plane'),
    ...times(workers, 'worker'),
    ...times(loadBalancers, 'loadbalancer'),
  ];
}

/** A machine is named like its host, without the domain. An address gets the next free name of its role. */
function withNames(choices: readonly HostChoice[], roles: readonly InitRole[]): readonly Host[] {
  const short = choices.map(({ name, host }) => name ?? (isAddress(host) ? '' : toLabelName(host.split('.')[0] ?? '')));
  const taken = new Set(short);
  return choices.map((choice, index) => {
    const [role = 'worker', own = ''] = [roles[index], short[index]];
    if (choice.name !== undefined && !LABEL_NAME.test(own))
      throw usage(`${own} is not a valid name for a machine`, `write: ${toLabelName(own)}=${choice.host}`);
    const isUnique = own !== '' && short.indexOf(own) === short.lastIndexOf(own);
    if (choice.name !== undefined || isUnique) return { ...choice, name: own, role };
    let number = roles.slice(0, index + 1).filter((other) => other === role).length;
    while (taken.has(`${ROLE_PREFIXES[role]}${number}`)) number += 1;
    const name = `${ROLE_PREFIXES[role]}${number}`;
    taken.add(name);
    return { ...choice, name, role };
  });
}

function givenAddresses({ address = [] }: SiteOptions, names: readonly string[]): ReadonlyMap<string, string> {
  const pairs = address.map((text): [string, string] => {
    const [, name = '', ip = ''] = /^([^=]+)=(.*)$/.exec(text) ?? [];
    if (!isAddress(ip)) throw usage(`--address ${text} is not NAME=IP`, 'write, for example: --address cp1=10.0.1.11');
    if (!names.includes(name))
      throw usage(`--address ${text} names no host`, `write one of: ${[...new Set(names)].join(', ')}`);
    return [name, ip];
  });
  return new Map(pairs);
}

/** Debian maps a host's own name to 127.0.1.1, and a tunnel begins at 127.0.0.1. */
async function resolveName(name: string): Promise<readonly string[]> {
  const found = isAddress(name) ? [{ address: name }] : await lookup(name, { family: 4, all: true }).catch(() => []);
  return [...new Set(found.map(({ address }) => address))].filter((address) => !address.startsWith('127.'));
}

async function addressOf(ctx: Context, { name, host }: Host): Promise<string> {
  const target = isAddress(host) ? host : ((await hostNameOf(ctx, host)) ?? host);
  const [address, ...more] = await resolveName(target);
  if (address !== undefined && more.length === 0) return address;
  const subject = target === host ? host : `${host} leads to ${target}, which`;
  const found = address === undefined ? 'has no IPv4 address that other machines could use' : 'has several addresses';
  throw usage(
    `${subject} ${found}${address === undefined ? '' : `: ${[address, ...more].join(', ')}`}`,
    `check the name, or add the address at which the other machines reach it: --address ${name}=IP`,
  );
}

function refuseTwins(hosts: readonly Host[], addresses: readonly string[]): void {
  for (const [index, { name }] of hosts.entries()) {
    const first = hosts[addresses.indexOf(addresses[index] ?? '')];
    if (hosts.findIndex((other) => other.name === name) < index)
      throw usage(`two hosts are named ${name}`, 'give each its own NAME=HOST');
    if (first === undefined || first.name === name) continue;
    throw usage(
      `${first.name} and ${name} have the same address, ${addresses[index]}`,
      `name each host once; if a router forwards ports to them, add their own addresses: --address ${name}=IP`,
    );
  }
}

/** Undefined if quorate runs no load balancer. */
async function virtualIpOf(
  host: string,
  given: ReadonlyMap<string, string>,
  addresses: readonly string[],
  { loadBalancer, subnet }: SiteOptions,
): Promise<string | undefined> {
  if (loadBalancer === 'none' && isAddress(host))
    throw usage(`with --load-balancer none, the endpoint is a DNS name, not ${host}`, 'write: --endpoint NAME');
  if (loadBalancer === 'none' || loadBalancer === 'external') return undefined;
  const others = 'for your own load balancer: --load-balancer external; for only DNS: --load-balancer none';
  const found = await resolveName(given.get(host) ?? host);
  const [vip] = found;
  if (found.some((address) => addresses.includes(address))) {
    const hint = `pass a free address of the hosts' network, which becomes the virtual IP; ${others}`;
    throw usage(`the endpoint ${host} is one of the hosts`, hint);
  }
  if (vip === undefined || found.length > 1) {
    const hint = `add its address, which becomes the virtual IP: --address ${host}=IP; ${others}`;
    throw usage(`the endpoint ${host} does not resolve to one IPv4 address of a network`, hint);
  }
  const network = parseCidr(subnet ?? '');
  if (network !== undefined && !cidrContains(network, parseIPv4(vip) ?? 0))
    throw usage(`the virtual IP ${vip} is outside ${subnet}`, `pass a free address of that network; ${others}`);
  return vip;
}
