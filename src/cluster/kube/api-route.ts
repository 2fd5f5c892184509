// Decides how API clients connect: directly, or over SSH if port 6443 is closed to this host, as from outside a VPC.
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { Context } from '../../core/context.ts';
import { hostPort } from '../../core/host-port.ts';
import { memoizeByObject } from '../../core/per-object.ts';
import { scaledTimeout } from '../../core/scaled-timeout.ts';
import { scaled } from '../../core/time-factor.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { apiServerPortOf, isOurs } from '../../spec/owners.ts';
import { type Address, probeTcp } from './connects.ts';
import type { ApiTarget } from './transport.ts';
import { openTunnel } from './tunnel.ts';

/** Where to connect for an address of the API. */
export interface ApiRoute extends Address {
  /** Only over SSH: the name to look for in the certificate, instead of the host. */
  readonly servername?: string;
  /** Only over SSH: why the last connection failed. */
  readonly failure?: () => string | undefined;
}

export function routedTarget({ host, port, servername }: ApiRoute): ApiTarget {
  return { server: `https://${hostPort(host, port)}`, serverName: servername, proxy: undefined };
}

/** In the certificate of every API server, as in kubeadm. */
const SERVER_NAME = 'kubernetes';
/** TCP sends a lost first packet again after one second. */
const DIRECT_MS = 1_500;
/** With time for a login through a jump host. */
const OVER_SSH_MS = 10_000;
/** If no API server responds anywhere, the route is unknown and is probed again after this time. */
const ASK_AGAIN_MS = 5_000;

interface Known {
  isOutside?: Promise<boolean> | undefined;
  readonly ways: Map<string, Promise<ApiRoute>>;
}

const knownOf = memoizeByObject<Fleet, Known>(() => ({ ways: new Map() }));

/** Returns the address itself, or an SSH tunnel if only the cluster's machines can reach it. */
export async function apiRouteTo(ctx: Context, fleet: Fleet, { host, port }: Address): Promise<ApiRoute> {
  if (!(await needsTunnel(ctx, fleet)) && !(await isInternalName(fleet, host))) return { host, port };
  const { ways } = knownOf(fleet);
  const key = hostPort(host, port);
  const way = ways.get(key) ?? findWay(ctx, fleet, { host, port });
  ways.set(key, way);
  // The next caller tries again.
  way.catch(() => ways.delete(key));
  return way;
}

/** The endpoint of an adopted cluster is often a name that only its hosts have in /etc/hosts. */
async function isInternalName({ spec }: Fleet, host: string): Promise<boolean> {
  if (isOurs(spec, 'host') || isIP(host) !== 0) return false;
  return lookup(host).then(
    () => false,
    () => true,
  );
}

/** True if API servers respond on their own machines but are unreachable from this host. Never throws. */
export function needsTunnel(ctx: Context, fleet: Fleet): Promise<boolean> {
  // Machines that quorate creates are in a network of this host.
  if (fleet.provider !== undefined) return Promise.resolve(false);
  const known = knownOf(fleet);
  const forget = () => {
    known.isOutside = undefined;
  };
  known.isOutside ??= probeDirectAccess(ctx, fleet).then((found) => {
    if (found === undefined) setTimeout(forget, ASK_AGAIN_MS).unref();
    return found ?? false;
  });
  return known.isOutside;
}

/** Undefined if no API server answers at all. */
async function probeDirectAccess(ctx: Context, { spec, controlPlanes }: Fleet): Promise<boolean | undefined> {
  const port = apiServerPortOf(spec);
  const places = controlPlanes.map(({ address }) => ({ host: address, port }));
  if (await anyWorks(ctx, DIRECT_MS, places, (own, place) => probeTcp(place, own.signal))) return false;
  const isServed = await anyWorks(ctx, OVER_SSH_MS, controlPlanes, (own, machine) =>
    machine.exec(own, [
      'socat',
      '-u',
      'OPEN:/dev/null',
      `TCP:${hostPort(machine.address, port)},connect-timeout=${scaled(2)}`,
    ]),
  );
  return isServed ? true : undefined;
}

async function findWay(ctx: Context, fleet: Fleet, target: Address): Promise<ApiRoute> {
  const own = fleet.controlPlanes.filter(({ address }) => address === target.host);
  // A load balancer can be public although the machines are not.
  const isPublic = () => anyWorks(ctx, DIRECT_MS, [target], ({ signal }, place) => probeTcp(place, signal));
  if (own.length === 0 && (await isPublic())) return target;
  const { port, failure } = await openTunnel(ctx, own.length > 0 ? own : clientsOf(fleet), target);
  return { host: '127.0.0.1', port, servername: SERVER_NAME, failure };
}

/** Workers first: some load balancers do not support hairpin connections from a control plane. */
function clientsOf(fleet: Fleet): readonly Machine[] {
  const workers = fleet.machines.filter(({ role }) => role === 'worker');
  return [...workers.map(({ name }) => fleet.machine(name)), ...fleet.controlPlanes];
}

/** True as soon as one attempt works. The others are stopped. */
async function anyWorks<T>(
  ctx: Context,
  deadlineMs: number,
  items: readonly T[],
  attempt: (ctx: Context, item: T) => Promise<unknown>,
): Promise<boolean> {
  const limit = scaledTimeout(deadlineMs);
  const over = new AbortController();
  const signal = AbortSignal.any([ctx.signal, limit.signal, over.signal]);
  const own: Context = { ...ctx, emit: () => {}, signal };
  try {
    await Promise.any(items.map((item) => attempt(own, item)));
    return true;
  } catch {
    return false;
  } finally {
    limit.end();
    over.abort();
  }
}
