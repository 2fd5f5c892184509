// How a machine that has installed an artifact makes this host's file of it again, byte for byte.
import { splitArchive } from '../../../artifacts/oci.ts';
import type { CachedArtifact } from '../../../artifacts/types.ts';

/** What a machine says that it has. Only the receiver's checksum proves it. */
export interface Installed {
  /** By path. */
  readonly binaries: Readonly<Record<string, { readonly sha256?: string } | undefined>>;
  readonly blobDirectory: string;
  readonly blobs: ReadonlySet<string>;
}

/** A file of the sender, or bytes from this host. */
export type Piece = { readonly path: string; readonly sizeBytes: number } | Buffer;

/** Undefined if the machine lacks a piece. */
export type PiecesOn = (installed: Installed) => readonly Piece[] | undefined;

/** An image's archive has containerd's blobs between headers of tar. `ctr images export` would write other bytes. */
export async function piecesOf({ artifact, path, sha256, sizeBytes }: CachedArtifact): Promise<PiecesOn> {
  if (artifact.kind === 'binary') {
    const { installPath } = artifact;
    return ({ binaries }) =>
      binaries[installPath]?.sha256 === sha256 ? [{ path: installPath, sizeBytes }] : undefined;
  }
  const parts = await splitArchive(path);
  return ({ blobs, blobDirectory }) =>
    parts?.every((part) => !('sha256' in part) || blobs.has(part.sha256))
      ? parts.map((part) =>
          'sha256' in part ? { path: `${blobDirectory}/${part.sha256}`, sizeBytes: part.sizeBytes } : part,
        )
      : undefined;
}
