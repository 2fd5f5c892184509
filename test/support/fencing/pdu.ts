// The telnet console of an APC PDU, as far as fence_apc uses it. Like the real one, it allows one session.
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { BMC_PASSWORD, type Chassis } from './bmc.ts';

const PROMPT = '\r\napc>';

export interface Pdu {
  readonly port: number;
  stop(): void;
}

async function respond(outlets: readonly Chassis[], line: string): Promise<string> {
  const [, verb, plug] = /ol(On|Off) (\d+)/.exec(line) ?? [];
  await outlets[Number(plug) - 1]?.set(verb === 'On');
  const states = await Promise.all(outlets.map((outlet) => outlet.isOn()));
  return states.map((isOn, index) => `\r\n ${index + 1}: Outlet: ${isOn ? 'On' : 'Off'}`).join('');
}

async function serve(socket: Socket, outlets: readonly Chassis[]): Promise<void> {
  let state: 'user' | 'password' | 'commands' = 'user';
  socket.write('\r\nUser Name : ');
  for await (const line of createInterface(socket)) {
    if (!/\w/.test(line)) continue;
    if (state === 'user') {
      state = 'password';
      socket.write('\r\nPassword  : ');
    } else if (state === 'password' && line.includes(BMC_PASSWORD)) {
      state = 'commands';
      socket.write(`\r\nNetwork Management Card AOS v6.9.6${PROMPT}`);
    } else if (state === 'commands' && line.includes('ol')) socket.write(`${await respond(outlets, line)}${PROMPT}`);
    else return;
  }
}

/** The first outlet is plug 1. */
export async function startPdu(outlets: readonly Chassis[], address = '127.0.0.1'): Promise<Pdu> {
  const server = createServer((socket) => {
    const close = () => socket.destroy();
    socket.on('error', close);
    serve(socket, outlets).then(close, close);
  });
  server.maxConnections = 1;
  await once(server.listen(0, address), 'listening');
  return { port: (server.address() as AddressInfo).port, stop: () => void server.close() };
}
