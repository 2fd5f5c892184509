// A real etcd and API server, and on request scheduler and controllers, in a network namespace that has only loopback.
// There is no kubelet: tests write Nodes and the status of pods themselves.

import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import https from 'node:https';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { rehearsalPrograms } from '../../src/artifacts/catalog.ts';
import { pullArtifacts } from '../../src/artifacts/pull.ts';
import { createKubeClient, type KubeClient } from '../../src/cluster/kube/client.ts';
import type { Context } from '../../src/core/context.ts';
import { type BackgroundProcess, startBackground } from '../../src/core/processes/background.ts';
import { createCa, type KeyPair, loadCa } from '../../src/pki/certificate.ts';
import { renderKubeconfig } from '../../src/pki/kubeconfig.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../src/spec/versions/releases.ts';
import { recordingContext } from '../helpers/context.ts';
import { until } from '../support/wait.ts';

export const PORT = 6443;

export interface ControlPlane {
  /** Private, and removed by `stop`. */
  readonly directory: string;
  /** PEM. */
  readonly ca: string;
  /** In system:masters. */
  readonly admin: KeyPair;
  /** The admin's file, for https://127.0.0.1:6443 inside the namespace. The server also listens on ::1. */
  readonly kubeconfig: string;
  /** An argv prefix that enters the namespace. */
  readonly under: readonly string[];
  /** As the admin. PATCH is a merge patch. Throws for a status other than 2xx. */
  request<T = unknown>(method: string, path: string, body?: unknown): Promise<T>;
  startScheduler(): Promise<BackgroundProcess>;
  /** Without `--controllers`: all but the one that watches the heartbeats of nodes. */
  startControllers(...flags: readonly string[]): Promise<BackgroundProcess>;
  stop(): Promise<void>;
}

export interface ControlPlaneOptions {
  /** Default: a new root. */
  readonly ca?: KeyPair;
  /** More flags for the API server. It may write the files that they name into the directory. */
  readonly flags?: (directory: string) => Promise<readonly string[]> | readonly string[];
}

/** Holds the namespace, and lets the test in through a Unix socket. */
const RELAY = `const net = require('node:net'), [socket, pidFile] = process.argv.slice(1);
net.createServer((outside) => {
  const inside = net.connect({ port: ${PORT}, host: '127.0.0.1', noDelay: true });
  for (const [from, to] of [[outside, inside], [inside, outside]]) from.on('error', () => to.destroy()).pipe(to);
}).listen(socket, () => require('node:fs').writeFileSync(pidFile, String(process.pid)));`;

async function binaries(): Promise<Record<string, string>> {
  const wanted = rehearsalPrograms(DEFAULT_KUBERNETES_VERSION).flatMap((one) => {
    if (one.name === 'kube-apiserver')
      return [one, { ...one, name: 'kube-scheduler' }, { ...one, name: 'kube-controller-manager' }];
    return one.name === 'etcd' ? [one] : [];
  });
  const cached = await pullArtifacts(recordingContext(), wanted);
  return Object.fromEntries(cached.map(({ artifact, path }) => [artifact.name, path]));
}

async function writeCredentials(
  directory: string,
  given?: KeyPair,
): Promise<Pick<ControlPlane, 'ca' | 'admin' | 'kubeconfig'>> {
  const now = Date.now();
  const ca = given ?? (await createCa('test-ca', now));
  const issue = await loadCa(ca);
  const ttlMs = 365 * 86_400_000;
  const sans = ['127.0.0.1', '::1', 'localhost'];
  const server = await issue({ commonName: 'kube-apiserver', organizations: [], sans, usages: ['server'], ttlMs }, now);
  const admin = await issue(
    { commonName: 'admin', organizations: ['system:masters'], sans: [], usages: ['client'], ttlMs },
    now,
  );
  const kubeconfig = renderKubeconfig({
    cluster: 'test',
    user: 'admin',
    server: `https://127.0.0.1:${PORT}`,
    caBundle: ca.certificate,
    credentials: { pair: admin },
  });
  const files = {
    'ca.crt': ca.certificate,
    'server.crt': server.certificate,
    'server.key': server.privateKey,
    'admin.conf': kubeconfig,
  };
  for (const [name, content] of Object.entries(files)) await writeFile(join(directory, name), content, { mode: 0o600 });
  return { ca: ca.certificate, admin, kubeconfig: join(directory, 'admin.conf') };
}

const CLIENT_FLAGS = ['--leader-elect=false', '--secure-port=0', '--kube-api-qps=1000', '--kube-api-burst=1000'];

