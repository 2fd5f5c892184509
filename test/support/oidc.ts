// An OIDC provider at this host's address in the cluster's network: an https server with keys and tokens for users.
import { generateKeyPairSync, type KeyObject, sign } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { addressOf } from './cli.ts';

const HOST = addressOf(1);
/** Fixed, because cluster.yaml names it before the cluster's network exists. */
const PORT = 18_443;
const KEY_ID = 'test';
const HOUR_S = 3_600;

export interface OidcProvider {
  readonly issuer: string;
  /** PEM, for issuer.certificateAuthority. */
  readonly ca: string;
  /** A token for the audience `kubernetes` with this claim `email`. */
  tokenFor(email: string): string;
  /** Needs the cluster's network. Idempotent. */
  listen(): Promise<void>;
  close(): void;
}

export async function makeOidcProvider(): Promise<OidcProvider> {
  const { key, certificate } = await selfSigned();
  const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const answers: Record<string, object> = {
    '/keys': { keys: [{ ...publicKey.export({ format: 'jwk' }), kid: KEY_ID, use: 'sig', alg: 'RS256' }] },
  };
  const server = createServer({ key, cert: certificate }, ({ url = '' }, response) => {
    response.setHeader('content-type', 'application/json');
    response.statusCode = answers[url] === undefined ? 404 : 200;
    response.end(JSON.stringify(answers[url] ?? {}));
  });
  const issuer = `https://${HOST}:${PORT}`;
  answers['/.well-known/openid-configuration'] = {
    issuer,
    jwks_uri: `${issuer}/keys`,
    response_types_supported: ['id_token'],
    subject_types_supported: ['public'],
    id_token_signing_alg_values_supported: ['RS256'],
  };
  return {
    issuer,
    ca: certificate,
    tokenFor: (email) => token(privateKey, { iss: issuer, aud: 'kubernetes', sub: email, email, email_verified: true }),
    listen: async () => {
      if (!server.listening) await once(server.listen(PORT, HOST), 'listening');
    },
    close: () => server.close(),
  };
}

function token(key: KeyObject, claims: object): string {
  const now = Math.floor(Date.now() / 1000);
  const parts = [
    { alg: 'RS256', typ: 'JWT', kid: KEY_ID },
    { ...claims, iat: now, exp: now + HOUR_S },
  ];
  const text = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  return `${text}.${sign('sha256', Buffer.from(text), key).toString('base64url')}`;
}

async function selfSigned(): Promise<{ readonly key: string; readonly certificate: string }> {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-oidc-'));
  const [keyFile, file] = [join(directory, 'key.pem'), join(directory, 'cert.pem')];
  const subject = ['-subj', '/CN=login', '-addext', `subjectAltName=IP:${HOST}`];
  const kind = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-days', '1'];
  try {
    await execa('openssl', ['req', '-x509', ...kind, ...subject, '-keyout', keyFile, '-out', file]);
    return { key: await readFile(keyFile, 'utf8'), certificate: await readFile(file, 'utf8') };
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
