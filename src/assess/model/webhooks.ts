// Admission webhooks that reject new pods or Leases while their own pods are down.
import { FLANNEL_STANDBY } from '../../node/addons/flannel/standby.ts';
import type { RecordedWebhook } from '../recording.ts';
import {
  type Cluster,
  canSelectNamespaces,
  type Group,
  isSeen,
  itemsOf,
  keyOf,
  memo,
  namespaceLabels,
  type Subject,
} from './cluster.ts';
import { isDns, isKubeProxy, isPodNetwork } from './control-plane/clients.ts';
import { type Forecast, type Remedy, staysDown, unknown } from './effects.ts';
import { exemptNamespaces } from './fixes/remedies.ts';
import { append } from './maps.ts';
import { meets, requirementsOf } from './scheduler/selectors.ts';

/** A webhook that fails closed on the creation of pods. */
export interface PodWebhook {
  readonly webhook: RecordedWebhook;
  readonly backend: Subject | undefined;
}

function matches({ rules }: RecordedWebhook, operation: string, group: string, resource: string): boolean {
  const has = (list: readonly string[] = [], ...wanted: string[]) => ['*', ...wanted].some((one) => list.includes(one));
  return rules.some(
    ({ operations, apiGroups, resources, scope }) =>
      has(operations, operation) &&
      has(apiGroups, group) &&
      has(resources, resource, `${resource}/*`, '*/*') &&
      scope !== 'Cluster',
  );
}

/** A pod that the scheduler cannot bind does not start either. A Binding has no labels. */
const interceptsBinding = (webhook: RecordedWebhook): boolean =>
  matches(webhook, 'CREATE', '', 'pods/binding') && meets({}, requirementsOf(webhook.objectSelector ?? {}));

const interceptsPodCreation = (webhook: RecordedWebhook): boolean =>
  webhook.failurePolicy !== 'Ignore' && (matches(webhook, 'CREATE', '', 'pods') || interceptsBinding(webhook));

/** The controller manager and the scheduler give up a renewal of their Lease after this time. */
const LEASE_REQUEST_SECONDS = 5;
const LEASE_NAMESPACES = ['kube-node-lease', 'kube-system'];

function leaseNamespaces(cluster: Cluster, { namespaceSelector = {} }: RecordedWebhook): string[] {
  const known = requirementsOf(namespaceSelector).filter(
    (one) => canSelectNamespaces(cluster, [one]) || one.operator === 'In' || one.operator === 'Exists',
  );
  return LEASE_NAMESPACES.filter((name) => meets(namespaceLabels(cluster, name), known));
}

/** Webhooks that reject or delay the renewal of Leases while they are down. */
export const leaseWebhooks = memo((cluster: Cluster): PodWebhook[] =>
  itemsOf(cluster.recording, 'webhooks')
    .filter(
      (webhook) =>
        (webhook.failurePolicy !== 'Ignore' || (webhook.timeoutSeconds ?? 0) >= LEASE_REQUEST_SECONDS) &&
        matches(webhook, 'UPDATE', 'coordination.k8s.io', 'leases') &&
        meets({}, requirementsOf(webhook.objectSelector ?? {})) &&
        leaseNamespaces(cluster, webhook).length > 0,
    )
    .map((webhook) => ({ webhook, backend: cluster.services.get(webhook.service ?? '') })),
);

/** Why no pod is replaced while the webhook is down. After a drain, its replacement may be ready in time. */
export function withoutLeases(cluster: Cluster, hook: PodWebhook, isLoss: boolean): Forecast {
  const { name, failurePolicy, hasMatchConditions } = hook.webhook;
  const what = 'the Leases of the control plane, which then replaces no pod';
  if (failurePolicy === 'Ignore')
    return unknown('webhook-leases', `webhook ${name} may delay ${what}`, ...exemption(cluster, hook));
  return isLoss && !hasMatchConditions
    ? staysDown('webhook-leases', `webhook ${name} rejects ${what}`, ...exemption(cluster, hook))
    : unknown('webhook-leases', `webhook ${name} may reject ${what}`, ...exemption(cluster, hook));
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
  const isVisible = (key: string) =>
    (['services', 'pods'] as const).every((kind) => isSeen(cluster.recording, kind, key.split('/')[0]));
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

/** The pods of the pod network, kube-proxy and DNS. flannel's standby starts the network in its place. */
export const networkAndDnsPods = memo(({ groups }: Cluster): Group[] => {
  const isStandby = ({ workload }: Group): boolean => keyOf(workload.name) === `kube-system/${FLANNEL_STANDBY}`;
  const hasStandby = groups.some(isStandby);
  return groups
    .filter((group) => isDns(group) || isPodNetwork(group.workload) || isKubeProxy(group.workload) || isStandby(group))
    .filter(({ spec }) => !hasStandby || spec.namespace !== 'kube-flannel');
});

/** The fix that exempts the namespaces of the webhook's own pods, the pod network, DNS and Leases. */
export function exemption(cluster: Cluster, hook: PodWebhook): Remedy[] {
  const groups = interceptsPodCreation(hook.webhook)
    ? [...(hook.backend?.groups ?? []), ...networkAndDnsPods(cluster)]
    : [];
  const caught = groups.filter((group) => intercepts(hook, group) !== 'no').map(({ spec }) => spec.namespace);
  const hasLeases = leaseWebhooks(cluster).some(({ webhook }) => webhook === hook.webhook);
  const namespaces = [...new Set([...caught, ...(hasLeases ? leaseNamespaces(cluster, hook.webhook) : [])])].sort();
  return namespaces.length === 0 ? [] : [exemptNamespaces(cluster, hook.webhook, namespaces)];
}
