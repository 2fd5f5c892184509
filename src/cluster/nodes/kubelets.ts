// Whether the API server can use each kubelet, as it does for `kubectl logs` and `exec`.
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { firstLine } from '../../core/text.ts';
import { scaledTimeout } from '../../core/time/time-factor.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { V1CertificateSigningRequest } from '../kube/api-types.ts';
import { type KubeClient, statusOf } from '../kube/client.ts';

export interface KubeletFailure {
  readonly node: string;
  readonly error: string;
  /** The newest request for its serving certificate that nobody has approved. */
  readonly request?: string;
}

const TIMEOUT_MS = 15_000;
const NODES_AT_ONCE = 3;

/** Undefined if it works. Throws API_UNREACHABLE, ABORTED. */
export async function kubeletError(ctx: Context, kube: KubeClient, node: string): Promise<string | undefined> {
  using timeout = scaledTimeout(TIMEOUT_MS);
  const signal = AbortSignal.any([ctx.signal, timeout.signal]);
  try {
    const path = `/api/v1/nodes/${node}/proxy/healthz`;
    const ask = () => kube.attempt(`reach the kubelet of ${node}`, path, { signal, timeoutMs: 2 * TIMEOUT_MS });
    const first = await ask();
    // The kubelet's SubjectAccessReview fails once if its API server has just died, and it then reconnects.
    const response = first.text.includes('Authorization error') ? await ask() : first;
    const { message = `HTTP ${response.status}` } = statusOf(response);
    // With a 404 the Node has gone. A kubelet that lists its own failed checks has responded.
    const works = response.status < 300 || response.status === 404 || response.text.startsWith('[');
    return works ? undefined : firstLine(message).replace('error trying to reach service: ', '');
  } catch (error) {
    throwIfAborted(ctx);
    if (timeout.signal.aborted) return 'no response at the address of its Node';
    throw error;
  }
}

export async function readServingRequests(kube: KubeClient): Promise<readonly V1CertificateSigningRequest[]> {
  const fieldSelector = 'spec.signerName=kubernetes.io/kubelet-serving';
  return (await kube.list('CertificateSigningRequest', { fieldSelector })).items;
}

export function isOpen({ status }: V1CertificateSigningRequest): boolean {
  return !status?.conditions?.length;
}

export const createdMs = ({ metadata }: V1CertificateSigningRequest): number =>
  new Date(metadata?.creationTimestamp ?? 0).getTime();

/** The oldest first. */
export function openRequestsOf(
  requests: readonly V1CertificateSigningRequest[],
  node: string,
): readonly V1CertificateSigningRequest[] {
  const own = requests.filter((one) => isOpen(one) && one.spec.username === `system:node:${node}`);
  return own.sort((a, b) => createdMs(a) - createdMs(b));
}

/** Throws API_UNREACHABLE, KUBE_FAILED, ABORTED. */
export async function probeKubelets(
  ctx: Context,
  kube: KubeClient,
  nodes: readonly string[],
): Promise<readonly KubeletFailure[]> {
  const errors = await mapLimit(nodes, NODES_AT_ONCE, (node) => kubeletError(ctx, kube, node));
  const requests = errors.some(Boolean) ? await readServingRequests(kube) : [];
  return nodes.flatMap((node, index) => {
    const error = errors[index];
    const request = error?.includes('tls:') ? openRequestsOf(requests, node).at(-1)?.metadata?.name : undefined;
    return error === undefined ? [] : { node, error, request };
  });
}
