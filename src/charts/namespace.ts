import type { LiveObject } from '../cluster/addons/charts/live-objects.ts';
import type { AddonRecord } from '../cluster/addons/charts/record.ts';
import { unlessMissing } from '../cluster/kube/client.ts';
import type { Api } from '../cluster/kube/resources.ts';
import { mergePatch } from '../cluster/kube/resources.ts';
import type { AddonEntry } from '../spec/settings/charts.ts';
import { recordOf } from './run.ts';

const ENFORCE = 'pod-security.kubernetes.io/enforce';

/** Creates the namespace of an entry. Removes the Pod Security label only if it is still the one that quorate set. */
export async function prepareNamespace(api: Api, entry: AddonEntry, before: AddonRecord | undefined): Promise<void> {
  const name = recordOf(entry, before).namespace;
  const path = `/api/v1/namespaces/${name}`;
  const found = await unlessMissing(api<LiveObject>(`read namespace ${name}`, path));
  if (found === undefined) {
    const body = { apiVersion: 'v1', kind: 'Namespace', metadata: { name } };
    await api(`create namespace ${name}`, '/api/v1/namespaces', { method: 'POST', body });
  }
  const present = found?.metadata.labels?.[ENFORCE];
  const wanted = entry.podSecurity ?? (present === before?.podSecurity ? undefined : present);
  if (wanted !== present)
    await api(`label namespace ${name}`, path, mergePatch({ metadata: { labels: { [ENFORCE]: wanted ?? null } } }));
}
