import compare from 'semver/functions/compare.js';
import parse from 'semver/functions/parse.js';
import { count } from '../../core/terminal/format.ts';

/** cluster.yaml may have v1.36.3 or 1.36.3. */
export function withVPrefix(version: string): string {
  return version.startsWith('v') ? version : `v${version}`;
}

export interface Version {
  readonly major: number;
  readonly minor: number;
  readonly patch: number;
  /** `rc.1` in v1.37.0-rc.1. */
  readonly prerelease?: string;
}

export interface VersionVerdict {
  readonly ok: boolean;
  readonly reason: string;
}

/** Minor versions between a kubelet and a newer API server, since Kubernetes 1.28. */
export const KUBELET_SKEW = 3;

export function parseVersion(text: string): Version | undefined {
  const parsed = parse(text);
  if (parsed === null) return undefined;
  const { major, minor, patch, prerelease } = parsed;
  return { major, minor, patch, ...(prerelease.length > 0 && { prerelease: prerelease.join('.') }) };
}

export function formatVersion({ major, minor, patch, prerelease }: Version): string {
  return `v${major}.${minor}.${patch}${prerelease === undefined ? '' : `-${prerelease}`}`;
}

/** Negative if a is older (semver 2.0, section 11). */
export function compareVersions(a: Version, b: Version): number {
  return compare(formatVersion(a), formatVersion(b));
}

/** Omits strings that are not versions. */
export function newestFirst(versions: readonly string[]): readonly string[] {
  const parsed = versions.flatMap((text) => parseVersion(text) ?? []);
  return parsed.sort((a, b) => compareVersions(b, a)).map(formatVersion);
}

/** False if either string is not a version. */
export function isOlder(a: string, b: string): boolean {
  const [left, right] = [parseVersion(a), parseVersion(b)];
  return left !== undefined && right !== undefined && compareVersions(left, right) < 0;
}

/** False if either string is not a version. */
export function isOlderMinor(a: string, b: string): boolean {
  return isOlder(a, b) && parseVersion(a)?.minor !== parseVersion(b)?.minor;
}

/** kubernetes.io/releases/version-skew-policy */
export function kubeletSkew(kubelet: Version, apiServer: Version): VersionVerdict {
  const pair = `kubelet ${formatVersion(kubelet)} with API server ${formatVersion(apiServer)}`;
  if (kubelet.major !== apiServer.major) return no(`${pair}: different major versions`);
  const distance = apiServer.minor - kubelet.minor;
  if (distance < 0) return no(`${pair}: it must not be newer than the API server; upgrade the control planes first`);
  const older = `${pair}: ${count(distance, 'minor version')} older, at most ${KUBELET_SKEW} allowed`;
  if (distance > KUBELET_SKEW) return no(`${older}; upgrade it first`);
  return yes(distance === 0 ? `${pair}: same minor version` : older);
}

/** False if either string is not a version. */
export function isWithinSkew(kubelet: string, apiServer: string): boolean {
  const [left, right] = [parseVersion(kubelet), parseVersion(apiServer)];
  return left !== undefined && right !== undefined && kubeletSkew(left, right).ok;
}

/** Allows only upgrades, one minor version at a time. */
export function controlPlaneUpgrade(from: Version, to: Version): VersionVerdict {
  const step = `${formatVersion(from)} to ${formatVersion(to)}`;
  if (compareVersions(to, from) === 0) return yes(`${formatVersion(to)} is already running`);
  if (compareVersions(to, from) < 0) {
    return no(`${step} is a downgrade: the older API server may not be able to read stored objects`);
  }
  if (from.major !== to.major) return no(`${step} changes the major version`);
  const distance = to.minor - from.minor;
  if (distance <= 1) return yes(distance === 0 ? `${step} is a patch upgrade` : `${step} is the next minor version`);
  return no(`${step} skips ${count(distance - 1, 'minor version')}: upgrade to v${from.major}.${from.minor + 1} first`);
}

function yes(reason: string): VersionVerdict {
  return { ok: true, reason };
}

function no(reason: string): VersionVerdict {
  return { ok: false, reason };
}
