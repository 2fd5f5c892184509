// Types of the binaries and images that a cluster needs. catalog.ts pins the versions.

/** A program that is installed on machines. */
export interface BinaryArtifact {
  readonly kind: 'binary';
  readonly name: string;
  readonly version: string;
  /** Absolute path on the machine. */
  readonly installPath: string;
  readonly fips?: FipsModule;
}

/** A container image with upstream's name. */
export interface ImageArtifact {
  readonly kind: 'image';
  readonly name: string;
  readonly version: string;
  /** registry.k8s.io/kube-apiserver:v1.36.3 */
  readonly reference: string;
  readonly fips?: FipsModule;
}

/** Version of Go's FIPS-validated cryptographic module that binaries are built with. Absent: not a FIPS build. */
export type FipsModule = 'v1.0.0';

export type Artifact = BinaryArtifact | ImageArtifact;

/** An artifact in the cache, complete and verified. */
export interface CachedArtifact {
  readonly artifact: Artifact;
  /** The binary, or an OCI image archive (tar). */
  readonly path: string;
  readonly sha256: string;
  readonly sizeBytes: number;
}
