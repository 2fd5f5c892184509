// All of upstream on the loopback of a network namespace: a real registry behind TLS, name servers of which the first
// is dead, and a proxy. Ends with its standard input. Usage: upstream.ts DIR
import { appendFileSync } from 'node:fs';
import http from 'node:http';
import { join } from 'node:path';
import { imageReference } from '../../../src/artifacts/catalog.ts';
import { startDockerRegistry } from '../../helpers/artifacts/docker-registry.ts';
import { startNameServer, startProxy, startTlsServer } from '../../helpers/artifacts/downloads.ts';
import { remoteImage } from '../../helpers/artifacts/registry.ts';

const dir = process.argv[2] ?? '';
const HOSTS = ['registry.k8s.io', 'ghcr.io'];
const note = (line: string): undefined => {
  appendFileSync(join(dir, 'requests.log'), `${line}\n`);
};

const registry = await startDockerRegistry(dir, 5000, `https://${HOSTS[0]}/token`);
const base = [{ name: 'etc/hostname', mode: 0o644, content: 'upstream\n' }];
for (const name of ['pause', 'metrics-server', 'flannel'] as const) {
  const [, repository = ''] = /^[^/]+\/(.+)$/.exec(imageReference(name, 'v1.36.3')) ?? [];
  const files = (architecture: string) => [{ name, mode: 0o755, content: `${name} for ${architecture}` }];
  await registry.push(repository, await remoteImage(name === 'flannel' ? 'oci' : 'docker', base, files));
}

/** The first request for each manifest is answered with 503. */
const busy = new Set<string>();
const answer: http.RequestListener = (request, response) => {
  const { url = '', headers } = request;
  const { pathname, searchParams } = new URL(url, 'https://registry.k8s.io');
  if (pathname === '/token') {
    response.end(JSON.stringify({ token: registry.token(searchParams.get('scope') ?? '') }));
    return;
  }
  const isBusy = pathname.includes('/manifests/') && !busy.has(pathname);
  busy.add(pathname);
  note(`${headers.host}${pathname}${isBusy ? ' 503' : ''}`);
  if (isBusy) {
    response.writeHead(503).end();
    return;
  }
  http.get(`${registry.url}${url}`, { headers }, (found) => {
    response.writeHead(found.statusCode ?? 500, found.headers);
    found.pipe(response);
  });
};
const server = await startTlsServer(HOSTS, dir, answer, 443);
await startNameServer(true, '127.0.0.2', 53);
await startNameServer(false, '127.0.0.3', 53);
await startProxy(server, { port: 3128, answer: note });

process.stdin.on('end', () => {
  registry.close();
  process.exit(0);
});
process.stdin.resume();
process.stdout.write('ready\n');
