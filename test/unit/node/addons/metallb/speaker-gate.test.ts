// MetalLB's speaker must not announce addresses before the node's pod network works.
import { once } from 'node:events';
import { createServer } from 'node:net';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';
import script from '../../../../../src/node/addons/metallb/await-service.sh';
import { freePort } from '../../../../helpers/system/free-port.ts';

const ADDRESS = '127.0.0.1';

const gate = (port: number, seconds: number) => execa('bash', ['-c', script, 'gate', ADDRESS, `${port}`, `${seconds}`]);

it('waits until the Service accepts a connection', async () => {
  const port = await freePort(ADDRESS);
  const waiting = gate(port, 600);
  await once(waiting.stderr, 'data');
  const server = createServer((socket) => socket.destroy()).listen(port, ADDRESS);
  onTestFinished(() => void server.close());
  await once(server, 'connection');
  expect(await waiting).toMatchObject({ exitCode: 0, stdout: '' });
});

it('lets the speaker start after its timeout, and says so', async () => {
  expect(await gate(await freePort(ADDRESS), 0)).toMatchObject({
    exitCode: 0,
    stdout: expect.stringMatching(/^cannot reach/),
  });
});
