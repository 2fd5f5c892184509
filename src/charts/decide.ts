// What `up` has to do with each entry of spec.addons. Pure.

import { type ChartFiles, type InstalledCharts, workloadsOf } from '../cluster/addons/charts/observe.ts';
import { type AddonRecord, releaseName } from '../cluster/addons/charts/record.ts';
import { historyOf, type Revision } from '../cluster/addons/charts/releases.ts';
import { entryDigest } from '../cluster/named-files/files.ts';
import { QuorateError } from '../core/errors.ts';
import { type AddonEntry, describeSource } from '../spec/settings/charts.ts';
import { invalidEntry } from './content.ts';
import { foreignRelease } from './release.ts';
import { isSameRelease } from './rename.ts';
import { recordOf } from './run.ts';

export interface EntryState {
  readonly entry: AddonEntry;
  readonly record?: AddonRecord;
  /** Of the release of this name, newest first. */
  readonly history: readonly Revision[];
}

export interface Decision extends EntryState {
  /** skip: its files are not on this host, and the installed version stays. */
  readonly action: 'none' | 'skip' | 'apply' | 'hand-over';
  readonly why: string;
  /** What the user must know before `apply`. */
  readonly warning?: string;
}

/** Throws ADDON_CONFLICT, ADDON_INVALID. */
export function decide(entry: AddonEntry, files: ChartFiles | undefined, installed: InstalledCharts): Decision {
  const record = installed.records.find(({ name }) => name === entry.name);
  const wanted = recordOf(entry, record);
  const history =
    entry.chart === undefined ? [] : historyOf(installed.revisions, releaseName(wanted), wanted.namespace);
  const holder = installed.records.find((other) => other.release && other !== record && isSameRelease(other, wanted));
  if (holder !== undefined && record === undefined) {
    const text = `add-on ${entry.name}: its release belongs to add-on ${holder.name}, which had this name`;
    throw new QuorateError('ADDON_CONFLICT', text, { hint: 'give the entry another name, or another namespace' });
  }
  const state: EntryState = { entry, record, history };
  const isForeign = history[0] !== undefined && !history[0].isOurs;
  if (entry.handOver) {
    if (record?.handedOver) return { ...state, action: 'none', why: 'handed over' };
    if (isForeign || (record?.applied !== undefined && record.unfinished === undefined))
      return { ...state, action: 'hand-over', why: 'cluster.yaml has handOver' };
  }
  refuseConflicts(state, isForeign);
  const file = files?.get(entry.name) ?? { problem: 'its files have not been read' };
  const drift = driftOf(state, installed);
  if ('problem' in file) {
    const { source, entry: settings } = record?.applied ?? {};
    const isSame = entry.valuesOmitted ? source === describeSource(entry) : settings === entryDigest(entry);
    if (!isSame || record?.handedOver) throw invalidEntry(entry, file.problem);
    return { ...state, action: 'skip', why: file.problem };
  }
  if (drift !== undefined) return { ...state, action: 'apply', ...drift };
  const { source, digest } = record?.applied ?? {};
  if (digest === file.digest) return { ...state, action: 'none', why: 'up to date' };
  const why = source === describeSource(entry) ? 'the entry or its files have changed' : `the cluster has ${source}`;
  return { ...state, action: 'apply', why };
}

function refuseConflicts({ entry, record }: EntryState, isForeign: boolean): void {
  const refuse = (text: string, hint: string) =>
    new QuorateError('ADDON_CONFLICT', `add-on ${entry.name} ${text}`, { hint, data: { addon: entry.name } });
  if (record?.handedOver && !entry.takeOver)
    throw refuse('has been handed over', 'add handOver: true to its entry; or, to manage it again, takeOver: true');
  if (isForeign && !entry.takeOver) throw foreignRelease(entry);
  if (record === undefined || record.handedOver) return;
  const isSamePlace =
    record.kind === 'chart' ? entry.chart && record.namespace === recordOf(entry, record).namespace : !entry.chart;
  if (isSamePlace) return;
  const what = record.kind === 'chart' ? `a chart in namespace ${record.namespace}` : 'manifests';
  throw refuse(
    `is installed as ${what}`,
    'to replace it, remove the entry, run quorate up, and add it again; its volumes stay where they are',
  );
}

/** How the cluster differs from what quorate last applied. */
function driftOf(
  { entry, record, history: [latest] }: EntryState,
  { workloads }: InstalledCharts,
): Pick<Decision, 'why' | 'warning'> | undefined {
  const replaced = `add-on ${entry.name}: the chart and values of cluster.yaml replace those of its release`;
  if (record?.handedOver || latest?.isOurs === false)
    return { why: 'cluster.yaml has takeOver', warning: latest && replaced };
  if (record?.unfinished !== undefined) return { why: 'its last change did not finish' };
  if (record?.applied === undefined) return { why: latest ? 'quorate has no record of it' : 'not installed yet' };
  if (record.kind === 'chart' && latest === undefined) return { why: 'its release has been deleted' };
  if (latest !== undefined && (latest.revision !== record.applied.revision || latest.status !== 'deployed'))
    return { why: `revision ${latest.revision} was changed outside quorate`, warning: replaced };
  const missing = workloadsOf(record).find((workload) => workloads[workload] === undefined);
  return missing === undefined ? undefined : { why: `${missing} is missing` };
}

/** `forget` deletes only quorate's record of the add-on. */
export type Removal =
  | { readonly action: 'forget'; readonly record: AddonRecord; readonly why: string }
  | { readonly action: 'uninstall-chart'; readonly record: AddonRecord; readonly revision: Revision }
  | { readonly action: 'delete-manifests'; readonly record: AddonRecord };

/** The entries that cluster.yaml has dropped, last installed first. Throws ADDON_CONFLICT for the pod network. */
export function removalsOf(
  entries: readonly AddonEntry[],
  { records, revisions }: InstalledCharts,
): readonly Removal[] {
  const dropped = records.filter(({ name }) => !entries.some((entry) => entry.name === name));
  return dropped
    .sort((a, b) => b.installedAtMs - a.installedAtMs)
    .map((record): Removal => {
      const forget = (why: string): Removal => ({ action: 'forget', record, why });
      if (record.handedOver) return forget('it has been handed over');
      const heir = records.find((other) => !dropped.includes(other) && isSameRelease(other, record));
      if (heir !== undefined) return forget(`it has been renamed to ${heir.name}`);
      const [revision] = record.kind === 'chart' ? historyOf(revisions, releaseName(record), record.namespace) : [];
      if (record.kind === 'chart' && !revision?.isOurs)
        return forget(revision ? 'quorate did not install its release' : 'it has no release');
      refuseToRemovePodNetwork(record);
      return revision ? { action: 'uninstall-chart', record, revision } : { action: 'delete-manifests', record };
    });
}

function refuseToRemovePodNetwork({ name, podNetwork, applied }: AddonRecord): void {
  if (!podNetwork || applied === undefined) return;
  throw new QuorateError('ADDON_CONFLICT', `add-on ${name} is the pod network, and cluster.yaml lacks it`, {
    hint: 'add the entry again; to remove the pod network, first run quorate up with the entry but without podNetwork',
    data: { addon: name },
  });
}
