// The releases that a cluster can be upgraded to, as `quorate upgrade` lists them.
import { type ArtifactRequirements, requiredArtifacts, supportedKubernetesVersions } from '../../artifacts/catalog.ts';
import { listArtifacts } from '../../artifacts/list.ts';
import { forArchitectures, goArch } from '../../artifacts/platform.ts';
import { discoveredReleases } from '../../artifacts/releases/store.ts';
import {
  DEFAULT_KUBERNETES_VERSION,
  endOfLifeDate,
  isOnlyAdopted,
  minorOf,
  minorRelease,
} from '../../spec/versions/releases.ts';
import {
  compareVersions,
  controlPlaneUpgrade,
  newestFirst,
  parseVersion,
  type Version,
} from '../../spec/versions/versions.ts';

export interface UpgradeTarget {
  readonly version: string;
  readonly ok: boolean;
  readonly reason: string;
  /** cached: this host has everything that the cluster needs at this version. */
  readonly availability: 'cached' | 'released';
  /** The last day with security fixes: 2027-06-28. */
  readonly endOfLife: string;
  /** True for at most one target. */
  readonly recommended?: true;
}

/**
 * The newest release of each minor version, plus releases that quorate is tested with or that this host has installed.
 * `from`: the cluster's version, if known.
 */
export async function upgradeTargets(
  needs: ArtifactRequirements,
  from: string | undefined,
  releases: readonly string[],
  today: string,
  architectures: readonly string[] = [goArch()],
  /** The cluster can pass several minor versions in one command. */
  climbs = false,
): Promise<readonly UpgradeTarget[]> {
  const shown = newestFirst([
    ...new Set([...newestOfMinors(releases), ...supportedKubernetesVersions(), ...discoveredReleases()]),
  ]);
  const current = parseVersion(from ?? '');
  const isOld = climbs && isOnlyAdopted(from ?? '');
  const oldest = shown.findLast((one) => endOfLifeDate(one, today) === undefined);
  const supported = shown.find((one) => minorRelease(one) === minorRelease(oldest ?? ''));
  const recommended = isOld ? supported : current && recommendedFrom(current, shown, today);
  return await Promise.all(
    shown.map(
      async (version): Promise<UpgradeTarget> => ({
        version,
        ...verdictOn(current, version, climbs),
        availability: (await isCached({ ...needs, kubernetesVersion: version }, architectures)) ? 'cached' : 'released',
        endOfLife: minorRelease(version)?.endOfLife ?? '',
        ...(version === recommended ? { recommended: true } : {}),
      }),
    ),
  );
}

function newestOfMinors(releases: readonly string[]): readonly string[] {
  const newest = new Map<string, string>();
  for (const version of newestFirst(releases)) {
    const parsed = parseVersion(version);
    if (parsed && !newest.has(minorOf(parsed))) newest.set(minorOf(parsed), version);
  }
  return [...newest.values()];
}

function verdictOn(from: Version | undefined, version: string, climbs: boolean): Pick<UpgradeTarget, 'ok' | 'reason'> {
  const to = parseVersion(version);
  if (from === undefined || to === undefined) return { ok: false, reason: 'the current version is unknown' };
  if (climbs && to.minor - from.minor > 1)
    return { ok: true, reason: `${to.minor - from.minor} upgrades, one for each minor version` };
  const { ok, reason } = controlPlaneUpgrade(from, to);
  return { ok, reason };
}

/**
 * The running minor version's newest patch. If that already runs or is past its end of life, the newest of the
 * next minor version, unless that version is not yet the default for new clusters.
 */
function recommendedFrom(from: Version, shown: readonly string[], today: string): string | undefined {
  const newer = shown.flatMap((text) => {
    const version = parseVersion(text);
    return version && compareVersions(version, from) > 0 && controlPlaneUpgrade(from, version).ok ? version : [];
  });
  const isSameMinor = ({ minor }: Version) => minor === from.minor;
  const patch = newer.find(isSameMinor);
  const newest = parseVersion(DEFAULT_KUBERNETES_VERSION)?.minor ?? 0;
  const next = newer.find((version) => !isSameMinor(version) && version.minor <= newest);
  const hasEnded = endOfLifeDate(`${minorOf(from)}.0`, today) !== undefined;
  const best = hasEnded ? (next ?? patch) : (patch ?? next);
  return best && shown.find((text) => text === `${minorOf(best)}.${best.patch}`);
}

async function isCached(needs: ArtifactRequirements, architectures: readonly string[]): Promise<boolean> {
  const listed = await listArtifacts(forArchitectures(requiredArtifacts(needs), architectures));
  return listed.every(({ state }) => state === 'cached');
}
