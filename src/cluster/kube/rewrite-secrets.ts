// Writes every Secret again without changes, so that the API server encrypts it with its newest key.

import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { V1Secret } from './api-types.ts';
import { httpStatus, type KubeClient } from './client.ts';
import { paginate } from './pages.ts';

/** A Secret can be as large as a mebibyte, and a page is one JSON text in memory. */
const PAGE = 50;
/** Enough to keep etcd busy, but few compared with the cluster's own requests. */
const CONCURRENCY = 4;
/** A conflict means that another client wrote the Secret, already with the new key. A retry resolves it. */
const ATTEMPTS = 5;
const CONFLICT = 409;
const NOT_FOUND = 404;

/** Returns the number of Secrets. Throws API_UNREACHABLE, KUBE_FAILED, ABORTED. */
export async function rewriteSecrets(ctx: Context, connect: () => Promise<KubeClient>): Promise<number> {
  let count = 0;
  const pages = paginate(async (after) => (await connect()).list('Secret', { limit: PAGE, continue: after }));
  for await (const { items } of pages) {
    const kube = await connect();
    await mapLimit(items, CONCURRENCY, (secret) => rewrite(kube, secret));
    count += items.length;
    throwIfAborted(ctx);
  }
  return count;
}

async function rewrite(kube: KubeClient, seen: V1Secret): Promise<void> {
  const { name = '', namespace = '' } = seen.metadata ?? {};
  const about = { name, namespace };
  let body = seen;
  for (let attempt = 1; ; attempt++) {
    try {
      await kube.replace(`rewrite Secret ${namespace}/${name}`, 'Secret', about, body, { isIdempotent: true });
      return;
    } catch (error) {
      if (httpStatus(error) === NOT_FOUND) return;
      if (httpStatus(error) !== CONFLICT || attempt >= ATTEMPTS) throw error;
    }
    try {
      body = await kube.get('Secret', about);
    } catch (error) {
      if (httpStatus(error) === NOT_FOUND) return;
      throw error;
    }
  }
}
