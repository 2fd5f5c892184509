// What a bundle consists of: the layout of the cache, packages by system, quorate itself, and one list of checksums
// that `sha256sum -c` reads.
import { join } from 'node:path';

/** Lists every other file. Written last, so that a partial copy is not taken for a bundle. */
export const CHECKSUMS_FILE = 'SHA256SUMS';
export const SIGNATURE = 'SHA256SUMS.sig';
/** CycloneDX. It is written first. */
export const SBOM = 'sbom.cdx.json';
/** For people who find the bundle. */
export const README = 'README.txt';
/** quorate with Node.js. */
export const QUORATE_PROGRAM = 'quorate';

/** The index of a package repository, as apt expects it (sources.list(5)). */
export const PACKAGE_INDEX = 'Packages';

/** A package repository without directories for one system: debian-12, ubuntu-24.04. */
export function packageRepositoryPath(system: string): string {
  return join('packages', system);
}

/** A file to put into a bundle. */
export interface BundleFile {
  /** Path in the bundle. Must not contain white space, which the checksum list cannot represent. */
  readonly path: string;
  /** A file of this host, or the content. */
  readonly from: string | { readonly content: string };
  readonly sha256: string;
  readonly sizeBytes: number;
}

/** Those of `packages` that a bundle has no file of. Files are named NAME_VERSION_ARCHITECTURE.deb. */
export function unbundledPackages(
  sums: ReadonlyMap<string, string>,
  system: string,
  packages: readonly string[],
): readonly string[] {
  const paths = [...sums.keys()];
  return packages.filter((name) => !paths.some((path) => path.startsWith(`${packageRepositoryPath(system)}/${name}_`)));
}

/** The systems that have packages in a bundle. */
export function bundledSystems(sums: ReadonlyMap<string, string>): readonly string[] {
  return [...sums.keys()].flatMap((path) => /^packages\/([^/]+)\/Packages$/.exec(path)?.[1] ?? []).sort();
}
