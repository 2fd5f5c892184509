// The Kubernetes releases that clusters can run, and until when upstream supports them.
import { isOlder, parseVersion, type Version } from './versions.ts';

/**
 * Releases that quorate is tested with: the one for new clusters, then the others, newest first. Other patch releases
 * of the same minor versions work too.
 */
export const KUBERNETES_VERSIONS = ['v1.37.3', 'v1.36.8', 'v1.36.3', 'v1.36.1', 'v1.35.4', 'v1.34.4'] as const;

/** The last release of each older minor version. Only adopted clusters run these minor versions. */
export const ADOPTED_VERSIONS: readonly string[] = ['v1.33.13', 'v1.32.13', 'v1.31.14', 'v1.30.14'];

export const DEFAULT_KUBERNETES_VERSION: string = KUBERNETES_VERSIONS[0];

export interface MinorRelease {
  /** v1.36 */
  readonly minor: string;
  /** The last day with security fixes (kubernetes.io/releases). */
  readonly endOfLife: string;
}

/** The minor versions of Kubernetes that a component's makers list for one of its release lines. */
export interface UpstreamRange {
  /** Of the component: v1.20. */
  readonly line: string;
  readonly oldest: string;
  /** Absent if upstream names no upper limit. */
  readonly newest?: string;
}

/** Newest first. */
export const MINOR_RELEASES: readonly MinorRelease[] = [
  { minor: 'v1.37', endOfLife: '2027-10-28' },
  { minor: 'v1.36', endOfLife: '2027-06-28' },
  { minor: 'v1.35', endOfLife: '2027-02-28' },
  { minor: 'v1.34', endOfLife: '2026-10-27' },
];

const ADOPTED_MINORS: readonly MinorRelease[] = [
  { minor: 'v1.33', endOfLife: '2026-06-28' },
  { minor: 'v1.32', endOfLife: '2026-02-28' },
  { minor: 'v1.31', endOfLife: '2025-11-11' },
  { minor: 'v1.30', endOfLife: '2025-07-15' },
];

/** v1.36 of v1.36.3. */
export function minorOf({ major, minor }: Pick<Version, 'major' | 'minor'>): string {
  return `v${major}.${minor}`;
}

/** Undefined for a minor version that quorate does not know. */
export function minorRelease(version: string): MinorRelease | undefined {
  const parsed = parseVersion(version);
  return parsed && [...MINOR_RELEASES, ...ADOPTED_MINORS].find(({ minor }) => minor === minorOf(parsed));
}

export function isOnlyAdopted(version: string): boolean {
  return ADOPTED_MINORS.some((one) => one === minorRelease(version));
}

/** Why clusters cannot run a version, for the end of a sentence; undefined when they can. */
export function whyUnsupported(version: string, isAdopted = false): string | undefined {
  if (!/^v?\d+\.\d+\.\d+$/.test(version)) {
    return parseVersion(version)?.prerelease === undefined
      ? 'is not a Kubernetes release, such as v1.37.3'
      : 'is a pre-release, and clusters run releases only';
  }
  if (minorRelease(version) !== undefined && (isAdopted || !isOnlyAdopted(version))) return undefined;
  if (isAdopted)
    return `is not supported: quorate manages ${ADOPTED_MINORS.at(-1)?.minor} to ${MINOR_RELEASES[0]?.minor}`;
  const known = MINOR_RELEASES.map(({ minor }) => minor).join(', ');
  return `is not supported: this version of quorate installs patch releases of ${known}`;
}

/** The newest tested release of the same minor version, or else the default. */
export function testedRelease(version: string): string {
  const minor = /^v?(\d+\.\d+)(?!\d)/.exec(version.trim())?.[1];
  return KUBERNETES_VERSIONS.find((known) => known.startsWith(`v${minor}.`)) ?? DEFAULT_KUBERNETES_VERSION;
}

/** The version itself, or for an unsupported one the oldest or newest tested release. */
export function nearestRelease(version: string): string {
  if (whyUnsupported(version, true) === undefined) return version;
  const oldest = ADOPTED_VERSIONS.at(-1) ?? DEFAULT_KUBERNETES_VERSION;
  return isOlder(version, oldest) ? oldest : DEFAULT_KUBERNETES_VERSION;
}

/** The day on which support for a version ended; undefined while it lasts. `today`: 2026-12-20. */
export function endOfLifeDate(version: string, today: string): string | undefined {
  const endOfLife = minorRelease(version)?.endOfLife;
  return endOfLife !== undefined && endOfLife < today ? endOfLife : undefined;
}

export function isoDate(now: Date = new Date()): string {
  return now.toISOString().slice(0, 10);
}
