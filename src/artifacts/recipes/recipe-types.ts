// The forms of the recipes for binaries, images and manifests.
import type { ImageConfig } from '../oci.ts';
import type { FileSigning } from '../signatures/signers.ts';
import type { FipsModule, Platform } from '../types.ts';

export interface GoModule {
  readonly path: string;
  readonly version: string;
  /** `h1:…` as in go.sum. Absent if only the Go checksum database knows it. */
  readonly sum?: string;
}

/** A program or library that a build needs on this host. */
export interface BuildTool {
  readonly name: string;
  /** Succeeds where the tool is installed. */
  readonly probe: readonly string[];
  readonly debianPackage: string;
}

/** Returns the new content of a file; the old content is empty for a new file. */
export type SourceEdit = (content: string) => string;

export interface SourceProject {
  /** kubernetes-v1.36.3 */
  readonly id: string;
  readonly version: string;
  readonly compiler: 'go' | 'gcc';
  /** The first is the main module. */
  readonly modules: readonly GoModule[];
  readonly cgo: boolean;
  readonly tags: readonly string[];
  /** Link flags beside `-s -w`; for gcc, all flags. */
  readonly flags: readonly string[];
  /** The published version of modules that the main module's go.mod takes from `./staging/`. */
  readonly stagingVersion?: string;
  /**
   * Compiled in one build with this project and its versions of shared libraries. Otherwise every add-on would
   * compile another version of the Kubernetes client.
   */
  readonly builtWith?: SourceProject;
  /** Changes to files of the main module, by path. */
  readonly edits?: Readonly<Record<string, SourceEdit>>;
  readonly tools: readonly BuildTool[];
  readonly fips?: FipsModule;
  /** Set if this host cannot run the result, or is not Linux. */
  readonly platform?: Platform;
}

/** A file that upstream publishes together with its sha256. */
export interface ReleaseFile {
  readonly url: string;
  /** A bare sha256, or lines of sha256sum. */
  readonly checksumUrl: string;
  /** The path of the binary in a tar.gz; absent if the file is the binary. */
  readonly entry?: string;
  /** Absent if only the checksum is verified. */
  readonly signing?: FileSigning;
}

export interface BinaryRecipe {
  readonly name: string;
  readonly version: string;
  readonly project: SourceProject;
  /** Go import path, or the C file in the module. */
  readonly source: string;
  /** Absent if upstream publishes no binary with a checksum. */
  readonly release?: ReleaseFile;
  readonly fips?: FipsModule;
  readonly platform?: Platform;
}

export interface ImageRecipe extends Pick<ImageConfig, 'entrypoint' | 'cmd' | 'env' | 'user'> {
  readonly name: string;
  /** Binaries by the names of their recipes, and their absolute paths in the image. */
  readonly files: readonly { readonly binary: string; readonly path: string }[];
  /** Empty directories, in addition to the directories that every image has. */
  readonly directories?: readonly string[];
  /** Programs of this host that upstream's image has too, with their shared libraries. */
  readonly hostTools?: readonly string[];
  /** Debian packages whose programs the image contains, with their shared libraries. */
  readonly packages?: readonly string[];
  /** Links each command of the package busybox into /usr/bin. */
  readonly hasApplets?: boolean;
  /** Files and directories to copy from the source tree of the image's first binary. */
  readonly sources?: readonly SourceFiles[];
  /** Symbolic links: target by absolute path. */
  readonly links?: Readonly<Record<string, string>>;
  /** Small files of upstream's base image: content by absolute path. */
  readonly texts?: Readonly<Record<string, string>>;
}

export interface SourceFiles {
  /** Path in the main module. */
  readonly from: string;
  /** Absolute path in the image. */
  readonly to: string;
  /** Mode of a single file. Default: 0644, because Go modules store no file modes. */
  readonly mode?: number;
  /** Entries of a directory to leave out of the image. */
  readonly except?: readonly string[];
}

/** Files of a project's source tree, joined into one YAML stream. */
export interface ManifestRecipe {
  /** On GitHub. */
  readonly repository: string;
  /** Its version is the manifest's. */
  readonly project: SourceProject;
  readonly files: readonly string[];
  /** Of the joined files. */
  readonly sha256: string;
}
