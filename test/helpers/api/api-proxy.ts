// A proxy that leads to one server of a test, whatever address a client names.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';

/** Ends with the test. `targets`: what clients asked for, as they sent it. */
export async function startProxy(
  scheme: 'http' | 'socks5',
  server: string,
): Promise<{ url: string; targets: string[] }> {
  const targets: string[] = [];
  const serve = async (client: Socket): Promise<void> => {
    if (scheme === 'socks5') {
      await once(client, 'data');
      client.write(Buffer.of(5, 0));
    }
    targets.push(String((await once(client, 'data'))[0]));
    client.write(scheme === 'socks5' ? Buffer.of(5, 0, 0, 1, 0, 0, 0, 0, 0, 0) : 'HTTP/1.1 200 OK\r\n\r\n');
    const far = connect(Number(new URL(server).port), '127.0.0.1').on('error', () => client.destroy());
    client.on('error', () => far.destroy());
    client.pipe(far).pipe(client);
  };
  const proxy = createServer((client) => void serve(client));
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  return { url: `${scheme}://127.0.0.1:${(proxy.address() as AddressInfo).port}`, targets };
}
