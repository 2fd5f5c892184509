import net from 'node:net';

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
