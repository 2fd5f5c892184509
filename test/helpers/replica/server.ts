// Upstream's servers, with their redirects and tokens. publish.ts makes what they serve.
import { createReadStream, statSync } from 'node:fs';
import type { RequestListener } from 'node:http';

/** Paths of files by URL. */
export type Routes = Map<string, string>;

const ASSETS = 'release-assets.githubusercontent.com';
const MANIFESTS = 'region-docker.pkg.dev';
const LAYERS = 'layers.storage.test';
const STORAGE: readonly string[] = [ASSETS, MANIFESTS, LAYERS];
const WITH_TOKEN: readonly string[] = ['ghcr.io', 'quay.io', 'registry-1.docker.io'];
export const MIRRORS = ['first.mirror.test', 'second.mirror.test'] as const;
export const HOSTS: readonly string[] = [
  'dl.k8s.io',
  'get.helm.sh',
  'github.com',
  'registry.k8s.io',
  ...WITH_TOKEN,
  ...STORAGE,
  ...MIRRORS,
];

/** `onRequest` gets the URL of every request that is not for storage. */
export function replicaListener(routes: Routes, onRequest: (url: string) => void = () => {}): RequestListener {
  return ({ url = '', headers }, response) => {
    const { host, origin, pathname, searchParams } = new URL(url, `https://${headers.host}`);
    const isStorage = STORAGE.includes(host);
    const wanted = isStorage ? (searchParams.get('for') ?? '') : origin + pathname;
    if (!isStorage) onRequest(wanted);
    if (isStorage && headers.authorization !== undefined) return response.writeHead(400).end();
    if (WITH_TOKEN.includes(host)) {
      if (pathname === '/token') return response.end(JSON.stringify({ token: host }));
      const challenge = { 'www-authenticate': `Bearer realm="${origin}/token",service="${host}"` };
      if (headers.authorization !== `Bearer ${host}`) return response.writeHead(401, challenge).end();
    }
    const storage = storageOf(host, pathname);
    if (storage !== undefined) {
      const location = `https://${storage}/object?for=${encodeURIComponent(wanted)}`;
      return response.writeHead(host === 'github.com' ? 302 : 307, { location }).end();
    }
    const path = routes.get(wanted);
    if (path === undefined) return response.writeHead(404).end();
    const start = Number(/^bytes=(\d+)-$/.exec(headers.range ?? '')?.[1] ?? 0);
    response.writeHead(start === 0 ? 200 : 206, { 'content-length': statSync(path).size - start });
    return createReadStream(path, { start }).pipe(response);
  };
}

function storageOf(host: string, path: string): string | undefined {
  if (host === 'github.com') return ASSETS;
  if (host === 'registry.k8s.io') return path.includes('/blobs/') ? LAYERS : MANIFESTS;
  return WITH_TOKEN.includes(host) && path.includes('/blobs/') ? LAYERS : undefined;
}
