// Serves the dashboard on a port.
import type { Server } from 'node:http';
import { isIP } from 'node:net';
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import { serve } from '@hono/node-server';
import { QuorateError } from '../../core/errors.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { makeKeys } from './access.ts';
import { type DashboardDependencies, dashboardApp } from './app.ts';

/** Not a port of Kubernetes, etcd or Prometheus; `quor` on a phone keypad. */
export const DASHBOARD_PORT = 7867;

export interface ListenOptions {
  /** Default 127.0.0.1. */
  readonly address?: string;
  /** Default DASHBOARD_PORT, or a free one if that is taken; 0: any free one. */
  readonly port?: number;
  /** Allows an address that other hosts can reach. */
  readonly mayBeReached?: boolean;
}

export interface Dashboard {
  /** The URL, including the token. */
  readonly url: string;
  /** One URL per address of this host, if the dashboard listens on all addresses. */
  readonly urls: readonly string[];
  readonly token: string;
  /** Also ends open event streams. */
  close(): Promise<void>;
}

/** Throws DASHBOARD_EXPOSED, DASHBOARD_PORT_TAKEN. */
export async function startDashboard(
  parts: Omit<DashboardDependencies, 'keys' | 'instance'>,
  options: ListenOptions = {},
): Promise<Dashboard> {
  refuseExposedAddress(options, parts.records.startDrill !== undefined);
  const { address = LOOPBACK, port } = options;
  const keys = makeKeys();
  const listen = (wanted: number) => listenOn(parts, keys, address, wanted);
  const server = await listen(port ?? DASHBOARD_PORT).catch((error: unknown) => {
    if (port === undefined && codeOf(error) === 'EADDRINUSE') return listen(0);
    throw cannotListen(address, port ?? DASHBOARD_PORT, error);
  });
  const urlOf = (host: string) => `http://${hostPort(host, portOf(server))}/?token=${keys.token}`;
  const [first, ...others] = urlHosts(address);
  return {
    url: urlOf(first),
    urls: [first, ...others].map(urlOf),
    token: keys.token,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

function listenOn(
  parts: Omit<DashboardDependencies, 'keys' | 'instance'>,
  keys: DashboardDependencies['keys'],
  hostname: string,
  port: number,
): Promise<Server> {
  return new Promise((resolve, reject) => {
    // The port is known only once it listens.
    let app = dashboardApp({ ...parts, keys, instance: String(port) });
    const server = serve(
      { fetch: (request, env) => app.fetch(request, env), hostname, port, overrideGlobalObjects: false },
      ({ port: own }) => {
        app = dashboardApp({ ...parts, keys, instance: String(own) });
        resolve(server);
      },
    ) as Server;
    server.once('error', reject);
  });
}

function portOf(server: Server): number {
  const address = server.address();
  return typeof address === 'object' && address !== null ? address.port : 0;
}

const codeOf = (error: unknown) => (error as NodeJS.ErrnoException).code;

function cannotListen(address: string, port: number, cause: unknown): QuorateError {
  const why = codeOf(cause) === 'EADDRINUSE' ? 'the port is already in use' : (cause as Error).message;
  return new QuorateError('DASHBOARD_PORT_TAKEN', `cannot listen on ${hostPort(address, port)}: ${why}`, { cause });
}

export const LOOPBACK = '127.0.0.1';

/** All addresses of this host. */
const EVERYWHERE = ['0.0.0.0', '::'];

/**
 * The dashboard uses plain HTTP, so other hosts may reach it only if that is wanted, and never if it can start
 * drills: its token could be intercepted. Throws DASHBOARD_EXPOSED, and USAGE for a host name.
 */
export function refuseExposedAddress(
  { address = LOOPBACK, mayBeReached = false }: ListenOptions,
  mayStartDrills: boolean,
): void {
  // Requests with other names are refused.
  if (address !== 'localhost' && isIP(address) === 0)
    throw new QuorateError('USAGE', `--bind ${address}: not an IP address`);
  if (address === 'localhost' || address === '::1' || address.startsWith('127.')) return;
  const why = `${address} can be reached from other hosts, and the dashboard uses plain HTTP`;
  if (mayStartDrills) {
    throw new QuorateError('DASHBOARD_EXPOSED', `${why}: anyone who intercepts the token could start drills`, {
      hint: 'omit --bind and use a tunnel: ssh -L 7867:127.0.0.1:7867 HOST; or omit --allow-drills',
    });
  }
  if (!mayBeReached) throw new QuorateError('DASHBOARD_EXPOSED', why);
}

/** The hosts for the dashboard's URLs: the bind address, or all addresses of this host. */
export function urlHosts(address: string): readonly [string, ...string[]] {
  const inUrl = (host: string) => (isIP(host) === 6 ? `[${host}]` : host);
  const [first = LOOPBACK, ...others] = EVERYWHERE.includes(address) ? ownAddresses(isIP(address)) : [address];
  return [inUrl(first), ...others.map(inUrl)];
}

/** Empty without a network. A server for IPv6 also answers IPv4. */
function ownAddresses(version: number): readonly string[] {
  const addresses = Object.values(networkInterfaces()).flatMap((found) => found ?? []);
  // Browsers do not accept link-local addresses.
  const isOpenable = ({ internal, address, family }: NetworkInterfaceInfo) =>
    !internal && !address.startsWith('fe80:') && (version === 6 || family === 'IPv4');
  return addresses.filter(isOpenable).map(({ address }) => address);
}
