// Bootstrap tokens: Secrets of type bootstrap.kubernetes.io/token in kube-system, in the form that kubeadm reads and
// writes.

import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { type BootstrapToken, bootstrapTokenSecret, newBootstrapToken } from '../../../node/kubelet/bootstrap-token.ts';
import type { V1Secret } from '../api-types.ts';
import { httpStatus, type KubeClient } from '../client.ts';
import { applyObject } from '../objects.ts';

const NAMESPACE = 'kube-system';
const TOKEN_TYPE = 'bootstrap.kubernetes.io/token';
/** The name of a token's Secret, before its ID. */
export const TOKEN_PREFIX = 'bootstrap-token-';
const USAGE_PREFIX = 'usage-bootstrap-';

/** A bootstrap token without its secret. */
export interface TokenInfo {
  /** The public part: six of [a-z0-9]. */
  readonly id: string;
  /** Milliseconds since the Unix epoch; absent: it does not expire. */
  readonly expiresMs?: number;
  /** What it may do: `authentication` (as a joining node), `signing` (cluster-info). */
  readonly usages: readonly string[];
  /** Groups of clients that present it. */
  readonly groups: readonly string[];
  readonly description?: string;
}

/**
 * Creates a token that lets nodes join for `ttlMs`. Its secret is redacted, so only the caller can show it. Throws
 * KUBE_FAILED, API_UNREACHABLE.
 */
export async function createToken(
  ctx: Context,
  kube: KubeClient,
  options: { readonly ttlMs: number; readonly description?: string },
): Promise<{ readonly token: BootstrapToken; readonly expiresMs: number }> {
  const token = newBootstrapToken(ctx);
  // The Secret holds whole seconds.
  const expiresMs = Math.floor((Date.now() + options.ttlMs) / 1000) * 1000;
  await applyObject(kube, bootstrapTokenSecret(token, new Date(expiresMs), options.description));
  return { token, expiresMs };
}

/** All bootstrap tokens, sorted by expiry. Throws KUBE_FAILED, API_UNREACHABLE. */
export async function listTokens(kube: KubeClient): Promise<readonly TokenInfo[]> {
  const secrets = await kube.list('Secret', { namespace: NAMESPACE, fieldSelector: `type=${TOKEN_TYPE}` });
  const never = Number.MAX_SAFE_INTEGER;
  return secrets.items.map(tokenInfo).sort((a, b) => (a.expiresMs ?? never) - (b.expiresMs ?? never));
}

function tokenInfo({ data = {} }: V1Secret): TokenInfo {
  const text = (key: string) => Buffer.from(data[key] ?? '', 'base64').toString();
  const expiresMs = Date.parse(text('expiration'));
  const usages = Object.keys(data).filter((key) => key.startsWith(USAGE_PREFIX) && text(key) === 'true');
  const description = text('description');
  return {
    id: text('token-id'),
    ...(Number.isNaN(expiresMs) ? {} : { expiresMs }),
    usages: usages.map((key) => key.slice(USAGE_PREFIX.length)).sort(),
    groups: text('auth-extra-groups')
      .split(',')
      .filter((group) => group !== ''),
    ...(description === '' ? {} : { description }),
  };
}

/** Throws TOKEN_NOT_FOUND, KUBE_FAILED, API_UNREACHABLE. */
export async function revokeToken(kube: KubeClient, id: string): Promise<void> {
  try {
    await kube.delete(`revoke bootstrap token ${id}`, 'Secret', {
      namespace: NAMESPACE,
      name: TOKEN_PREFIX + id,
    });
  } catch (error) {
    if (httpStatus(error) !== 404) throw error;
    throw new QuorateError('TOKEN_NOT_FOUND', `there is no bootstrap token with the id ${id}`, { data: { id } });
  }
}