function apiServerFlags(directory: string): string[] {
  return [
    '--bind-address=::',
    '--advertise-address=127.0.0.1',
    `--secure-port=${PORT}`,
    '--endpoint-reconciler-type=none',
    '--etcd-servers=http://127.0.0.1:2379',
    `--client-ca-file=${directory}/ca.crt`,
    `--tls-cert-file=${directory}/server.crt`,
    `--tls-private-key-file=${directory}/server.key`,
    `--service-account-key-file=${directory}/server.key`,
    `--service-account-signing-key-file=${directory}/server.key`,
    '--service-account-issuer=https://kubernetes.default.svc',
    '--service-cluster-ip-range=10.96.0.0/16',
    '--authorization-mode=RBAC',
    '--allow-privileged',
    // These two wait for controllers.
    '--disable-admission-plugins=ServiceAccount,TaintNodesByCondition',
  ];
}

function requester(socketPath: string, agent: https.Agent): ControlPlane['request'] {
  return (method, path, body) =>
    new Promise((resolve, reject) => {
      const headers = { 'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json' };
      const payload = body === undefined ? '' : JSON.stringify(body);
      const options = { socketPath, servername: 'localhost', method, path, agent };
      const request = https.request(
        { ...options, headers: { ...headers, 'content-length': Buffer.byteLength(payload) } },
        (response) => {
          const chunks: Buffer[] = [];
          response.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', reject);
          response.on('end', () => {
            const text = Buffer.concat(chunks).toString();
            if ((response.statusCode ?? 500) >= 300)
              reject(new Error(`${method} ${path}: HTTP ${response.statusCode}: ${text}`));
            else resolve(response.headers['content-type']?.includes('json') ? JSON.parse(text) : text);
          });
        },
      );
      request.on('error', reject).end(payload);
    });
}

export async function startControlPlane({ flags, ca: given }: ControlPlaneOptions = {}): Promise<ControlPlane> {
  const paths = await binaries();
  const directory = await mkdtemp(join(tmpdir(), 'quorate-assess-'));
  const credentials = await writeCredentials(directory, given);
  const { ca, admin, kubeconfig } = credentials;
  const agent = new https.Agent({
    keepAlive: true,
    maxSockets: 16,
    ca,
    allowPartialTrustChain: true,
    cert: admin.certificate,
    key: admin.privateKey,
  });
  const running: BackgroundProcess[] = [];
  const start = async (name: string, argv: readonly string[]) => {
    running.unshift(await startBackground(recordingContext(), join(directory, 'run'), name, argv));
    return running[0] as BackgroundProcess;
  };
  const stop = async () => {
    agent.destroy();
    for (const one of running) await one.stop();
    await rm(directory, { recursive: true, force: true });
  };
  const ready = async (what: string, probe: () => Promise<unknown>) => {
    await until(what, async () => running.find((one) => one.failure()) ?? ((await probe()) || undefined));
    const failed = running.find((one) => one.failure());
    if (failed) throw new Error(`${failed.name}: ${failed.failure()}\n${await failed.lastWords()}`);
  };
  try {
    const [socket, pidFile] = [join(directory, 'api.sock'), join(directory, 'pid')];
    const withLoopback = ['unshare', '--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh'];
    await start('relay', [...withLoopback, process.execPath, '-e', RELAY, socket, pidFile]);
    await ready('the namespace exists', () => readFile(pidFile, 'utf8'));
    const under = ['nsenter', `--net=/proc/${await readFile(pidFile, 'utf8')}/ns/net`];
    await start('etcd', [
      ...under,
      paths.etcd ?? '',
      `--data-dir=${directory}/etcd`,
      '--unsafe-no-fsync',
      '--log-level=error',
    ]);
    await start('kube-apiserver', [
      ...under,
      paths['kube-apiserver'] ?? '',
      ...apiServerFlags(directory),
      ...((await flags?.(directory)) ?? []),
    ]);
    const request = requester(socket, agent);
    await ready('the API server is ready', () => request('GET', '/readyz'));
    const scheduler = [`--kubeconfig=${kubeconfig}`, ...CLIENT_FLAGS];
    const startScheduler = () => start('kube-scheduler', [...under, paths['kube-scheduler'] ?? '', ...scheduler]);
    const manager = [...under, paths['kube-controller-manager'] ?? '', ...scheduler];
    const startControllers = (...more: readonly string[]) => {
      const which = more.some((flag) => flag.startsWith('--controllers=')) ? [] : ['--controllers=*,-nodelifecycle'];
      return start('kube-controller-manager', [...manager, ...which, ...more]);
    };
    return { directory, ...credentials, under, request, startScheduler, startControllers, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** quorate's own client, through a port of this host. */
export async function clientOf(ctx: Context, { directory, ca, admin }: ControlPlane): Promise<KubeClient> {
  const relay = createServer({ noDelay: true }, (outside) => {
    const inside = connect(join(directory, 'api.sock')).on('error', () => outside.destroy());
    outside.on('error', () => inside.destroy());
    outside.pipe(inside).pipe(outside);
  });
  await once(relay.listen(0, '127.0.0.1').unref(), 'listening');
  const server = `https://127.0.0.1:${(relay.address() as AddressInfo).port}`;
  return createKubeClient(ctx, { server, ca, cert: admin.certificate, key: admin.privateKey });
}
