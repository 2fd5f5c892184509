// Tells a renamed chart from one that replaces another. Pure.

import type { InstalledCharts } from '../cluster/addons/charts/observe.ts';
import { type AddonRecord, releaseName } from '../cluster/addons/charts/record.ts';
import { historyOf } from '../cluster/addons/charts/releases.ts';
import { entryDigest } from '../cluster/named-files/files.ts';
import { QuorateError } from '../core/errors.ts';
import { type AddonEntry, describeSource, remoteChartOf } from '../spec/settings/charts.ts';

export interface Rename {
  readonly from: string;
  /** The record under its new name. It keeps the release, and with it every object. */
  readonly record: AddonRecord;
}

/** A new entry with the chart of a dropped one, unless it names another namespace. Throws ADDON_CONFLICT. */
export function renamesOf(entries: readonly AddonEntry[], { records, revisions }: InstalledCharts): readonly Rename[] {
  const isListed = ({ name }: AddonRecord) => entries.some((entry) => entry.name === name);
  const dropped = records.filter(
    (record) =>
      !isListed(record) &&
      !record.handedOver &&
      !records.some((other) => isListed(other) && isSameRelease(other, record)) &&
      historyOf(revisions, releaseName(record), record.namespace)[0]?.isOurs,
  );
  const added = entries.filter(({ name, chart }) => chart && !records.some((record) => record.name === name));
  const alike = added.flatMap((entry) => dropped.flatMap((old) => (isSameChart(entry, old) ? { entry, old } : [])));
  const equal = alike.filter(
    ({ entry, old }) => old.applied?.entry === entryDigest({ ...entry, namespace: old.namespace }),
  );
  const overlap = (a: (typeof alike)[number], b: typeof a) => a !== b && (a.entry === b.entry || a.old === b.old);
  const pairs = alike.filter((pair) => equal.includes(pair) || !equal.some((other) => overlap(pair, other)));
  const unclear = pairs.filter((pair) => pairs.some((other) => overlap(pair, other)));
  if (unclear.length > 0) {
    const names = (side: 'old' | 'entry') => [...new Set(unclear.map((pair) => pair[side].name))].join(', ');
    const text = `cannot tell which add-on was renamed: cluster.yaml drops ${names('old')}, and adds ${names('entry')} with the same chart`;
    throw new QuorateError('ADDON_CONFLICT', text, { hint: 'rename, add or remove one entry in each run' });
  }
  return pairs.map(({ entry, old }) => ({
    from: old.name,
    record: { ...old, name: entry.name, release: releaseName(old) },
  }));
}

export function isSameRelease(a: AddonRecord, b: AddonRecord): boolean {
  return a.kind === 'chart' && b.kind === 'chart' && a.namespace === b.namespace && releaseName(a) === releaseName(b);
}

function isSameChart(entry: AddonEntry, { kind, namespace, applied }: AddonRecord): boolean {
  if (kind !== 'chart' || applied === undefined || (entry.namespace ?? namespace) !== namespace) return false;
  const remote = remoteChartOf(entry);
  return remote ? applied.source.startsWith(`chart ${remote.name} `) : applied.source === describeSource(entry);
}

export function withRenames(installed: InstalledCharts, renames: readonly Rename[]): InstalledCharts {
  const records = installed.records.map((old) => renames.find(({ from }) => from === old.name)?.record ?? old);
  return { ...installed, records };
}
