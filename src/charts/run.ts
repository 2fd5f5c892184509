// What applying an entry needs, and what it writes into the entry's record.

import type { AddonRecord } from '../cluster/addons/charts/record.ts';
import type { KubeClient } from '../cluster/kube/client.ts';
import { apiOf } from '../cluster/kube/client.ts';
import { entryDigest } from '../cluster/named-files/files.ts';
import type { Context } from '../core/context.ts';
import { type AddonEntry, describeSource, namespaceOf } from '../spec/settings/charts.ts';
import type { ClusterSpec } from '../spec/types.ts';
import type { ChartSources } from './fetch.ts';
import { type Resources, resourcesOf } from './resources.ts';

export interface AddonTools extends Resources, ChartSources {
  readonly ctx: Context;
  readonly spec: ClusterSpec;
  kube(): Promise<KubeClient>;
}

export function addonTools(base: Omit<AddonTools, keyof Resources>): AddonTools {
  return { ...base, ...resourcesOf(apiOf(base.ctx, base.kube)) };
}

/** The record with the settings of the entry. A record that was handed over describes nothing any more. */
export function recordOf(entry: AddonEntry, before: AddonRecord | undefined): AddonRecord {
  const { name, chart, timeout, podSecurity, podNetwork } = entry;
  const { applied, objects = [] } = before === undefined || before.handedOver ? {} : before;
  const { release, namespace = namespaceOf(entry) } = before?.release === undefined ? {} : before;
  return {
    name,
    kind: chart === undefined ? 'manifests' : 'chart',
    namespace: entry.namespace ?? namespace,
    release,
    installedAtMs: before?.installedAtMs ?? Date.now(),
    timeout,
    podSecurity,
    podNetwork,
    applied,
    objects,
  };
}

export function appliedVersion(entry: AddonEntry, digest: string): NonNullable<AddonRecord['applied']> {
  return { source: describeSource(entry), entry: entryDigest(entry), digest };
}
