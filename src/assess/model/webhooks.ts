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
export interface Gate {
  readonly webhook: RecordedWebhook;
  readonly backend: Subject | undefined;
}

function gatesPods({ failurePolicy, rules }: RecordedWebhook): boolean {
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

export const gatesOf = memo(({ recording, services }: Cluster): Gate[] =>
  itemsOf(recording, 'webhooks')
    .filter(gatesPods)
    .map((webhook) => ({ webhook, backend: services.get(webhook.service ?? '') })),
);

export const gatesByBackend = memo((cluster: Cluster) => {
  const gates = new Map<Subject, Gate[]>();
  for (const gate of gatesOf(cluster)) if (gate.backend?.groups.length) append(gates, gate.backend, gate);
  return gates;
});

/** Gates whose Service has a selector and no ready pod, or does not exist. */
export const deadGates = memo((cluster: Cluster): Gate[] => {
  const { services, pods } = cluster.recording.objects;
  const isVisible = (key: string) =>
    [services, pods].every((kind) => kind?.seen && (kind.namespaces?.includes(key.split('/')[0] ?? '') ?? true));
  return gatesOf(cluster).filter(({ webhook: { service }, backend }) => {
    const hasSelector = Object.keys(backend?.service?.selector ?? {}).length > 0;
    return (
      service !== undefined && isVisible(service) && (backend === undefined || (hasSelector && backend.serving === 0))
    );
  });
});

/** `maybe`: it depends on match conditions, or on labels that were not seen. */
export function intercepts({ webhook }: Gate, { cluster, spec, workload }: Group): 'yes' | 'maybe' | 'no' {
  // The kubelet starts a static pod even if its mirror is rejected.
  if (workload.controller === 'static' || !meets(spec.labels, requirementsOf(webhook.objectSelector ?? {})))
    return 'no';
  const requirements = requirementsOf(webhook.namespaceSelector ?? {});
  const known = requirements.filter((one) => canSelectNamespaces(cluster, [one]));
  if (!meets(namespaceLabels(cluster, spec.namespace), known)) return 'no';
  return webhook.hasMatchConditions || known.length < requirements.length ? 'maybe' : 'yes';
}

/** The pods without which no other pod has a network, Services or names. */
export const essentials = memo(({ groups }: Cluster): Group[] =>
  groups.filter((group) => isDns(group) || isPodNetwork(group.workload) || isKubeProxy(group.workload)),
);

/** Exempts the webhook's own pods and the essential ones. */
export function exemption(cluster: Cluster, gate: Gate): Remedy[] {
  const caught = [...(gate.backend?.groups ?? []), ...essentials(cluster)].filter(
    (group) => intercepts(gate, group) !== 'no',
  );
  const namespaces = [...new Set(caught.map(({ spec }) => spec.namespace))].sort();
  return namespaces.length === 0 ? [] : [exemptNamespaces(gate.webhook, namespaces)];
}
