// The writes of a restore, and what their refusals mean.
import { httpStatus, type KubeClient } from '../../cluster/kube/client.ts';
import { collectionPath, objectPath } from '../../cluster/kube/resources.ts';
import type { ApiRequest } from '../../cluster/kube/transport.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, type QuorateError } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import { sleep } from '../../core/time/wait.ts';
import { RESTORE_MANAGER } from '../../node/addons/addon.ts';
import { type StoredObject, titleOf } from './catalogue.ts';
import type { Selected } from './select.ts';

/** Above the API server's own limit of a minute, so that it can say which webhook is slow. */
const WRITE_TIMEOUT_MS = 70_000;
const ATTEMPTS = 8;

export function send(kube: KubeClient, { served, object }: Selected, request: ApiRequest): Promise<StoredObject> {
  const { metadata } = object;
  const path = request.method === 'POST' ? collectionPath(served, metadata.namespace) : objectPath(served, metadata);
  const query = { fieldManager: RESTORE_MANAGER, ...request.query };
  return kube.request(`restore ${titleOf(object)}`, path, { ...request, query, timeoutMs: WRITE_TIMEOUT_MS });
}

/** A controller has written the object meanwhile, or its ResourceQuota is contended or not counted yet. */
export async function retryConflicts<T>(ctx: Context, attempt: () => Promise<T>): Promise<T> {
  for (let made = 1; ; made++) {
    try {
      return await attempt();
    } catch (error) {
      const isConflict = httpStatus(error) === 409 || messageOf(error).includes('status unknown for quota');
      if (!isConflict || made === ATTEMPTS) throw error;
      await sleep(made * 100, ctx);
    }
  }
}

/** The name of the admission webhook that the API server could not call. */
export const failedWebhook = (error: unknown): string | undefined =>
  /failed calling webhook "([\w.-]+)"/.exec(messageOf(error))?.[1];

/** Rethrows what is not about this object. */
export function refusalOf({ object }: Selected, error: unknown): string {
  if (!hasCode(error, 'KUBE_FAILED', 'WAIT_TIMED_OUT', 'VOLUME_DATA_GONE', 'VOLUME_NOT_MOVED')) throw error;
  const reason = firstLine(String((error as QuorateError).data.reason ?? messageOf(error)));
  const status = httpStatus(error);
  // The refusal of a Secret may quote its value.
  if (object.kind !== 'Secret' || status === undefined) return reason;
  const webhook = failedWebhook(error);
  return webhook === undefined ? `refused with HTTP ${status}` : `failed calling webhook "${webhook}"`;
}
