// Registries on the loopback of a network namespace, all behind TLS and with the images of one real registry:
// tokens.test wants a token, which it gives for a login; basic.test wants the login itself; upstream's names are open.
// Ends with its standard input. Usage: servers.ts DIR
import { appendFileSync } from 'node:fs';
import http from 'node:http';
import { join } from 'node:path';
import { startDockerRegistry } from '../../helpers/artifacts/docker-registry.ts';
import { startNameServer, startTlsServer } from '../../helpers/artifacts/downloads.ts';
import { remoteImage } from '../../helpers/artifacts/registry.ts';

const dir = process.argv[2] ?? '';
const CREDENTIAL = `Basic ${Buffer.from('ops:s3cret').toString('base64')}`;

const registry = await startDockerRegistry(dir, 5000, 'https://tokens.test/token');
const files = (architecture: string) => [{ name: 'program', mode: 0o755, content: architecture }];
const image = await remoteImage('oci', [{ name: 'etc/hostname', mode: 0o644, content: 'x\n' }], files);
for (const name of ['k8s/pause:3.10.2', 'pause:3.10.2', 'library/nginx:1']) await registry.push(name, image);

const answer: http.RequestListener = (request, response): void => {
  const { url = '', headers, method } = request;
  const { pathname, searchParams } = new URL(url, 'https://x');
  const host = headers.host ?? '';
  const { authorization = '' } = headers;
  const refuse = (challenge: string): void => {
    response.writeHead(401, { 'www-authenticate': challenge }).end();
  };
  appendFileSync(join(dir, 'requests.log'), `${method} ${host}${pathname} ${authorization.split(' ')[0] || 'none'}\n`);
  if (pathname === '/token') {
    if (authorization !== CREDENTIAL) refuse('Basic realm="tokens"');
    else response.end(JSON.stringify({ token: registry.token(searchParams.get('scope') ?? '') }));
    return;
  }
  if (host === 'basic.test' && authorization !== CREDENTIAL) {
    refuse('Basic realm="basic"');
    return;
  }
  const name = /^\/v2\/(.+)\/(?:manifests|blobs)\//.exec(pathname)?.[1] ?? '';
  const own = host === 'tokens.test' ? authorization : `Bearer ${registry.token(`repository:${name}:pull`)}`;
  const forwarded = { ...headers, ...(own === '' ? {} : { authorization: own }) };
  http
    .request(`${registry.url}${url}`, { method, headers: forwarded }, (found) => {
      response.writeHead(found.statusCode ?? 500, found.headers);
      found.pipe(response);
    })
    .end();
};
await startTlsServer(['tokens.test', 'basic.test', 'registry.k8s.io', 'registry-1.docker.io'], dir, answer, 443);
await startNameServer(false, '127.0.0.3', 53);

process.stdin.on('end', () => {
  registry.close();
  process.exit(0);
});
process.stdin.resume();
process.stdout.write('ready\n');
