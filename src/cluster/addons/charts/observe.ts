// The state of spec.addons on this host and in the cluster.
import type { Context } from '../../../core/context.ts';
import { messageOf } from '../../../core/errors.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { KubeClient } from '../../kube/client.ts';
import { apiOf } from '../../kube/client.ts';
import type { Api } from '../../kube/resources.ts';
import { readEntryFiles } from '../../named-files/files.ts';
import type { LiveObject } from './live-objects.ts';
import { listObjects } from './live-objects.ts';
import { type AddonRecord, describeObject, ENTRY_LABEL, readRecords, releaseName } from './record.ts';
import { listRevisions, type Revision } from './releases.ts';

/** By entry: the digest of its files, or why they cannot be read. */
export type ChartFiles = ReadonlyMap<string, { readonly digest: string } | { readonly problem: string }>;

export interface InstalledCharts {
  readonly records: readonly AddonRecord[];
  readonly revisions: readonly Revision[];
  /** By describeObject. */
  readonly workloads: Readonly<Record<string, { readonly ready: number; readonly desired: number }>>;
  /** Why the lists are empty. An unreadable add-on must not hide the rest of the cluster. */
  readonly problem?: string;
}

export const NO_CHARTS: InstalledCharts = { records: [], revisions: [], workloads: {} };
export const WORKLOAD_KINDS: readonly string[] = ['Deployment', 'DaemonSet', 'StatefulSet'];

/** A command observes many times, and warns once. */
const warned = new WeakSet<object>();

export async function observeChartFiles(ctx: Context, spec: ClusterSpec): Promise<ChartFiles> {
  const read = (spec.addons ?? []).map(async (entry) => {
    const state = await readEntryFiles(spec, entry).then(
      ({ digest }) => ({ digest }),
      (error: unknown) => ({ problem: messageOf(error) }),
    );
    if ('problem' in state && !entry.handOver && !warned.has(entry)) {
      warned.add(entry);
      ctx.emit('warning', { text: `add-on ${entry.name} cannot be changed from this host: ${state.problem}` });
    }
    return [entry.name, state] as const;
  });
  return new Map(await Promise.all(read));
}

/** Never throws. */
export async function observeCharts(ctx: Context, kube: KubeClient, spec: ClusterSpec): Promise<InstalledCharts> {
  const api = apiOf(ctx, () => kube);
  try {
    const records = await readRecords(api);
    const charts = [
      ...(spec.addons ?? []).filter(({ chart }) => chart !== undefined),
      ...records.flatMap((record) => (record.kind === 'chart' ? { name: releaseName(record) } : [])),
    ];
    const [revisions, workloads] = await Promise.all([
      listRevisions(api, [...new Set(charts.map(({ name }) => name))]),
      readWorkloads(api, records),
    ]);
    return { records, revisions, workloads };
  } catch (error) {
    return { ...NO_CHARTS, problem: messageOf(error) };
  }
}

interface Workload extends LiveObject {
  readonly spec: { readonly replicas?: number };
  readonly status?: Readonly<Partial<Record<'readyReplicas' | 'numberReady' | 'desiredNumberScheduled', number>>>;
}

/** Helm labels every object that it applies. */
const SELECTORS = { chart: 'app.kubernetes.io/managed-by=Helm', manifests: ENTRY_LABEL } as const;

async function readWorkloads(api: Api, records: readonly AddonRecord[]): Promise<InstalledCharts['workloads']> {
  const lists = Object.entries(SELECTORS).flatMap(([entryKind, selector]) => {
    const objects = records.flatMap((record) =>
      record.kind === entryKind && !record.handedOver ? record.objects : [],
    );
    return WORKLOAD_KINDS.filter((kind) => objects.some((object) => object.kind === kind)).map(async (kind) => {
      const items = await listObjects<Workload>(api, `/apis/apps/v1/${kind.toLowerCase()}s`, selector);
      return items.map(({ metadata, spec, status = {} }) => {
        const ready = status.readyReplicas ?? status.numberReady ?? 0;
        const desired = spec.replicas ?? status.desiredNumberScheduled ?? 0;
        return [describeObject({ kind, ...metadata }), { ready, desired }] as const;
      });
    });
  });
  return Object.fromEntries((await Promise.all(lists)).flat());
}

/** The workloads of an entry, as describeObject names them. */
export function workloadsOf({ objects }: AddonRecord): readonly string[] {
  return objects
    .filter(({ apiVersion, kind }) => apiVersion === 'apps/v1' && WORKLOAD_KINDS.includes(kind))
    .map(describeObject);
}
