// Admission webhooks that reject new pods while their own pods are down.
import type { RecordedWebhook } from '../recording.ts';
import { isDns, isKubeProxy, isPodNetwork } from './clients.ts';
import {
  type Cluster,
  canSelectNamespaces,
  type Group,
  itemsOf,
  memo,
  namespaceLabels,
  type Subject,
} from './cluster.ts';
import type { Remedy } from './effects.ts';
import { append } from './maps.ts';
import { exemptNamespaces } from './remedies.ts';
import { meets, requirementsOf } from './selectors.ts';

/** A webhook that fails closed on the creation of pods. */
export interface PodWebhook {
  readonly webhook: RecordedWebhook;
  readonly backend: Subject | undefined;
}

function interceptsPodCreation({ failurePolicy, rules }: RecordedWebhook): boolean {
  const has = (list: readonly string[] = [], ...wanted: string[]) => ['*', ...wanted].some((one) => list.includes(one));
  return (
    failurePolicy !== 'Ignore' &&
    rules.some(
      ({ operations, apiGroups, resources, scope }) =>
        has(operations, 'CREATE') &&
        has(apiGroups, '') &&
        has(resources, 'pods', 'pods/*', '*/*') &&
        scope !== 'Cluster',
    )
  );
}

export const podWebhooks = memo(({ recording, services }: Cluster): PodWebhook[] =>
  itemsOf(recording, 'webhooks')
    .filter(interceptsPodCreation)
    .map((webhook) => ({ webhook, backend: services.get(webhook.service ?? '') })),
);

export const webhooksByService = memo((cluster: Cluster) => {
  const hooks = new Map<Subject, PodWebhook[]>();
  for (const hook of podWebhooks(cluster)) if (hook.backend?.groups.length) append(hooks, hook.backend, hook);
  return hooks;
});

/** Webhooks whose Service does not exist, or has a selector and no ready pod. */
export const unavailableWebhooks = memo((cluster: Cluster): PodWebhook[] => {
  const { services, pods } = cluster.recording.objects;
  const isVisible = (key: string) =>
    [services, pods].every((kind) => kind?.seen && (kind.namespaces?.includes(key.split('/')[0] ?? '') ?? true));
  return podWebhooks(cluster).filter(({ webhook: { service }, backend }) => {
    const hasSelector = Object.keys(backend?.service?.selector ?? {}).length > 0;
    return (
      service !== undefined && isVisible(service) && (backend === undefined || (hasSelector && backend.serving === 0))
    );
  });
});

/** `maybe`: it depends on match conditions, or on labels that were not seen. */
export function intercepts({ webhook }: PodWebhook, { cluster, spec, workload }: Group): 'yes' | 'maybe' | 'no' {
  // The kubelet starts a static pod even if its mirror is rejected.
  if (workload.controller === 'static' || !meets(spec.labels, requirementsOf(webhook.objectSelector ?? {})))
    return 'no';
  const requirements = requirementsOf(webhook.namespaceSelector ?? {});
  const known = requirements.filter((one) => canSelectNamespaces(cluster, [one]));
  if (!meets(namespaceLabels(cluster, spec.namespace), known)) return 'no';
  return webhook.hasMatchConditions || known.length < requirements.length ? 'maybe' : 'yes';
}

/** The pods of the pod network, kube-proxy and DNS. */
export const networkAndDnsPods = memo(({ groups }: Cluster): Group[] =>
  groups.filter((group) => isDns(group) || isPodNetwork(group.workload) || isKubeProxy(group.workload)),
);

/** The fix that exempts the namespaces of the webhook's own pods, the pod network, kube-proxy and DNS. */
export function exemption(cluster: Cluster, hook: PodWebhook): Remedy[] {
  const caught = [...(hook.backend?.groups ?? []), ...networkAndDnsPods(cluster)].filter(
    (group) => intercepts(hook, group) !== 'no',
  );
  const namespaces = [...new Set(caught.map(({ spec }) => spec.namespace))].sort();
  return namespaces.length === 0 ? [] : [exemptNamespaces(hook.webhook, namespaces)];
}
