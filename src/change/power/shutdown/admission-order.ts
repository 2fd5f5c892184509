// After a cold start, a webhook refuses pods until its own run, and controllers pause up to 1000 s between attempts.
// A pod that stops before the webhook does has its successor admitted at once, and the paused scheduler keeps it.

import { listWebhooks, mayIntercept } from '../../../cluster/admission/webhooks.ts';
import type { V1Pod } from '../../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../../cluster/kube/client.ts';
import { drainActionFor, hasEnded, isCritical, isDaemonSetPod } from '../../../cluster/pods/pods.ts';
import { addonsOf } from '../../../node/addons/catalogue.ts';
import { gateway } from '../../../node/addons/gateway/gateway.ts';
import { localPath } from '../../../node/addons/local-path/local-path.ts';
import { metallb } from '../../../node/addons/metallb/metallb.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { tiersAmong } from '../../applications/stop-order.ts';

const CREATE_POD = { operation: 'CREATE', group: '', resource: 'pods' } as const;

/** The pods without which the API may refuse new pods. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readWebhookServers(kube: KubeClient, pods: readonly V1Pod[]): Promise<readonly V1Pod[]> {
  const services = (await listWebhooks(kube))
    .filter((webhook) => webhook.failurePolicy !== 'Ignore' && mayIntercept(webhook, CREATE_POD))
    .flatMap(({ clientConfig }) => clientConfig.service ?? []);
  const lists = await Promise.all(
    services.map(({ namespace, name }) =>
      kube.list('EndpointSlice', { namespace, labelSelector: `kubernetes.io/service-name=${name}` }),
    ),
  );
  const endpoints = lists.flatMap(({ items }) => items).flatMap((slice) => slice.endpoints ?? []);
  const uids = new Set(endpoints.flatMap(({ targetRef }) => targetRef?.uid ?? []));
  return pods.filter(({ metadata }) => uids.has(metadata?.uid ?? ''));
}

/** Pods that would stop with their host, although neither storage nor the pod network needs them. */
export function dispensablePods(spec: ClusterSpec, pods: readonly V1Pod[]): readonly V1Pod[] {
  const tierOf = tiersAmong(pods);
  const addons = addonsOf(spec).filter(({ id }) => [metallb.id, gateway.id, localPath.id].includes(id));
  const isOfAddon = ({ metadata }: V1Pod): boolean => addons.some(({ namespace }) => namespace === metadata?.namespace);
  return pods
    .filter((pod) => pod.metadata?.namespace !== 'kube-system' && !hasEnded(pod) && tierOf(pod) === 'application')
    .filter((pod) =>
      isOfAddon(pod)
        ? isDaemonSetPod(pod) || drainActionFor(pod) === 'evict'
        : isDaemonSetPod(pod) && !isCritical(pod) && !pod.spec?.hostNetwork,
    );
}
