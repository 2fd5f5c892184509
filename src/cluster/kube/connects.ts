import net from 'node:net';
import tls from 'node:tls';
import { clientContext } from '../../core/network/tls.ts';

export interface Address {
  readonly host: string;
  readonly port: number;
}

/** Returns once a TCP connection is made, and closes it. Rejects if there is none before the signal fires. */
export function probeTcp({ host, port }: Address, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = net.connect({ host, port, signal });
    socket.on('error', reject).on('connect', () => {
      socket.destroy();
      resolve();
    });
  });
}

/** Returns once the server has shown a certificate of this CA. Rejects when the signal fires. */
export function probeTls({ host, port }: Address, ca: string, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = net.connect({ host, port, signal }).on('error', reject);
    // A load balancer in front of the API may choose its backend by the name.
    const servername = net.isIP(host) === 0 ? host : '';
    const options = { socket, servername, secureContext: clientContext({ ca }), checkServerIdentity: () => undefined };
    const secured = tls.connect(options, () => {
      secured.destroy();
      resolve();
    });
    secured.on('error', reject).on('close', () => reject(new Error('the connection closed')));
  });
}
