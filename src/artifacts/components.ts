// The version of every component of a Kubernetes release.

import { QuorateError } from '../core/errors.ts';
import { type PinnedVersions, withPins } from '../spec/versions/pinned-versions.ts';
import { listedComponents, type Parts, type ReleaseVersions, releaseOf } from '../spec/versions/release-components.ts';
import { isOnlyAdopted, KUBERNETES_VERSIONS, testedRelease, whyUnsupported } from '../spec/versions/releases.ts';
import { isOlder } from '../spec/versions/versions.ts';
import { ADDON_VERSIONS } from './addons/index.ts';
import { cachedKubeadmVersions, type KubeadmVersions } from './releases/store.ts';

export type ComponentVersions = ReleaseVersions & typeof ADDON_VERSIONS;

/** The first is the default. */
export function supportedKubernetesVersions(): readonly string[] {
  return KUBERNETES_VERSIONS;
}

/**
 * The kubeadm of an unlisted release may name newer versions, once releases/learn.ts has asked it. `pins`:
 * spec.versions. Throws SPEC_UNSUPPORTED.
 */
export function componentVersions(kubernetes: string, pins?: PinnedVersions): ComponentVersions {
  requireSupported(kubernetes);
  const listed = listedComponents(kubernetes);
  const learned = releaseOf(kubernetes) || isOnlyAdopted(kubernetes) ? undefined : cachedKubeadmVersions(kubernetes);
  return withPins({ kubernetes, ...listed, ...newerParts(listed, learned), ...ADDON_VERSIONS }, pins);
}

/** True if the component versions of a release are known for certain. */
export function isKnownRelease(kubernetesVersion: string): boolean {
  return (
    isOnlyAdopted(kubernetesVersion) ||
    (releaseOf(kubernetesVersion) ?? cachedKubeadmVersions(kubernetesVersion)) !== undefined
  );
}

/** Throws SPEC_UNSUPPORTED for a version that no cluster can run. */
export function requireSupported(kubernetesVersion: string): void {
  const reason = whyUnsupported(kubernetesVersion, true) && whyUnsupported(kubernetesVersion);
  if (reason === undefined) return;
  throw new QuorateError('SPEC_UNSUPPORTED', `Kubernetes ${kubernetesVersion} ${reason}`, {
    hint: `choose ${testedRelease(kubernetesVersion)}, or see: quorate upgrade`,
  });
}

/** A patch release never downgrades a component. */
function newerParts(before: Parts, learned: KubeadmVersions | undefined): Partial<Parts> {
  const parts = Object.entries(learned ?? {}) as [keyof KubeadmVersions, string][];
  return Object.fromEntries(parts.filter(([name, version]) => isOlder(before[name], version)));
}
