// A replica of upstream's servers, behind a proxy on loopback. The test file mocks the compiler and the trust roots.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeEach, vi } from 'vitest';
import { buildSource } from '../../../../src/artifacts/build/index.ts';
import { allArtifacts, requiredArtifacts } from '../../../../src/artifacts/catalog.ts';
import { listArtifacts } from '../../../../src/artifacts/list.ts';
import type { Lock } from '../../../../src/artifacts/lock.ts';
import { goArch } from '../../../../src/artifacts/platform.ts';
import { pullArtifacts } from '../../../../src/artifacts/pull.ts';
import { trustedRoot } from '../../../../src/artifacts/signatures/trusted-root.ts';
import type { Artifact } from '../../../../src/artifacts/types.ts';
import { sleep } from '../../../../src/core/time/wait.ts';
import { demoSpec } from '../../../../src/spec/init.ts';
import type { RegistriesSpec } from '../../../../src/spec/types.ts';
import { startProxy, startTlsServer } from '../../../helpers/artifacts/downloads.ts';
import { publish } from '../../../helpers/replica/publish.ts';
import { HOSTS, replicaListener } from '../../../helpers/replica/server.ts';
import { fakeSource } from './fake-source.ts';
import { recordingContext, useSandbox } from './sandbox.ts';

export const VERSION = 'v1.36.3';
/** Manifests are pinned, so the replica cannot invent them: addons/upstream-manifests has the real ones. */
export const SPEC = { ...demoSpec(), kubernetesVersion: VERSION, services: undefined, storage: undefined };
export const REQUIRED = requiredArtifacts(SPEC);
export const KUBECTL = `https://dl.k8s.io/release/${VERSION}/bin/linux/${goArch()}/kubectl`;
export const PAUSE = 'https://registry.k8s.io/v2/pause';
export const PINNED = { ...SPEC, versions: { runc: 'v1.5.4', containerd: 'v2.4.3', etcd: 'v3.6.18' } };
export const NO_LOCK: Lock = { files: {}, images: {} };
const INSIDE_IMAGES = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kube-proxy', 'coredns'];

export const dir = mkdtempSync(join(tmpdir(), 'quorate-replica-'));
export const { routes, root, runcKey, put } = await publish(dir, {
  kubernetesVersion: VERSION,
  versions: PINNED.versions,
  artifacts: [
    ...allArtifacts(VERSION),
    ...[...INSIDE_IMAGES, 'prometheus', 'alertmanager', 'traefik'].map(
      (name) => ({ kind: 'binary', name, version: '', installPath: '' }) as const,
    ),
  ],
  binary: ({ name }, architecture) => Buffer.from(`${name} for ${architecture}`),
});

interface Replica {
  requests: string[];
  onRequest: (url: string) => void;
  isCut: (url: string) => boolean;
  isReachable: (host: string) => boolean;
  /** Replaces every response of a host. */
  statusFor: (host: string) => number | undefined;
  compiler: ReturnType<typeof fakeSource>;
}

/** Reset before each test. */
export const replica = {} as Replica;
export const published = new Map(routes);
const listener = replicaListener(routes, (url) => {
  replica.requests.push(url);
  replica.onRequest(url);
});
export const server = await startTlsServer(HOSTS, dir, (request, response) => {
  const status = replica.statusFor(request.headers.host ?? '');
  if (status !== undefined) return response.writeHead(status).end();
  return replica.isCut(decodeURIComponent(request.url ?? '')) ? request.socket.destroy() : listener(request, response);
});
const proxy = await startProxy(server, { answer: (asked) => (replica.isReachable(asked) ? undefined : 403) });

export const sandbox = useSandbox();
beforeEach(() => {
  routes.clear();
  for (const [url, path] of published) routes.set(url, path);
  [replica.requests, replica.onRequest, replica.isCut, replica.isReachable] = [[], () => {}, () => false, () => true];
  replica.statusFor = () => undefined;
  replica.compiler = fakeSource('build', 'everything');
  vi.mocked(buildSource).mockReturnValue(replica.compiler);
  vi.mocked(sleep).mockResolvedValue();
  vi.mocked(trustedRoot).mockReturnValue(root);
  vi.stubEnv('HTTPS_PROXY', `http://127.0.0.1:${proxy.port}`).stubEnv('SSL_CERT_FILE', server.caFile);
  vi.stubEnv('NO_PROXY', 'none.test');
});
afterEach(() => vi.unstubAllEnvs());
afterAll(async () => {
  await Promise.all([proxy.close(), server.close()]);
  rmSync(dir, { recursive: true });
});

export const named = (...names: string[]): readonly Artifact[] => REQUIRED.filter(({ name }) => names.includes(name));
export const urlsLike = (pattern: RegExp): readonly string[] => [...routes.keys()].filter((url) => pattern.test(url));

export async function pull(artifacts: readonly Artifact[], registries?: RegistriesSpec) {
  const { ctx, events } = recordingContext();
  await pullArtifacts(ctx, artifacts, { registries });
  const listed = await listArtifacts(artifacts);
  const warnings = events.flatMap((event) => (event.code === 'warning' ? [event.data.text] : []));
  return { listed, sources: listed.map(({ source }) => source), warnings };
}

export function replaceClaims(): void {
  for (const url of urlsLike(/\/pause\/blobs\//))
    if (readFileSync(routes.get(url) ?? '', 'utf8').includes('docker-manifest-digest')) put(url, '{}');
}
