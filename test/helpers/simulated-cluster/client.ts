// A client without a connection. What `answer` throws reaches the caller as it is, so a test can choose the error.
import type { V1Status } from '../../../src/cluster/kube/api-types.ts';
import type { KubeClient } from '../../../src/cluster/kube/client.ts';
import { type Api, resourceCalls } from '../../../src/cluster/kube/resources.ts';
import type { ApiRequest as Sent } from '../../../src/cluster/kube/transport.ts';
import type { Context } from '../../../src/core/context.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { throwIfAborted } from '../../../src/core/time/wait.ts';
import { type ApiAnswer, type ApiRequest, requestOf, responseOf } from '../api/kube-server.ts';
import { copyJson } from '../copy-json.ts';

/** `isAbortGraceful`: a request with its own signal outlives the run, as with the real client. */
export function directClient(
  ctx: Context,
  answer: (request: ApiRequest) => ApiAnswer,
  isAbortGraceful: boolean,
): KubeClient {
  const send = (path: string, sent: Sent = {}): ApiAnswer => {
    throwIfAborted(isAbortGraceful && sent.signal ? { signal: sent.signal } : ctx);
    return answer(requestOf(path, sent));
  };
  const attempt: KubeClient['attempt'] = async (_what, path, sent) => responseOf(send(path, sent));
  const request: Api = async <T>(what: string, path: string, sent?: Sent): Promise<T> => {
    const { status = 200, body } = send(path, sent) ?? { status: 404, body: { message: 'not found' } };
    // Writing and parsing JSON would take a tenth of a simulated run.
    if (status < 300) return copyJson(body as T);
    throw new QuorateError('KUBE_FAILED', `${what}: ${(body as V1Status).message}`, { data: { status } });
  };
  const connection = { server: 'https://api.test', notAfter: () => undefined, isBroken: () => false };
  return { ...resourceCalls(request), request, attempt, ...connection } as KubeClient;
}
