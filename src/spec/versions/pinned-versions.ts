// spec.versions: patch releases that are newer than those of the cluster's Kubernetes release.
import { isOlder, parseVersion } from './versions.ts';

export const PINNABLE = ['runc', 'containerd', 'etcd'] as const;
export type Pinnable = (typeof PINNABLE)[number];
export type PinnedVersions = Readonly<Partial<Record<Pinnable, string>>>;

export function isSameMinor(a: string, b: string): boolean {
  const [left, right] = [parseVersion(a), parseVersion(b)];
  return left !== undefined && left.major === right?.major && left.minor === right.minor;
}

/** A pin is a minimum within its minor version, so a forgotten one never holds back the fixes of an upgrade. */
export function withPins<V extends Required<PinnedVersions>>(release: V, pins: PinnedVersions = {}): V {
  const applies = (name: Pinnable, pin = pins[name] ?? ''): boolean =>
    isSameMinor(release[name], pin) && isOlder(release[name], pin);
  return { ...release, ...Object.fromEntries(PINNABLE.flatMap((name) => (applies(name) ? [[name, pins[name]]] : []))) };
}
