// The choice between the direct route and SSH, with real listeners. All addresses are on the loopback interface.
import { once } from 'node:events';
import net, { type AddressInfo } from 'node:net';
import tls from 'node:tls';
import { afterEach, beforeAll, expect, it, vi } from 'vitest';
import { apiRouteTo } from '../../../../src/cluster/kube/api-route.ts';
import { silentContext } from '../../../../src/core/context.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import { createCa, loadCa } from '../../../../src/pki/certificate.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const host = '127.0.0.1';
const OVER_SSH = { servername: 'kubernetes' };

async function newIdentity() {
  const ca = await createCa('kubernetes', Date.now());
  const request = {
    commonName: 'kube-apiserver',
    organizations: [],
    sans: ['kubernetes'],
    usages: ['server' as const],
  };
  const { certificate: cert, privateKey: key } = await (await loadCa(ca))(request, Date.now());
  return { ca: ca.certificate, server: () => tls.createServer({ cert, key }) };
}

let ours: Awaited<ReturnType<typeof newIdentity>>;
let foreign: typeof ours;
beforeAll(async () => {
  [ours, foreign] = await Promise.all([newIdentity(), newIdentity()]);
});

const closers: (() => unknown)[] = [];
afterEach(() => {
  vi.useRealTimers();
  for (const close of closers.splice(0)) close();
});

async function listen(server: net.Server): Promise<number> {
  server.on('connection', (socket) => closers.push(() => socket.destroy()) && socket.on('error', () => {}));
  await once(server.listen(0, host), 'listening');
  closers.push(() => server.close());
  return (server.address() as AddressInfo).port;
}

/** `direct` has the API server's address as this host sees it. Timers stand still, so no timeout decides. */
async function outside(direct: net.Server) {
  const [port, inside] = [await listen(direct), await listen(ours.server())];
  const open = vi.fn(async () => net.connect(inside, host));
  const plane = { name: 'cp1', address: host, open };
  const spec = { ...makeSpec({ driver: 'ssh' }), adopted: { apiServerPort: port } };
  const fleet = { spec, machines: [], controlPlanes: [plane] } as unknown as Fleet;
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  return { port, open, routeTo: (to = { host, port }) => apiRouteTo(silentContext(), fleet, to, ours.ca) };
}

it("goes directly to a server with a certificate of the cluster's CA, and runs nothing on machines", async () => {
  const { port, open, routeTo } = await outside(ours.server());
  expect(await routeTo()).toEqual({ host, port });
  expect(open).not.toHaveBeenCalled();
});

it.each([
  ['closes the connection', () => net.createServer((socket) => socket.destroy())],
  ['sends an error page', () => net.createServer((socket) => socket.end('HTTP/1.1 503 No route\r\n\r\n'))],
  ['has a certificate of another CA', () => foreign.server()],
])('uses SSH if a proxy accepts the connection and %s', async (_what, proxy) => {
  const { routeTo } = await outside(proxy());
  expect(await routeTo()).toMatchObject(OVER_SSH);
});

it('does not wait for the timeout of a direct route that stays silent', async () => {
  const { routeTo } = await outside(net.createServer());
  const route = routeTo();
  await vi.advanceTimersByTimeAsync(100);
  expect(await route).toMatchObject(OVER_SSH);
});

it('goes directly to a server that has started since the first attempt', async () => {
  const started = ours.server();
  let connections = 0;
  const direct = net.createServer((socket) =>
    ++connections > 1 ? started.emit('connection', socket) : socket.destroy(),
  );
  const { port, routeTo } = await outside(direct);
  expect(await routeTo()).toEqual({ host, port });
});

it.each([
  ['directly if it is public', () => ours.server(), undefined],
  ['over SSH if a proxy has its address', () => foreign.server(), OVER_SSH.servername],
])('reaches the endpoint %s', async (_how, server, servername) => {
  const endpoint = { host: 'localhost', port: await listen(server()) };
  const { routeTo } = await outside(foreign.server());
  expect((await routeTo(endpoint)).servername).toBe(servername);
});
