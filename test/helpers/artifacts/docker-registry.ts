// The real registry (github.com/distribution/distribution, Debian's package docker-registry) on loopback. It wants a
// token, which is signed here.
import { execFileSync, spawn } from 'node:child_process';
import { randomUUID, sign, X509Certificate } from 'node:crypto';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { createCa } from '../../../src/pki/certificate.ts';
import { digestOf, type RemoteImage } from './registry.ts';

const SERVICE = 'registry.test';
const ISSUER = 'quorate tests';

export interface DockerRegistry {
  readonly url: string;
  /** A token for a scope, `repository:pause:pull`. */
  token(scope: string): string;
  /** Uploads an image as `repository:tag`. */
  push(name: string, image: RemoteImage): Promise<void>;
  close(): void;
}

/** Where the package has it. */
const PROGRAM = 'usr/bin/docker-registry';

/** Unpacks Debian's package into a directory. Installed, it would listen on all addresses of this host from then on. */
export function unpackDockerRegistry(dir: string): void {
  const run = (program: string, ...args: string[]) => execFileSync(program, args, { cwd: dir, stdio: 'pipe' });
  try {
    run('apt-get', 'download', 'docker-registry');
  } catch {
    run('apt-get', 'update');
    run('apt-get', 'download', 'docker-registry');
  }
  const file = readdirSync(dir).find((name) => name.endsWith('.deb')) ?? '';
  run('dpkg-deb', '--extract', file, '.');
}

/** Starts the registry that was unpacked into `dir`; it says that tokens are given at `realm`. */
export async function startDockerRegistry(dir: string, port: number, realm: string): Promise<DockerRegistry> {
  const { certificate, privateKey } = await createCa(ISSUER, Date.now());
  const bundle = join(dir, 'tokens.pem');
  writeFileSync(bundle, certificate);
  const config = join(dir, 'registry.json');
  writeFileSync(
    config,
    // JSON is YAML too.
    JSON.stringify({
      version: 0.1,
      log: { level: 'error' },
      storage: { filesystem: { rootdirectory: join(dir, 'registry') } },
      http: { addr: `127.0.0.1:${port}`, secret: randomUUID() },
      auth: { token: { realm, service: SERVICE, issuer: ISSUER, rootcertbundle: bundle } },
    }),
  );
  const server = spawn(join(dir, PROGRAM), ['serve', config], { stdio: ['ignore', 'ignore', 'inherit'] });
  const url = `http://127.0.0.1:${port}`;
  const token = (scope: string) => signToken(scope, certificate, privateKey);
  while (!(await fetch(`${url}/v2/`).catch(() => undefined))) {
    if (server.exitCode !== null) throw new Error('docker-registry ended at once');
    await delay(50);
  }
  return { url, token, push: (name, image) => push(url, token, name, image), close: () => server.kill() };
}

/** A JSON Web Token as the registry's documentation describes it ("Token Authentication Implementation"). */
function signToken(scope: string, certificate: string, key: string): string {
  const [type = '', name = '', actions = ''] = scope.split(':');
  const now = Math.floor(Date.now() / 1000);
  const x5c = [new X509Certificate(certificate).raw.toString('base64')];
  const claims = {
    iss: ISSUER,
    sub: '',
    aud: SERVICE,
    exp: now + 300,
    nbf: now - 10,
    iat: now,
    jti: randomUUID(),
    access: [{ type, name, actions: actions.split(',') }],
  };
  const parts = [{ typ: 'JWT', alg: 'ES256', x5c }, claims].map((part) =>
    Buffer.from(JSON.stringify(part)).toString('base64url'),
  );
  const signature = sign('sha256', Buffer.from(parts.join('.')), { key, dsaEncoding: 'ieee-p1363' });
  return [...parts, signature.toString('base64url')].join('.');
}

async function push(url: string, token: (scope: string) => string, name: string, image: RemoteImage): Promise<void> {
  const [repository = '', tag = ''] = name.split(':');
  const authorization = `Bearer ${token(`repository:${repository}:pull,push`)}`;
  const send = async (method: string, place: string, type: string, body?: string | Uint8Array) => {
    const headers = { authorization, 'content-type': type };
    const response = await fetch(place, {
      method,
      headers,
      ...(body === undefined ? {} : { body: Buffer.from(body) }),
    });
    if (!response.ok) throw new Error(`${method} ${place}: ${response.status} ${await response.text()}`);
    return response;
  };
  for (const blob of image.blobs) {
    const upload = await send('POST', `${url}/v2/${repository}/blobs/uploads/`, 'application/octet-stream');
    const place = new URL(upload.headers.get('location') ?? '', url);
    place.searchParams.set('digest', digestOf(blob));
    await send('PUT', place.href, 'application/octet-stream', blob);
  }
  for (const { type, text } of Object.values(image.manifests)) {
    await send('PUT', `${url}/v2/${repository}/manifests/${digestOf(text)}`, type, text);
  }
  await send('PUT', `${url}/v2/${repository}/manifests/${tag}`, image.index.type, image.index.text);
}
