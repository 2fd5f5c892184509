// The probes of --watch against servers on the loopback interface. This host is the node, and runs the real script.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type RequestListener, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Duplex, Readable, Writable } from 'node:stream';
import { afterEach, expect, it } from 'vitest';
import { NODE_UNREACHABLE, RETRY_SUCCEEDED } from '../../../../src/drills/watched/outcome.ts';
import { openChecks, probe } from '../../../../src/drills/watched/probes.ts';
import { awaitResponses, probingNode, type ResolvedWatch } from '../../../../src/drills/watched/resolve.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { until } from '../../../support/wait.ts';

const spec = makeSpec();
const servers: Server[] = [];
afterEach(() => {
  for (const server of servers.splice(0)) server.close().closeAllConnections();
});

async function listen(listener: RequestListener = (_, response) => response.end()) {
  const server = createServer(listener).listen(0, '127.0.0.1');
  servers.push(server);
  await once(server, 'listening');
  return { server, port: (server.address() as AddressInfo).port };
}

function fleetHere() {
  const commands: unknown[] = [];
  const open = async (_: unknown, [program = '', ...args]: readonly string[]) => {
    const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    commands.push(child);
    return Duplex.fromWeb({ readable: Readable.toWeb(child.stdout), writable: Writable.toWeb(child.stdin) });
  };
  return { commands, fleet: { spec, machine: () => ({ open }) } as unknown as Fleet };
}

const service = (name: string, portNumber: number): ResolvedWatch => ({
  ...{ name: `service/shop/${name}`, namespace: 'shop', service: name },
  ...{ address: '127.0.0.1', portNumber },
});
const url = (port: number, path: string): ResolvedWatch => ({ name: path, url: `http://127.0.0.1:${port}${path}` });

it('connects to all Services through one command, and reports why a connection failed', async () => {
  const [open, closed] = [await listen(), await listen()];
  await once(closed.server.close(), 'close');
  const { fleet, commands } = fleetHere();
  const watches = [service('web', open.port), service('db', closed.port)];
  const { checks, close } = openChecks(recordingContext(), fleet, { watches, node: 'worker1' });
  const all = () => Promise.all(checks.map(({ check }) => check()));
  expect(await all()).toEqual([NODE_UNREACHABLE, NODE_UNREACHABLE]);
  const errors = await until('the script runs', async () => {
    const found = await all();
    return found.includes(NODE_UNREACHABLE) ? undefined : found;
  });
  close();
  expect(errors).toEqual([undefined, 'Connection refused']);
  expect(commands).toHaveLength(1);
});

it('takes a status below 400 for a success, and does not wait for the body', async () => {
  const { port } = await listen(({ url: path = '' }, response) => response.writeHead(Number(path.slice(1))).write('x'));
  const watches = ['/200', '/302', '/404', '/503'].map((path) => url(port, path));
  const { checks } = openChecks(recordingContext(), fleetHere().fleet, { watches, node: 'worker1' });
  expect(await Promise.all(checks.map(({ check }) => check()))).toEqual([undefined, undefined, 'HTTP 404', 'HTTP 503']);
});

it('keeps one connection to a URL, and tells a request that fails late from one that hangs', async () => {
  const held: ServerResponse[] = [];
  let [isHolding, connections] = [false, 0];
  const { server, port } = await listen((_, response) =>
    isHolding ? held.push(response) : response.setHeader('content-length', 0).end(),
  );
  server.on('connection', () => connections++);
  const { checks, close } = openChecks(recordingContext(), fleetHere().fleet, {
    watches: [url(port, '/')],
    node: 'worker1',
  });
  const reaches = (state: string) =>
    until(state, async () => (await checks[0]?.kept()) === state, {
      everyMs: state === 'failed' ? 1000 : 5,
    });
  const hold = async () => {
    isHolding = false;
    await reaches('open');
    isHolding = true;
    await until('a request waits', async () => held[0] ?? void (await checks[0]?.kept()), { everyMs: 5 });
    await reaches('waiting');
  };
  await hold();
  expect(connections).toBe(1);
  held.pop()?.destroy();
  isHolding = false;
  await reaches('failed');
  await hold();
  await reaches('hung');
  close();
});

it('tells some dead endpoints from an outage, and both from an unreachable node', async () => {
  const probeWith = (...errors: (string | undefined)[]) =>
    probe(async () => (errors.length > 0 ? errors.shift() : 'late'));
  expect(await probeWith(undefined)).toMatchObject({ kind: 'answer' });
  expect(await probeWith('late', 'late', 'late', undefined)).toMatchObject({ error: RETRY_SUCCEEDED });
  expect(await probeWith('refused')).toMatchObject({ error: 'refused' });
  expect(await probeWith('late', NODE_UNREACHABLE)).toMatchObject({ error: NODE_UNREACHABLE });
});

it('refuses to start with an application that is already down, and names it', async () => {
  const { port } = await listen(({ url: path }, response) => response.writeHead(path === '/up' ? 200 : 503).end());
  const { fleet } = fleetHere();
  await awaitResponses(recordingContext(), fleet, [url(port, '/up'), service('web', port)], 600_000);
  await expect(
    awaitResponses(recordingContext(), fleet, [url(port, '/up'), url(port, '/down')], 1),
  ).rejects.toMatchObject({
    code: 'DRILL_NOT_STEADY',
    message: expect.stringMatching(/before the drill: \/down: HTTP 503$/),
  });
});

it('probes from a node that no fault hits', () => {
  const workers = spec.machines.filter(({ role }) => role === 'worker').map(({ name }) => name);
  expect(probingNode(spec, workers.slice(0, 1))).toBe(workers[1]);
  expect(probingNode(spec, [...workers, 'cp1'])).toBe('cp2');
});
