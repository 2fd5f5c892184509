import { randomInt } from 'node:crypto';
import type { Context } from '../../core/context.ts';
import type { KubeObject } from '../object.ts';

export const TOKEN_GROUP = 'system:bootstrappers:kubeadm:default-node-token';

export interface BootstrapToken {
  /** Six of [a-z0-9]. */
  readonly id: string;
  /** Sixteen of [a-z0-9]: 82 bits. */
  readonly secret: string;
}

const ALPHABET = 'abcdefghijklmnopqrstuvwxyz0123456789';

/** See kubernetes.io, "Authenticating with Bootstrap Tokens". */
export function newBootstrapToken(ctx?: Pick<Context, 'redactor'>): BootstrapToken {
  const token = { id: randomText(6), secret: randomText(16) };
  ctx?.redactor.add(token.secret);
  return token;
}

export function formatBootstrapToken({ id, secret }: BootstrapToken): string {
  return `${id}.${secret}`;
}

function randomText(length: number): string {
  return Array.from({ length }, () => ALPHABET[randomInt(ALPHABET.length)]).join('');
}

/** Never log it. Kubernetes deletes it after `expiresAt`. */
export function bootstrapTokenSecret(token: BootstrapToken, expiresAt: Date, description?: string): KubeObject {
  const data = {
    'token-id': token.id,
    'token-secret': token.secret,
    ...(description === undefined ? {} : { description }),
    // RFC 3339 without fractions of a second.
    expiration: `${expiresAt.toISOString().slice(0, 19)}Z`,
    'usage-bootstrap-authentication': 'true',
    'usage-bootstrap-signing': 'true',
    'auth-extra-groups': TOKEN_GROUP,
  };
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: `bootstrap-token-${token.id}`, namespace: 'kube-system' },
    type: 'bootstrap.kubernetes.io/token',
    data: Object.fromEntries(Object.entries(data).map(([key, value]) => [key, Buffer.from(value).toString('base64')])),
  };
}
