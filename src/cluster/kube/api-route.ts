// Decides how API clients connect: directly, or over SSH if port 6443 is closed to this host, as from outside a VPC.
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { Context } from '../../core/context.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { memoizeByObject } from '../../core/per-object.ts';
import { firstResponse } from '../../core/time/late.ts';
import { scaled, scaledTimeout } from '../../core/time/time-factor.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { apiServerPortOf, isOurs } from '../../spec/owners.ts';
import { type Address, probeTls } from './connects.ts';
import { caOf, readOperatorKubeconfig } from './operator-kubeconfig.ts';
import type { ApiTarget } from './transport.ts';
import { openTunnel, probeTlsFrom } from './tunnel.ts';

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
/** A server nearby responds sooner, so nothing runs on its machine. */
const HEAD_START_MS = 100;
/** With time for a login through a jump host. */
const OVER_SSH_MS = 10_000;
/** If no API server responds anywhere, the route is unknown and is probed again after this time. */
const ASK_AGAIN_MS = 5_000;

/** Undefined: no server responds on either route. */
type Winner = 'direct' | 'ssh' | undefined;

interface Known {
  winner?: Promise<Winner> | undefined;
  readonly ways: Map<string, Promise<ApiRoute>>;
}

const knownOf = memoizeByObject<Fleet, Known>(() => ({ ways: new Map() }));

/** Returns the address itself, or an SSH tunnel if only the cluster's machines can reach it. `ca`: the cluster's. */
export async function apiRouteTo(ctx: Context, fleet: Fleet, { host, port }: Address, ca: string): Promise<ApiRoute> {
  const isOutside = fleet.provider === undefined && (await fasterRoute(ctx, fleet, ca)) === 'ssh';
  if (!isOutside && !(await isInternalName(fleet, host))) return { host, port };
  const { ways } = knownOf(fleet);
  const key = hostPort(host, port);
  const way = ways.get(key) ?? findWay(ctx, fleet, { host, port }, ca);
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

/** True if API servers respond on their own machines but are unreachable from this host. Throws API_UNREACHABLE. */
export async function needsTunnel(ctx: Context, fleet: Fleet): Promise<boolean> {
  // Machines that quorate creates are in a network of this host.
  if (fleet.provider !== undefined) return false;
  const ca = caOf(await readOperatorKubeconfig(ctx, fleet));
  if ((await fasterRoute(ctx, fleet, ca)) !== 'ssh') return false;
  // One lost packet can decide the race.
  return !(await provesDirect(ctx, fleet.controlPlanes.map(serverOn(fleet)), ca));
}

const serverOn =
  ({ spec }: Fleet) =>
  ({ address }: Machine): Address => ({ host: address, port: apiServerPortOf(spec) });

function fasterRoute(ctx: Context, fleet: Fleet, ca: string): Promise<Winner> {
  const known = knownOf(fleet);
  const forget = () => {
    known.winner = undefined;
  };
  known.winner ??= untilOver(ctx, (own) => race(own, fleet, ca)).then((winner) => {
    if (winner === undefined) setTimeout(forget, ASK_AGAIN_MS).unref();
    return winner;
  });
  return known.winner;
}

/** Both routes make a TLS handshake, so a direct route that works is nearly always the faster one. Never throws. */
async function race(ctx: Context, fleet: Fleet, ca: string): Promise<Winner> {
  const places = fleet.controlPlanes.map(serverOn(fleet));
  const direct = provesDirect(ctx, places, ca);
  if (await within(direct, scaled(HEAD_START_MS))) return 'direct';
  const startMs = Date.now();
  if (!(await anyTrue([direct, respondsOverSsh(ctx, fleet.controlPlanes, serverOn(fleet))]))) return undefined;
  const soFar = await Promise.race([direct, undefined]);
  // The server may have started after the direct attempt failed. Another one gets as much time as SSH has needed.
  const isDirect = soFar === false ? await within(provesDirect(ctx, places, ca), Date.now() - startMs) : soFar;
  return isDirect ? 'direct' : 'ssh';
}

async function findWay(ctx: Context, fleet: Fleet, target: Address, ca: string): Promise<ApiRoute> {
  const own = fleet.controlPlanes.filter(({ address }) => address === target.host);
  const machines = own.length > 0 ? own : clientsOf(fleet);
  // A load balancer can be public although the machines are not.
  if (own.length === 0 && (await untilOver(ctx, (limited) => isPublic(limited, target, ca, machines)))) return target;
  const { port, failure } = await openTunnel(ctx, machines, target);
  return { host: '127.0.0.1', port, servername: SERVER_NAME, failure };
}

/** The tunnel is used even if it does not work, so its probe only shortens the wait. */
async function isPublic(ctx: Context, target: Address, ca: string, machines: readonly Machine[]): Promise<boolean> {
  const direct = provesDirect(ctx, [target], ca);
  if ((await within(direct, scaled(HEAD_START_MS))) !== undefined) return direct;
  return Promise.race([direct, respondsOverSsh(ctx, machines, () => target).then((responds) => !responds && direct)]);
}

/** Workers first: some load balancers do not support hairpin connections from a control plane. */
function clientsOf(fleet: Fleet): readonly Machine[] {
  const workers = fleet.machines.filter(({ role }) => role === 'worker');
  return [...workers.map(({ name }) => fleet.machine(name)), ...fleet.controlPlanes];
}

/** A transparent proxy accepts any TCP connection, so only a certificate of the cluster's CA counts. */
function provesDirect(ctx: Context, places: readonly Address[], ca: string): Promise<boolean> {
  const probe = ({ signal }: Context) => Promise.any(places.map((place) => probeTls(place, ca, signal)));
  return works(untilOver(ctx, probe, DIRECT_MS));
}

function respondsOverSsh(
  ctx: Context,
  machines: readonly Machine[],
  placeOf: (machine: Machine) => Address,
): Promise<boolean> {
  const probe = (own: Context, machine: Machine) => probeTlsFrom(own, machine, placeOf(machine));
  return works(firstResponse(ctx, machines, probe, (errors) => errors[0]));
}

/** Stops the attempts that `work` leaves behind. */
async function untilOver<T>(ctx: Context, work: (ctx: Context) => Promise<T>, deadlineMs = OVER_SSH_MS): Promise<T> {
  const limit = scaledTimeout(deadlineMs);
  const over = new AbortController();
  try {
    return await work({ ...ctx, emit: () => {}, signal: AbortSignal.any([ctx.signal, limit.signal, over.signal]) });
  } finally {
    limit.end();
    over.abort();
  }
}

function works(attempt: Promise<unknown>): Promise<boolean> {
  return attempt.then(
    () => true,
    () => false,
  );
}

function anyTrue(results: readonly Promise<boolean>[]): Promise<boolean> {
  return works(Promise.any(results.map(async (result) => (await result) || Promise.reject(new Error('false')))));
}

/** Undefined if the result is late. */
async function within<T>(result: Promise<T>, ms: number): Promise<T | undefined> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<undefined>((resolve) => {
    timer = setTimeout(resolve, ms, undefined);
  });
  return Promise.race([result, late]).finally(() => clearTimeout(timer));
}
