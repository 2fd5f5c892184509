// Resolves host names. The system's resolver waits 5 s for each dead DNS server (resolv.conf(5)) and blocks a
// thread. This resolver asks all servers at once, so a host without a network finds out within three seconds.
import type { LookupAddress } from 'node:dns';
import { getServers, lookup, Resolver } from 'node:dns/promises';
import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { scaled } from '../../core/time/time-factor.ts';

/** Throws ResolverTimeout, or an Error with a short reason. */
export type HostResolver = (host: string) => Promise<readonly LookupAddress[]>;

/** Where names are looked up; tests use their own. */
export interface DnsConfig {
  /** The text of /etc/hosts. */
  readonly hosts: () => Promise<string>;
  /** Addresses of DNS servers, with a port if it is not 53. */
  readonly servers: readonly string[];
  /** The time before a query is repeated. The second attempt waits twice as long. */
  readonly responseTimeoutMs: number;
  /** The system's resolver, which also knows search domains and other sources. */
  readonly lookup: HostResolver;
}

const thisHost = (): DnsConfig => ({
  hosts: () => readFile('/etc/hosts', 'utf8').catch(() => ''),
  servers: getServers(),
  responseTimeoutMs: scaled(1_000),
  lookup: (host) => lookup(host, { all: true }),
});

/** Packets may have been lost: another query can succeed. */
export class ResolverTimeout extends Error {}

/** A resolver for one run. Caches addresses, and stops sending queries if no DNS server has ever responded. */
export function hostResolver(names: DnsConfig = thisHost()): HostResolver {
  const known = new Map<string, ReturnType<HostResolver>>();
  let noResponse: NoResponseError | undefined;
  let hasResponded = false;

  const resolve: HostResolver = async (host) => {
    const listed = listedAddresses(await names.hosts(), host);
    if (listed.length > 0) return listed;
    if (noResponse !== undefined && !hasResponded) throw noResponse;
    const found = await askServers(names, host).catch((error: Error) => error);
    if (found instanceof NoResponseError) {
      noResponse = found;
      throw found;
    }
    hasResponded = true;
    return found instanceof Error ? await names.lookup(host) : found;
  };

  return (host) => {
    const bare = host.replace(/^\[|\]$/g, '');
    if (isIP(bare) !== 0) return Promise.resolve([{ address: bare, family: isIP(bare) }]);
    const found =
      known.get(bare) ??
      resolve(bare).catch((error: NodeJS.ErrnoException) => {
        const text = `${bare} cannot be resolved (${error.code ?? error.message})`;
        known.delete(bare);
        const isLost = error instanceof NoResponseError ? hasResponded : error.code === 'EAI_AGAIN';
        throw isLost ? new ResolverTimeout(text) : new Error(text);
      });
    known.set(bare, found);
    return found;
  };
}

class NoResponseError extends Error {}

/** The addresses of a name in hosts(5). */
function listedAddresses(hosts: string, host: string): readonly LookupAddress[] {
  return hosts.split('\n').flatMap((line) => {
    const [address = '', ...names] = line.replace(/#.*/, '').trim().split(/\s+/);
    return names.includes(host) && isIP(address) !== 0 ? [{ address, family: isIP(address) }] : [];
  });
}

/** The first answer with an address. Throws NoResponseError if no server answers. */
async function askServers({ servers, responseTimeoutMs }: DnsConfig, host: string): Promise<readonly LookupAddress[]> {
  const resolvers = servers.map((server) => {
    const resolver = new Resolver({ timeout: responseTimeoutMs, tries: 2 });
    resolver.setServers([server]);
    return resolver;
  });
  try {
    return await Promise.any(resolvers.map((resolver) => askServer(resolver, host)));
  } catch (error) {
    const reasons = (error as AggregateError).errors as NodeJS.ErrnoException[];
    const isUnresponsive = reasons.length > 0 && reasons.every(({ code }) => code === 'ETIMEOUT');
    throw isUnresponsive ? new NoResponseError('no answer from a DNS server') : error;
  } finally {
    for (const resolver of resolvers) resolver.cancel();
  }
}

async function askServer(resolver: Resolver, host: string): Promise<readonly LookupAddress[]> {
  const [four, six] = await Promise.allSettled([resolver.resolve4(host), resolver.resolve6(host)]);
  const addresses = [four, six].flatMap((answer, index) =>
    answer.status === 'fulfilled' ? answer.value.map((address) => ({ address, family: index === 0 ? 4 : 6 })) : [],
  );
  const [isFourLost, isSixLost] = [four, six].map((it) => it.status === 'rejected' && it.reason.code === 'ETIMEOUT');
  // IPv6 addresses alone are of no use to most hosts.
  if (isFourLost && !isSixLost) throw new Error('no response for IPv4');
  if (addresses.length > 0) return addresses;
  throw four.status === 'rejected' ? four.reason : new Error('no address');
}
