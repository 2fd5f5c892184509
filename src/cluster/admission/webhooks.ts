// The cluster's admission webhooks, and which of them are slow.

import type { V1ValidatingWebhookConfiguration } from '../kube/api-types.ts';
import type { KubeClient } from '../kube/client.ts';
import type { AdmissionBlocker } from './admission-fix.ts';

export type Webhook = NonNullable<V1ValidatingWebhookConfiguration['webhooks']>[number] & {
  /** The configuration that defines it, which is the object that users can edit. */
  readonly by: AdmissionBlocker;
};

/** A request, as the rules of webhooks name it. */
export interface Operation {
  readonly operation: 'CREATE' | 'UPDATE';
  readonly group: string;
  readonly resource: string;
  readonly subresource?: string;
}

export async function listWebhooks(kube: KubeClient): Promise<readonly Webhook[]> {
  const kinds = ['ValidatingWebhookConfiguration', 'MutatingWebhookConfiguration'] as const;
  const lists = kinds.map(async (kind) =>
    (await kube.list(kind)).items.flatMap(({ metadata, webhooks = [] }) =>
      webhooks.map((webhook) => ({
        ...webhook,
        by: { resource: kind.toLowerCase(), name: metadata?.name ?? '', webhook: webhook.name },
      })),
    ),
  );
  return (await Promise.all(lists)).flat();
}

/** By its rules alone. Selectors and match conditions may still exempt the request. */
export function mayIntercept({ rules = [] }: Webhook, request: Operation): boolean {
  const matches = (pattern: string, value = '') => pattern === '*' || pattern === value;
  const matchesResource = (pattern: string) => {
    const [resource = '', subresource = ''] = pattern.split('/');
    return matches(resource, request.resource) && matches(subresource, request.subresource);
  };
  return rules.some(
    ({ operations = [], apiGroups = [], resources = [] }) =>
      operations.some((one) => matches(one, request.operation)) &&
      apiGroups.some((one) => matches(one, request.group)) &&
      resources.some(matchesResource),
  );
}

const DURATION_BUCKET =
  /^apiserver_admission_webhook_admission_duration_seconds_bucket\{name="([^"]+)".*,le="(1|\+Inf)"\} (\S+)$/gm;

/** By webhook name: how many calls of this API server have taken more than a second. */
export async function readSlowCalls(kube: KubeClient): Promise<ReadonlyMap<string, number>> {
  const { text } = await kube.send("read the API server's metrics", '/metrics', { headers: { accept: 'text/plain' } });
  const calls = new Map<string, number>();
  for (const [, name = '', bound, count] of text.matchAll(DURATION_BUCKET))
    calls.set(name, (calls.get(name) ?? 0) + (bound === '1' ? -Number(count) : Number(count)));
  return calls;
}
