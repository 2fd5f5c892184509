// How full MetalLB's pools are. They are counted from the Services, because a stuck controller updates no status.

import { abbreviateNames } from '../../../core/text.ts';
import { type AddressRange, parseRange } from '../../../spec/network/address-range.ts';
import { parseIPv4 } from '../../../spec/network/cidr.ts';
import { inspectWith, type NextStep } from '../../advice/next-step.ts';
import type { V1Service } from '../../kube/api-types.ts';
import { type AddonProblem, nameOf } from '../checks/check.ts';

/** The fields of an IPAddressPool that are read here. */
export interface Pool {
  readonly spec?: {
    readonly addresses?: readonly string[];
    readonly autoAssign?: boolean;
    readonly avoidBuggyIPs?: boolean;
  };
}

export interface PoolUse {
  readonly used: number;
  readonly limit: number;
  readonly ranges: readonly string[];
  /** The Services that have one of its addresses. */
  readonly holders: readonly V1Service[];
}

export const SHOW_POOL_USERS: NextStep = inspectWith(
  'quorate kubectl get services -A --field-selector spec.type=LoadBalancer',
  'shows the Services that hold the addresses. Delete one that is not needed, or add a free range to services.addresses in cluster.yaml and run quorate up',
);

/** Of the IPv4 addresses that MetalLB assigns by itself. Undefined if there are none. */
export function poolUse(pools: readonly Pool[], services: readonly V1Service[]): PoolUse | undefined {
  const ranges = pools
    .filter(({ spec }) => spec?.autoAssign !== false)
    .flatMap(({ spec }) =>
      (spec?.addresses ?? []).flatMap((text) => {
        const range = parseRange(text.replaceAll(' ', ''));
        return range ? { ...range, text, size: sizeOf(range, spec?.avoidBuggyIPs === true) } : [];
      }),
    );
  if (ranges.length === 0) return undefined;
  const takenBy = ({ status }: V1Service) =>
    (status?.loadBalancer?.ingress ?? [])
      .flatMap(({ ip = '' }) => parseIPv4(ip) ?? [])
      .filter((address) => ranges.some(({ first, last }) => first <= address && address <= last));
  return {
    // Services can share an address.
    used: new Set(services.flatMap(takenBy)).size,
    limit: ranges.reduce((sum, { size }) => sum + size, 0),
    ranges: ranges.map(({ text }) => text),
    holders: services.filter((one) => takenBy(one).length > 0),
  };
}

/** `skipsEnds`: without the addresses that end in .0 or .255. */
function sizeOf({ first, last }: AddressRange, skipsEnds: boolean): number {
  const endingIn = (octet: number) => Math.floor((last - octet) / 256) - Math.ceil((first - octet) / 256) + 1;
  return last - first + 1 - (skipsEnds ? endingIn(0) + endingIn(255) : 0);
}

export function usedUp({ used, limit, ranges, holders }: PoolUse, waiting: readonly V1Service[]): AddonProblem {
  const namespaces = [...Map.groupBy(holders, ({ metadata }) => metadata?.namespace)]
    .sort(([, a], [, b]) => b.length - a.length)
    .map(([namespace, own]) => `${namespace} (${own.length})`);
  return {
    title: 'the pool of addresses for Services is used up',
    found: `no address for ${abbreviateNames(waiting.map(nameOf))}: ${used} of ${limit} in ${ranges.join(', ')} are taken, by Services in ${abbreviateNames(namespaces)}`,
    ...SHOW_POOL_USERS,
    isCertain: true,
  };
}
