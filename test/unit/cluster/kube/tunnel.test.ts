// Tunnels through a real socat. The machine is this host, or an empty network on it.
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import net, { type AddressInfo } from 'node:net';
import { describe, expect, it } from 'vitest';
import { openTunnel } from '../../../../src/cluster/kube/tunnel.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { runCommand } from '../../../../src/core/processes/command.ts';
import { machineFromExec } from '../../../../src/machines/remote-files.ts';
import { hasProgram } from '../../../helpers/machines/programs.ts';

const IN_EMPTY_NETWORK = ['unshare', ...(process.getuid?.() === 0 ? [] : ['--map-root-user']), '--net'];
const hasNetworks = spawnSync(IN_EMPTY_NETWORK[0] ?? '', [...IN_EMPTY_NETWORK.slice(1), 'true']).status === 0;

const machine = (before: readonly string[] = []) =>
  machineFromExec((ctx, argv, options) => runCommand(ctx, [...before, ...argv], options), { name: 'cp1', address: '' });

describe.skipIf(!hasProgram('socat'))('a tunnel (needs socat)', () => {
  it('carries bytes both ways on several connections, and ends them with their clients', async () => {
    const ended: Promise<unknown>[] = [];
    const server = net.createServer((socket) => {
      ended.push(once(socket, 'close'));
      socket.on('error', () => {}).pipe(socket);
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const target = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
    const { port, failure } = await openTunnel(silentContext(), [machine()], target);
    const sent = Buffer.alloc(300_000, 'quorate ');
    const echo = async () => {
      const client = net.connect(port, '127.0.0.1');
      client.write(sent);
      let got = Buffer.alloc(0);
      for await (const chunk of client) {
        got = Buffer.concat([got, chunk as Buffer]);
        if (got.length >= sent.length) break;
      }
      return got.equals(sent);
    };
    expect(await Promise.all([echo(), echo(), echo()])).toEqual([true, true, true]);
    await Promise.all(ended);
    expect(ended).toHaveLength(3);
    expect(failure()).toBeUndefined();
    server.close();
  });

  it('delivers all that a server sends before it closes the connection', async () => {
    const sent = Buffer.alloc(1_000_000, 'quorate ');
    const server = net.createServer((socket) => socket.on('error', () => {}).end(sent));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const target = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
    const { port } = await openTunnel(silentContext(), [machine()], target);
    const read = async () => {
      let length = 0;
      for await (const chunk of net.connect(port, '127.0.0.1')) length += (chunk as Buffer).length;
      return length;
    };
    expect(await Promise.all(Array.from({ length: 10 }, read))).toEqual(Array(10).fill(sent.length));
    server.close();
  });

  it.skipIf(!hasNetworks)('closes the connection when the machine has none, and says why', async () => {
    const target = { host: '192.0.2.1', port: 6443 };
    const { port, failure } = await openTunnel(silentContext(), [machine(IN_EMPTY_NETWORK)], target);
    const client = net.connect(port, '127.0.0.1').on('error', () => {});
    await once(client, 'close');
    expect(failure()).toBe('network is unreachable');
  });
});
