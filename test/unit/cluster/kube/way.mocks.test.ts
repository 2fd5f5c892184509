// A host outside the cluster's network: it cannot connect to port 6443, and the machines can.
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:https';
import net, { type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Duplex } from 'node:stream';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { parse } from 'yaml';
import { openFleet } from '../../../../src/change/open/open-fleet.ts';
import { kubectl } from '../../../../src/cli/commands/kubectl.ts';
import { apiRouteTo, needsTunnel } from '../../../../src/cluster/kube/api-route.ts';
import { connectKube } from '../../../../src/cluster/kube/connect.ts';
import { probeTls } from '../../../../src/cluster/kube/connects.ts';
import { probeApiServer } from '../../../../src/cluster/kube/probe.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import { createFleet, type Fleet } from '../../../../src/machines/fleet.ts';
import type { Machine, MachineDriver, MachineProvider } from '../../../../src/machines/machine.ts';
import { createCa, loadCa } from '../../../../src/pki/certificate.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

// Nothing here connects to the addresses of machines.
vi.mock('../../../../src/cluster/kube/connects.ts', () => ({ probeTls: vi.fn() }));
vi.mock('../../../../src/change/open/open-fleet.ts', () => ({ openFleet: vi.fn() }));

const ctx = silentContext();
const spec = makeSpec({ driver: 'ssh' });
const CP1 = { host: '10.88.0.11', port: 6443 };
const REFUSED = 'socat[7] E connect(5, AF=2 10.88.0.11:6443, 16): Connection refused';

let ca: string;
let api: Server;
/** One for each request. */
let sockets: unknown[];
beforeAll(async () => {
  const caCert = await createCa('kubernetes', Date.now());
  ca = caCert.certificate;
  const issue = await loadCa(caCert);
  const request = {
    commonName: 'kube-apiserver',
    organizations: [],
    sans: ['kubernetes'],
    usages: ['server' as const],
  };
  const { certificate: cert, privateKey: key } = await issue(request, Date.now());
  api = createServer({ cert, key }, ({ url, socket }, response) => {
    sockets.push(socket);
    // In chunks, as an API server sends long answers.
    response.setHeader('content-type', 'application/json').flushHeaders();
    const answers: Readonly<Record<string, object>> = {
      '/version': { gitVersion: 'v1.36.3' },
      '/apis/apps/v1/daemonsets': { kind: 'DaemonSetList', items: [] },
    };
    response.end(JSON.stringify(answers[url?.replace(/[/]?([?].*)?$/, '') ?? ''] ?? 'ok'));
  });
  await new Promise<void>((resolve) => api.listen(0, '127.0.0.1', resolve));
});
afterAll(() => {
  api.closeAllConnections();
  api.close();
});

/** Machines that connect to the API server of this test, whatever address they are given. */
let ran: string[];
let unreachable: Set<string>;
let isServing: boolean;
beforeEach(() => {
  ran = [];
  sockets = [];
  unreachable = new Set();
  isServing = true;
  vi.mocked(probeTls).mockReset().mockRejectedValue(new Error('no answer'));
});
afterEach(() => {
  vi.unstubAllEnvs();
  vi.useRealTimers();
});

function machine(name: string, address: string): Machine {
  const run = (argv: readonly string[]) => {
    ran.push(`${name}: ${argv.join(' ')}`);
    if (unreachable.has(name)) throw new QuorateError('MACHINE_UNREACHABLE', `${name} is unreachable over SSH`);
  };
  return {
    name,
    address,
    open: async (_ctx: unknown, argv: readonly string[]) => {
      run(argv);
      if (isServing) return net.connect((api.address() as AddressInfo).port, '127.0.0.1');
      const line = new Duplex({ read: () => {}, write: (_chunk, _encoding, done) => done() });
      setImmediate(() => line.destroy(new QuorateError('COMMAND_FAILED', `exited with code 1:\n${REFUSED}`)));
      return line;
    },
    readFile: async () => Buffer.from(kubeconfig()),
  } as unknown as Machine;
}

function fleetOf(provider?: MachineProvider): Fleet {
  const driver = {
    kind: 'ssh',
    machine: (_spec, { name, address }) => machine(name, address),
    provider,
  } as MachineDriver;
  return createFleet(spec, () => driver);
}

const kubeconfig = () => `apiVersion: v1
kind: Config
clusters:
  - name: a
    cluster:
      server: https://10.88.0.10:6443
      certificate-authority-data: ${Buffer.from(ca).toString('base64')}
users: [{ name: a, user: { token: a } }]
contexts: [{ name: a, context: { cluster: a, user: a } }]
current-context: a
`;

