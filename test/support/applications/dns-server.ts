// A DNS server with the A records of one name.
import { createSocket } from 'node:dgram';
import { once } from 'node:events';

const HEADER_BYTES = 12;
const TYPE_A = 1;

/** Listens on port 53 until the returned function is called. Without records, the name does not exist. */
export async function serveDns(address: string, name: string, records: () => readonly string[]): Promise<() => void> {
  const encoded = name
    .split('.')
    .map((label) => `${String.fromCharCode(label.length)}${label}`)
    .join('');
  const socket = createSocket('udp4', (query, peer) => {
    const end = query.indexOf(0, HEADER_BYTES);
    const known = query.toString('latin1', HEADER_BYTES, end).toLowerCase() === encoded ? records() : [];
    const answers = query.readUInt16BE(end + 1) === TYPE_A ? known : [];
    const header = [0x85, known.length === 0 ? 0x83 : 0x80, 0, 1, 0, answers.length, 0, 0, 0, 0];
    const body = answers.flatMap((one) => [
      0xc0,
      HEADER_BYTES,
      0,
      TYPE_A,
      0,
      1,
      0,
      0,
      0,
      1,
      0,
      4,
      ...one.split('.').map(Number),
    ]);
    const reply = [query.subarray(0, 2), Buffer.from(header), query.subarray(HEADER_BYTES, end + 5), Buffer.from(body)];
    socket.send(Buffer.concat(reply), peer.port, peer.address);
  });
  await once(socket.bind(53, address), 'listening');
  return () => socket.close();
}
