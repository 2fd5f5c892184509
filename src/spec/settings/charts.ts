// spec.addons: the user's Helm charts and manifests.
import type { SpecField } from '../schema.ts';

export const DEFAULT_ADDON_TIMEOUT = '5m';

/** An entry as written. It has either `chart` or `manifests`. Paths are relative to cluster.yaml. */
export type AddonEntry = SpecField<'addons'>[number];

export interface RemoteChart {
  /** https://charts.example.com or oci://ghcr.io/example, without a slash at the end. */
  readonly repository: string;
  readonly name: string;
  readonly version: string;
}

/** A file without the field leaves add-ons alone: it may be older than the cluster's. `addons: []` removes them. */
export function listsAddons({ addons }: { readonly addons?: readonly AddonEntry[] }): boolean {
  return addons !== undefined;
}

export const OCI_SCHEME = 'oci://';

/** Undefined for manifests, and for a chart on this host. */
export function remoteChartOf({ chart, repository, version = '' }: AddonEntry): RemoteChart | undefined {
  if (chart === undefined) return undefined;
  if (repository !== undefined) return { repository: repository.replace(/\/+$/, ''), name: chart, version };
  if (!chart.startsWith(OCI_SCHEME)) return undefined;
  const slash = chart.lastIndexOf('/');
  return { repository: chart.slice(0, slash), name: chart.slice(slash + 1), version };
}

export function namespaceOf({ name, namespace, chart }: AddonEntry): string {
  return namespace ?? (chart === undefined ? 'default' : name);
}

/** `chart cert-manager v1.19.1`, `chart ./charts/shop`, `manifests ./issuers.yaml` */
export function describeSource(entry: AddonEntry): string {
  const remote = remoteChartOf(entry);
  if (remote !== undefined) return `chart ${remote.name} ${remote.version}`;
  return entry.chart === undefined ? `manifests ${entry.manifests?.join(', ')}` : `chart ${entry.chart}`;
}

const UNIT_MS: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000 };

export function timeoutOf({ timeout = DEFAULT_ADDON_TIMEOUT }: Pick<AddonEntry, 'timeout'>): number {
  return Number(timeout.slice(0, -1)) * (UNIT_MS[timeout.slice(-1)] ?? 0);
}

/** A short timeout for new versions must not make the return to a working one fail. */
export function withRollbackTimeout<T extends Pick<AddonEntry, 'timeout'>>(entry: T): T {
  return timeoutOf(entry) > timeoutOf({}) ? entry : { ...entry, timeout: DEFAULT_ADDON_TIMEOUT };
}

/** For copies of cluster.yaml, which other users of a machine can read: values may contain passwords. */
export function withoutValues({ values, ...entry }: AddonEntry): AddonEntry {
  return values === undefined ? entry : { ...entry, valuesOmitted: true };
}
