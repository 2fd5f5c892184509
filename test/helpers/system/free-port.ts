import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';

/** A port on which nothing listens. It is not reserved, so use it at once. */
export async function freePort(address = '127.0.0.1', protocol: 'tcp' | 'udp' = 'tcp'): Promise<number> {
  const listener = protocol === 'tcp' ? createServer().listen(0, address) : createSocket('udp4').bind(0, address);
  await once(listener, 'listening');
  const { port } = listener.address() as AddressInfo;
  await once(listener.close(), 'close');
  return port;
}
