// MetalLB's speaker must not announce addresses before the node's pod network works.
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';
import script from '../../../src/node/scripts/await-service.sh';

const ADDRESS = '127.0.0.1';

async function closedPort(): Promise<number> {
  const server = createServer().listen(0, ADDRESS);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}

const gate = (port: number, seconds: number) => execa('bash', ['-c', script, 'gate', ADDRESS, `${port}`, `${seconds}`]);

it('waits until the Service accepts a connection', async () => {
  const port = await closedPort();
  const waiting = gate(port, 600);
  await once(waiting.stderr, 'data');
  const server = createServer((socket) => socket.destroy()).listen(port, ADDRESS);
  onTestFinished(() => void server.close());
  await once(server, 'connection');
  expect(await waiting).toMatchObject({ exitCode: 0, stdout: '' });
});

it('lets the speaker start after its timeout, and says so', async () => {
  expect(await gate(await closedPort(), 0)).toMatchObject({
    exitCode: 0,
    stdout: expect.stringMatching(/^cannot reach/),
  });
});
