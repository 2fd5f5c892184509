// Forwards a local port through a machine of the cluster. It is a TCP port because kubectl supports nothing else, and
// uses socat because hardened SSH servers forbid forwarding.
import net, { type AddressInfo } from 'node:net';
import type { Duplex } from 'node:stream';
import tls from 'node:tls';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { scaled } from '../../core/time/time-factor.ts';
import type { Machine } from '../../machines/machine.ts';
import type { Address } from './connects.ts';

export interface Tunnel {
  readonly port: number;
  /** Why the last connection failed; undefined if it worked. */
  readonly failure: () => string | undefined;
}

export const socatTo = ({ host, port }: Address): readonly string[] => [
  'socat',
  '-',
  `TCP:${hostPort(host, port)},nodelay,connect-timeout=${scaled(5)}`,
];

/** Returns once a TLS server responds to the machine. Its certificate may have expired: clients will report that. */
export async function probeTlsFrom(ctx: Context, machine: Machine, target: Address): Promise<void> {
  const line = await machine.open(ctx, socatTo(target));
  await new Promise<void>((resolve, reject) => {
    line.on('error', reject).on('close', () => reject(new Error('the connection closed')));
    tls.connect({ socket: line, rejectUnauthorized: false }, resolve).on('error', reject);
  }).finally(() => line.destroy());
}

/** Each connection runs a command on the first reachable machine. The tunnel does not keep the process alive. */
export async function openTunnel(ctx: Context, machines: readonly Machine[], target: Address): Promise<Tunnel> {
  // The tunnel outlives the current step, so it must not use that step's signal. Clients close their connections.
  const own: Context = { ...ctx, signal: new AbortController().signal };
  const argv = socatTo(target);
  let order = machines;
  let failure: string | undefined;
  const open = async (): Promise<Duplex | undefined> => {
    for (const machine of order) {
      try {
        return await machine.open(own, argv);
      } catch (error) {
        failure = messageOf(error);
        order = [...order.filter((other) => other !== machine), machine];
      }
    }
    return undefined;
  };
  const serve = async (client: net.Socket): Promise<void> => {
    client.on('error', () => {});
    const line = await open();
    if (line === undefined || client.destroyed) {
      line?.destroy();
      client.destroy();
      return;
    }
    line.once('data', () => {
      failure = undefined;
    });
    line.on('error', (error) => {
      failure = reasonOf(error);
      client.destroy();
    });
    client.on('close', () => line.destroy());
    client.pipe(line).pipe(client);
  };
  const server = net.createServer({ noDelay: true }, (client) => void serve(client));
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject).listen(0, '127.0.0.1', resolve);
  });
  server.unref();
  return { port: (server.address() as AddressInfo).port, failure: () => failure };
}

/** `connection refused`, from socat's `… socat[7] E connect(5, AF=2 10.0.1.11:6443, 16): Connection refused`. */
function reasonOf(error: unknown): string {
  const message = messageOf(error);
  return /socat\[\d+\] E .*: (.+)$/m.exec(message)?.[1]?.toLowerCase() ?? message;
}
