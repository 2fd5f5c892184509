// spec.versions: patch releases that are newer than those of the cluster's Kubernetes release.
import { recommendedContainerd } from './release-components.ts';
import { isOlder, parseVersion } from './versions.ts';

export const PINNABLE = ['runc', 'containerd', 'etcd'] as const;
export type Pinnable = (typeof PINNABLE)[number];
export type PinnedVersions = { readonly [name in Pinnable]?: string | undefined };

export function isSameMinor(a: string, b: string): boolean {
  const [left, right] = [parseVersion(a), parseVersion(b)];
  return left !== undefined && left.major === right?.major && left.minor === right.minor;
}

type Release = Readonly<Record<Pinnable | 'kubernetes', string>>;

/** The oldest version that a cluster with this pin gets. A pin of containerd can also choose the recommended line. */
export function minimumVersion(release: Release, name: Pinnable, pin: string): string {
  const other = name === 'containerd' ? recommendedContainerd(release.kubernetes) : undefined;
  return other !== undefined && isSameMinor(other, pin) ? other : release[name];
}

/** A pin is a minimum within its minor version, so a forgotten one never holds back the fixes of an upgrade. */
export function withPins<V extends Release>(release: V, pins: PinnedVersions = {}): V {
  const versionOf = (name: Pinnable, pin = pins[name] ?? ''): string => {
    const minimum = minimumVersion(release, name, pin);
    return isSameMinor(minimum, pin) && isOlder(minimum, pin) ? pin : minimum;
  };
  return { ...release, ...Object.fromEntries(PINNABLE.map((name) => [name, versionOf(name)])) };
}
