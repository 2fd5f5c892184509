// Which components their makers have tested with a release of Kubernetes. Pure.
import { parseSpec } from '../../spec/load.ts';
import { CONTAINERD_RANGES } from '../../spec/versions/release-components.ts';
import { DEFAULT_KUBERNETES_VERSION, KUBERNETES_VERSIONS, type UpstreamRange } from '../../spec/versions/releases.ts';
import { parseVersion } from '../../spec/versions/versions.ts';
import { ADDON_RECORDS } from '../addons/index.ts';
import type { AddonRecord, ArtifactRequirements } from '../addons/record.ts';
import { componentVersions } from '../components.ts';

/** A component beside a release of Kubernetes. */
export interface VersionPair {
  readonly component: string;
  readonly version: string;
  readonly kubernetes: string;
  /** The versions of Kubernetes that its makers list: `v1.33 to v1.36`. */
  readonly listed: string;
}

export interface JudgedPair extends VersionPair {
  readonly isTested: boolean;
}

/** containerd, and the add-ons that have a range. Throws SPEC_UNSUPPORTED. */
export function versionPairs(
  { kubernetesVersion: kubernetes, versions }: ArtifactRequirements,
  has: (addon: AddonRecord) => boolean = () => true,
): readonly JudgedPair[] {
  const pair = (component: string, version: string, ranges: readonly UpstreamRange[]): JudgedPair => {
    const range = ranges.find(({ line }) => version.startsWith(`${line}.`));
    const isTested = range !== undefined && isWithin(kubernetes, range);
    return { component, version, kubernetes, listed: range === undefined ? 'unknown' : describeRange(range), isTested };
  };
  const addons = Object.entries<AddonRecord>(ADDON_RECORDS).flatMap(([name, addon]) => {
    const [version = ''] = Object.values(addon.versions);
    return addon.range && has(addon) ? pair(name, version, [addon.range]) : [];
  });
  return [pair('containerd', componentVersions(kubernetes, versions).containerd, CONTAINERD_RANGES), ...addons];
}

/** Of the components that a cluster has. Throws SPEC_UNSUPPORTED. */
export function untestedPairs(needs: ArtifactRequirements): readonly VersionPair[] {
  const pairs = versionPairs(needs, ({ isWanted }) => isWanted(needs));
  return pairs.flatMap(({ isTested, ...pair }) => (isTested ? [] : pair));
}

/** The first cluster.yaml, for the newest release that the makers of all its components list. */
export function withTestedRelease(render: (kubernetesVersion: string) => string): string {
  for (const version of KUBERNETES_VERSIONS) {
    const text = render(version);
    if (untestedPairs(parseSpec(text, 'cluster.yaml', { unsupported: 'allow' }).spec).length === 0) return text;
  }
  return render(DEFAULT_KUBERNETES_VERSION);
}

/** A line for each version of a component. */
export function describeUntested(pairs: readonly VersionPair[]): readonly string[] {
  return [...Map.groupBy(pairs, ({ component, version }) => `${component} ${version}`)].map(([name, same]) => {
    const releases = same.map(({ kubernetes }) => kubernetes).join(', ');
    return `upstream has not tested ${name} with Kubernetes ${releases}; it lists ${same[0]?.listed}`;
  });
}

function isWithin(kubernetes: string, { oldest, newest }: UpstreamRange): boolean {
  const minor = parseVersion(kubernetes)?.minor ?? 0;
  const minorOf = (line: string) => Number(line.split('.')[1]);
  return minor >= minorOf(oldest) && (newest === undefined || minor <= minorOf(newest));
}

function describeRange({ oldest, newest }: UpstreamRange): string {
  if (newest === undefined) return `${oldest} and later`;
  return oldest === newest ? oldest : `${oldest} to ${newest}`;
}
