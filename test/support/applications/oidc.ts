// An OIDC provider at this host's address in the cluster's network: an https server with keys and tokens for users.
import { createHash, generateKeyPairSync, type KeyObject, randomUUID, sign } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:https';
import { text as readText } from 'node:stream/consumers';
import { addressOf } from '../cli.ts';
import { selfSigned } from './self-signed.ts';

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
  const { key, certificate } = await selfSigned(HOST);
  const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const answers: Record<string, object> = {
    '/keys': { keys: [{ ...publicKey.export({ format: 'jwk' }), kid: KEY_ID, use: 'sig', alg: 'RS256' }] },
  };
  const issuer = `https://${HOST}:${PORT}`;
  const issue = (claims: object) => token(privateKey, { iss: issuer, hd: 'example.com', ...claims });
  const logins = new Map<string | null, URLSearchParams>();
  const server = createServer({ key, cert: certificate }, async (request, response) => {
    const { pathname, searchParams: query } = new URL(request.url ?? '', issuer);
    if (pathname === '/authorize') {
      const back = new URLSearchParams({ code: randomUUID(), state: query.get('state') ?? '' });
      logins.set(back.get('code'), query);
      response.writeHead(302, { location: `${query.get('redirect_uri')}?${back}` }).end();
      return;
    }
    const form = new URLSearchParams(await readText(request));
    const claims = pathname === '/token' ? claimsOf(logins.get(form.get('code')), form) : undefined;
    const answer = claims
      ? { token_type: 'Bearer', access_token: 'unused', id_token: issue(claims) }
      : answers[pathname];
    response.writeHead(answer ? 200 : 404, { 'content-type': 'application/json' }).end(JSON.stringify(answer ?? {}));
  });
  answers['/.well-known/openid-configuration'] = {
    issuer,
    jwks_uri: `${issuer}/keys`,
    authorization_endpoint: `${issuer}/authorize`,
    token_endpoint: `${issuer}/token`,
    code_challenge_methods_supported: ['S256'],
    response_types_supported: ['code', 'id_token'],
    subject_types_supported: ['public'],
    id_token_signing_alg_values_supported: ['RS256'],
  };
  return {
    issuer,
    ca: certificate,
    tokenFor: (email) => issue({ aud: 'kubernetes', sub: email, email, email_verified: true }),
    listen: async () => {
      if (!server.listening) await once(server.listen(PORT, HOST), 'listening');
    },
    close: () => server.close(),
  };
}

/** Every browser is signed in as alice. Undefined unless the client passes PKCE. */
function claimsOf(login: URLSearchParams | undefined, form: URLSearchParams): object | undefined {
  const verifier = form.get('code_verifier') ?? '';
  if (login?.get('code_challenge') !== createHash('sha256').update(verifier).digest('base64url')) return undefined;
  const scopes = login.get('scope')?.split(' ') ?? [];
  return {
    aud: login.get('client_id'),
    nonce: login.get('nonce'),
    sub: 'alice',
    ...(scopes.includes('email') && { email: 'alice@example.com', email_verified: true }),
    ...(scopes.includes('groups') && { groups: ['admins'] }),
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
