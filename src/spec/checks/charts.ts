import { formatPath, invalid, type SpecFinding, type SpecPath } from '../problem.ts';
import { OCI_SCHEME } from '../settings/charts.ts';
import type { SpecView } from './view.ts';

type Entry = NonNullable<NonNullable<SpecView['spec']['addons']>[number]>;

const REMOTE_FIELDS = ['version', 'credentialsFile', 'caFile', 'plainHTTP'] as const;
const CHART_FIELDS = ['repository', 'values', 'valuesFiles', 'valuesOmitted', ...REMOTE_FIELDS] as const;
const CHART_NAME = /^[A-Za-z0-9][\w.-]*$/;
const OCI_REFERENCE = /^oci:\/\/[A-Za-z0-9.-]+(:[0-9]{1,5})?(\/[a-z0-9][\w.-]*)+$/;
const AT_KEY = { at: 'key' } as const;

export function* checkAddonList({ spec }: SpecView): Iterable<SpecFinding> {
  const names = new Set<string>();
  for (const [index, entry] of (spec.addons ?? []).entries()) {
    if (!entry) continue;
    const path = ['spec', 'addons', index];
    if (entry.name && names.has(entry.name))
      yield invalid([...path, 'name'], `two entries of spec.addons are named ${entry.name}`, 'rename one of them');
    if (entry.name) names.add(entry.name);
    yield* entry.chart === undefined ? checkManifests(entry, path) : checkChart(entry, path);
  }
}

export function* checkListedPodNetwork({ spec }: SpecView): Iterable<SpecFinding> {
  for (const [index, entry] of (spec.addons ?? []).entries()) {
    if (!entry?.podNetwork || spec.networking?.cni === 'none') continue;
    const path = ['spec', 'addons', index];
    const message = `${formatPath(path)} is a pod network, but the cluster has ${spec.networking?.cni ?? 'flannel'}`;
    yield invalid([...path, 'podNetwork'], message, 'for a new cluster, set spec.networking.cni to none');
  }
}

function* checkManifests(entry: Entry, path: SpecPath): Iterable<SpecFinding> {
  if (entry.manifests === undefined || entry.manifests?.length === 0) {
    const fix = 'add, for example: chart: ./charts/shop, or manifests: [shop.yaml]';
    yield invalid(path, `${formatPath(path)} has neither a chart nor manifests`, fix);
  } else yield* unused(entry, path, CHART_FIELDS, 'a chart');
  for (const [index, file] of (entry.manifests ?? []).entries()) {
    const fix = 'download the file, and write its path: the content at a URL can change';
    if (file?.includes('://')) yield invalid([...path, 'manifests', index], 'manifests are paths, not URLs', fix);
  }
}

function* checkChart(entry: Entry, path: SpecPath): Iterable<SpecFinding> {
  const { chart, repository, version } = entry;
  const name = formatPath(path);
  if (entry.manifests !== undefined)
    yield invalid([...path, 'manifests'], `${name} has both a chart and manifests`, 'write two entries', AT_KEY);
  if (entry.valuesOmitted && entry.values !== undefined)
    yield invalid([...path, 'valuesOmitted'], `${name} has its values`, 'remove valuesOmitted', AT_KEY);
  if (!chart) return;
  if (repository === undefined && !chart.includes('://')) {
    yield* unused(entry, path, REMOTE_FIELDS, 'a chart from a repository', 'add repository, or remove it');
    return;
  }
  if (!(repository === undefined ? OCI_REFERENCE : CHART_NAME).test(chart)) {
    const fix = 'write only the name of the chart here, its URL in repository, and its tag in version';
    yield invalid([...path, 'chart'], `${name}.chart is neither a name in repository nor oci://HOST/PATH/NAME`, fix);
  }
  if (version === undefined)
    yield invalid([...path, 'chart'], `${name} has no version`, 'add the exact version, for example: version: 1.2.3');
  if (repository && !repository.startsWith(OCI_SCHEME)) yield* unused(entry, path, ['plainHTTP'], 'an OCI registry');
}

function* unused(
  entry: Entry,
  path: SpecPath,
  fields: readonly (keyof Entry)[],
  what: string,
  fix = 'remove it',
): Iterable<SpecFinding> {
  for (const field of fields.filter((one) => entry[one] !== undefined))
    yield invalid([...path, field], `${formatPath([...path, field])} applies only to ${what}`, fix, AT_KEY);
}
