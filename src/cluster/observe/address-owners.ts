// Asks by ARP who has the cluster's addresses: those of its machines, the virtual IP, and those of Services.
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import { sleep, throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { cidrContains, parseCidr, parseIPv4 } from '../../spec/network/cidr.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { hasAddonOf } from '../addons/check-addons.ts';
import { nameOf } from '../addons/checks/check.ts';
import { announceAddresses, readBalancedServices } from '../addons/metallb/addresses.ts';
import type { KubeClient } from '../kube/client.ts';
import askByArp from '../network/ask-by-arp.pl';
import { PROBE_CONCURRENCY } from '../network/network.ts';
import type { Observation } from '../observed.ts';
import { clusterView } from '../view/view.ts';

export interface ClusterAddress {
  readonly address: string;
  readonly of: 'machine' | 'endpoint' | 'service';
  /** Of the machine, or namespace/name of the Service. */
  readonly name?: string;
}

export interface SharedAddress extends ClusterAddress {
  /** The cluster's machines that respond for it. */
  readonly machines: readonly string[];
  /** The MAC addresses of other devices that do. */
  readonly devices: readonly string[];
}

export interface AddressOwners {
  readonly total: number;
  /** How many addresses got a response. */
  readonly answered: number;
  readonly shared: readonly SharedAddress[];
  /** Why a machine could not ask. */
  readonly errors: readonly string[];
}

interface Answer {
  readonly address: string;
  readonly mac: string;
}

interface Probe {
  readonly machine: string;
  readonly device: string;
  readonly addresses: readonly string[];
}

/** No machine responds to its own request. */
const PROBES_PER_NETWORK = 2;
/** Requests are paced, and this many take three seconds. */
const MOST_ADDRESSES = 28;
const PAUSE_MS = 1_000;
const TIMEOUT_MS = 15_000;

export function fixedAddresses({ machines, endpoint, loadBalancer }: ClusterSpec): readonly ClusterAddress[] {
  const own = machines.map(({ name, address }): ClusterAddress => ({ address, of: 'machine', name }));
  const isManaged = endpoint.vip !== undefined && loadBalancer.type !== 'external';
  return isManaged ? [...own, { address: endpoint.vip, of: 'endpoint' }] : own;
}

async function serviceAddresses(kube: KubeClient): Promise<readonly ClusterAddress[]> {
  return (await readBalancedServices(kube)).flatMap((service) =>
    (service.status?.loadBalancer?.ingress ?? []).map(
      ({ ip = '' }): ClusterAddress => ({ address: ip, of: 'service', name: nameOf(service) }),
    ),
  );
}

/** Without `kube`, Services are left out. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function probeAddressOwners(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  kube?: KubeClient,
): Promise<AddressOwners> {
  const ofServices = kube && hasAddonOf(fleet.spec, announceAddresses) ? await serviceAddresses(kube) : [];
  // Services can share an address.
  const groups = Map.groupBy([...fixedAddresses(fleet.spec), ...ofServices], ({ address }) => address);
  const all = [...groups.values()].flatMap((same) => same.slice(0, 1));
  const wanted = sampleOf(fleet.spec, observed, all);
  const probes = planProbes(observed, wanted);
  const { answers, errors } = await ask(ctx, fleet, probes);
  const result = { total: all.length, answered: new Set(answers.map(({ address }) => address)).size, errors };
  const pairs = new Set(answers.map(({ address, mac }) => `${address} ${mac}`));
  if (pairs.size === result.answered) return { ...result, shared: [] };
  // An address that moves has two owners for a moment.
  await sleep(PAUSE_MS, ctx);
  const [again, macs] = await Promise.all([ask(ctx, fleet, probes), readMacs(ctx, fleet, observed)]);
  const lasting = answers.filter((one) =>
    again.answers.some(({ address, mac }) => address === one.address && mac === one.mac),
  );
  return { ...result, errors: [...errors, ...again.errors], shared: sharedAddresses(wanted, lasting, macs) };
}

/** Prefers the virtual IP, then machines that are unreachable or not Ready. */
function sampleOf(spec: ClusterSpec, observed: Observation, all: readonly ClusterAddress[]): readonly ClusterAddress[] {
  if (all.length <= MOST_ADDRESSES) return all;
  const rankOf = ({ of, name = '' }: ClusterAddress): number => {
    if (of === 'endpoint') return -2;
    const machine = of === 'machine' ? clusterView(spec, observed).machine(name) : undefined;
    return machine && (machine.facts === undefined || machine.node?.ready === false) ? -1 : Math.random();
  };
  const ranked = all.map((one) => ({ one, rank: rankOf(one) })).sort((a, b) => a.rank - b.rank);
  return ranked.slice(0, MOST_ADDRESSES).map(({ one }) => one);
}

function planProbes({ machines }: Observation, wanted: readonly ClusterAddress[]): readonly Probe[] {
  const links = Object.values(machines).flatMap(({ name, facts }) =>
    (facts?.networks ?? []).map((network) => ({ machine: name, ...network })),
  );
  return [...Map.groupBy(links, ({ cidr }) => cidr)].flatMap(([cidr, attached]) => {
    const network = parseCidr(cidr);
    const addresses = wanted.flatMap(({ address }) => {
      const number = parseIPv4(address);
      return network !== undefined && number !== undefined && cidrContains(network, number) ? address : [];
    });
    return addresses.length === 0 ? [] : attached.slice(0, PROBES_PER_NETWORK).map((link) => ({ ...link, addresses }));
  });
}

async function ask(
  ctx: Context,
  fleet: Fleet,
  probes: readonly Probe[],
): Promise<{ readonly answers: readonly Answer[]; readonly errors: readonly string[] }> {
  const errors: string[] = [];
  const answers = await mapLimit(probes, PROBE_CONCURRENCY, async ({ machine, device, addresses }) => {
    try {
      const argv = ['perl', '-e', askByArp, device, ...addresses];
      const { stdout } = await fleet.machine(machine).exec(ctx, argv, { timeoutMs: TIMEOUT_MS });
      return [...stdout.matchAll(/^owner\t(\S+)\t(\S+)$/gm)].map(([, address = '', mac = '']) => ({ address, mac }));
    } catch (error) {
      throwIfAborted(ctx);
      errors.push(`${machine}: ${firstLine(messageOf(error))}`);
      return [];
    }
  });
  return { answers: answers.flat(), errors };
}

/** Machines by MAC address. Linux responds on each interface that gets the request. */
async function readMacs(ctx: Context, fleet: Fleet, { machines }: Observation): Promise<ReadonlyMap<string, string>> {
  const reached = Object.values(machines).filter(({ facts }) => facts !== undefined);
  const entries = await mapLimit(reached, PROBE_CONCURRENCY, async ({ name }) => {
    const listing = fleet.machine(name).exec(ctx, ['ip', '-o', 'link'], { timeoutMs: TIMEOUT_MS });
    const links = await listing.catch(() => throwIfAborted(ctx));
    return (links?.stdout.match(/(?<=link\/ether )\S+/g) ?? []).map((mac) => [mac, name] as const);
  });
  return new Map(entries.flat());
}

/** `known`: machines by MAC address. Pure. */
export function sharedAddresses(
  wanted: readonly ClusterAddress[],
  answers: readonly Answer[],
  known: ReadonlyMap<string, string>,
): readonly SharedAddress[] {
  const byAddress = Map.groupBy(answers, ({ address }) => address);
  const macsOf = (address: string) => [...new Set(byAddress.get(address)?.map(({ mac }) => mac))];
  const ofMachines = wanted.flatMap(({ of, address }) => (of === 'machine' ? macsOf(address) : []));
  // A router with proxy ARP, or a cloud's network, responds for many machines and forwards their packets.
  const isProxy = (mac: string) => !known.has(mac) && ofMachines.indexOf(mac) !== ofMachines.lastIndexOf(mac);
  return wanted.flatMap((one) => {
    const macs = macsOf(one.address).filter((mac) => !isProxy(mac));
    const machines = [...new Set(macs.flatMap((mac) => known.get(mac) ?? []))].sort();
    const devices = macs.filter((mac) => !known.has(mac)).sort();
    return machines.length + devices.length > 1 ? { ...one, machines, devices } : [];
  });
}