it('connects to the address itself where an API server answers, and runs nothing on machines', async () => {
  vi.mocked(probeTls).mockImplementation(async ({ host }) => {
    if (host !== '10.88.0.13') throw new Error('no answer');
  });
  expect(await apiRouteTo(ctx, fleetOf(), CP1, ca)).toEqual(CP1);
  expect(ran).toEqual([]);
});

it('never looks for another way to machines that quorate has created', async () => {
  expect(await apiRouteTo(ctx, fleetOf({} as MachineProvider), CP1, ca)).toEqual(CP1);
  expect(probeTls).not.toHaveBeenCalled();
});

it("talks to the API over SSH, and checks the server's certificate", async () => {
  const fleet = fleetOf();
  const kube = await connectKube(ctx, fleet);
  expect(kube.server).toBe('https://10.88.0.10:6443');
  expect(await kube.request('read the version', '/version')).toEqual({ gitVersion: 'v1.36.3' });
  // More than sshd allows at once.
  const lists = await Promise.all(Array.from({ length: 20 }, () => kube.list('DaemonSet')));
  expect(lists.map(({ items }) => items)).toEqual(Array(20).fill([]));
  expect(new Set(sockets).size).toBeLessThan(sockets.length);
  const { certificate: other } = await createCa('kubernetes', Date.now());
  expect(await probeApiServer(ctx, fleet, CP1, other)).toMatchObject({ ready: false });
});

it('goes to an API server through its own machine, and to the endpoint through a worker that answers', async () => {
  const fleet = fleetOf();
  await needsTunnel(ctx, fleet);
  ran = [];
  unreachable.add('w1');
  expect(await probeApiServer(ctx, fleet, CP1, ca)).toEqual({ ready: true });
  expect(await probeApiServer(ctx, fleet, spec.endpoint, ca)).toEqual({ ready: true });
  expect(await probeApiServer(ctx, fleet, spec.endpoint, ca)).toEqual({ ready: true });
  expect(ran.filter((line) => line.includes('socat - ')).map((line) => line.split(',')[0])).toEqual([
    'cp1: socat - TCP:10.88.0.11:6443',
    'w1: socat - TCP:10.88.0.10:6443',
    'w2: socat - TCP:10.88.0.10:6443',
    'w2: socat - TCP:10.88.0.10:6443',
  ]);
});

it('uses a public endpoint directly', async () => {
  vi.mocked(probeTls).mockImplementation(async ({ host }) => {
    if (host !== spec.endpoint.host) throw new Error('no answer');
  });
  const fleet = fleetOf();
  expect(await apiRouteTo(ctx, fleet, spec.endpoint, ca)).toMatchObject({ host: '10.88.0.10', port: 6443 });
  expect(await apiRouteTo(ctx, fleet, CP1, ca)).toMatchObject({ host: '127.0.0.1', servername: 'kubernetes' });
});

it('says why a machine could not connect', async () => {
  const fleet = fleetOf();
  expect(await needsTunnel(ctx, fleet)).toBe(true);
  isServing = false;
  expect(await probeApiServer(ctx, fleet, CP1, ca)).toEqual({ ready: false, detail: 'connection refused' });
});

it('decides nothing while no API server answers anywhere', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const fleet = fleetOf();
  isServing = false;
  expect(await needsTunnel(ctx, fleet)).toBe(false);
  isServing = true;
  expect(await needsTunnel(ctx, fleet)).toBe(false);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(await needsTunnel(ctx, fleet)).toBe(true);
});

it('gives kubectl a port of this host, and the name that the certificate has', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-way-'));
  writeFileSync(join(dir, 'kubectl'), `#!/bin/sh\ncp "$KUBECONFIG" ${dir}/seen\nexit 3\n`);
  chmodSync(join(dir, 'kubectl'), 0o755);
  vi.stubEnv('PATH', `${dir}:${process.env.PATH}`);
  vi.stubEnv('QUORATE_CACHE_DIR', dir);
  vi.mocked(openFleet).mockImplementation(() => fleetOf());
  expect(await kubectl(ctx, spec, ['get', 'nodes'])).toBe(3);
  const [{ cluster }] = parse(readFileSync(join(dir, 'seen'), 'utf8')).clusters;
  expect(cluster).toMatchObject({
    server: expect.stringMatching(/^https:\/\/127\.0\.0\.1:\d+$/),
    'tls-server-name': 'kubernetes',
  });
  rmSync(dir, { recursive: true });
});
