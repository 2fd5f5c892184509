// Types of the binaries, images and manifests that a cluster needs. catalog.ts pins the versions.

/** A program that is installed on machines. */
export interface BinaryArtifact {
  readonly kind: 'binary';
  readonly name: string;
  readonly version: string;
  /** Absolute path on the machine. */
  readonly installPath: string;
  /** What a cluster goes without if no source has it. Such a pull warns, and leaves the artifact out. */
  readonly optionalFor?: string;
  readonly fips?: FipsModule;
  readonly platform?: Platform;
}

/** A container image with upstream's name. */
export interface ImageArtifact {
  readonly kind: 'image';
  readonly name: string;
  readonly version: string;
  /** registry.k8s.io/kube-apiserver:v1.36.3 */
  readonly reference: string;
  readonly fips?: FipsModule;
  readonly platform?: Platform;
}

/** Upstream's YAML for an add-on. It stays on the operator's host. */
export interface ManifestArtifact {
  readonly kind: 'manifest';
  readonly name: string;
  readonly version: string;
  /** The same file serves clusters with and without FIPS. */
  readonly fips?: undefined;
  readonly platform?: undefined;
}

/** Version of Go's FIPS-validated cryptographic module that binaries are built with. Absent: not a FIPS build. */
export type FipsModule = 'v1.0.0';

/** linux-arm64, darwin-amd64. Absent: Linux with this host's architecture. */
export type Platform = `${string}-${string}`;

export type Artifact = BinaryArtifact | ImageArtifact | ManifestArtifact;

/** An artifact in the cache, complete and verified. */
export interface CachedArtifact {
  readonly artifact: Artifact;
  /** The binary, the YAML, or an OCI image archive (tar). */
  readonly path: string;
  readonly sha256: string;
  readonly sizeBytes: number;
}

export const optionalFor = (artifact: Artifact): string | undefined =>
  artifact.kind === 'binary' ? artifact.optionalFor : undefined;
