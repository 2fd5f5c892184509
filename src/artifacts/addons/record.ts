// The form of an add-on's record: its version, its images, and where they come from.

import type { PinnedVersions } from '../../spec/versions/pinned-versions.ts';
import type { UpstreamRange } from '../../spec/versions/releases.ts';
import type { BinaryRecipe, ImageRecipe, ManifestRecipe } from '../recipes/recipe-types.ts';

/** The part of a ClusterSpec that decides which artifacts a cluster needs. */
export interface ArtifactRequirements {
  readonly kubernetesVersion: string;
  readonly versions?: PinnedVersions;
  readonly monitoring?: { readonly enabled: boolean };
  readonly fips?: boolean;
  /** The pod network. Default: flannel. */
  readonly networking?: {
    readonly cni: string;
    readonly former?: string;
    readonly cilium?: { readonly kubeProxyReplacement: boolean; readonly mesh?: object };
  };
  readonly services?: { readonly addresses: readonly string[] };
  readonly storage?: { readonly local?: boolean };
  readonly gateway?: boolean;
}

export interface AddonImage {
  readonly reference: string;
  /** How quorate packs the image if it cannot be pulled. */
  readonly recipe: ImageRecipe;
}

export interface AddonRecord {
  readonly isWanted: (needs: ArtifactRequirements) => boolean;
  /** As upstream's tags spell them, by the names that `quorate version` shows. */
  readonly versions: Readonly<Record<string, string>>;
  /** The Go module whose tags show newer releases, by the same names. */
  readonly modules: Readonly<Record<string, string>>;
  /** Absent if upstream lists no versions of Kubernetes. */
  readonly range?: UpstreamRange;
  readonly images: Readonly<Record<string, AddonImage>>;
  readonly manifests?: Readonly<Record<string, ManifestRecipe>>;
  /** The binaries in its images, and those that it needs on machines. */
  readonly binaries: (kubernetesVersion: string, arch: string) => readonly BinaryRecipe[];
}

export function hasNetwork(name: string): AddonRecord['isWanted'] {
  return ({ networking = { cni: 'flannel' } }) => networking.cni === name || networking.former === name;
}
