// Short forms for recipes.
import type { BinaryRecipe, ImageRecipe, ReleaseFile, SourceProject } from './recipe-types.ts';

/** `checksum` is the name of a file beside the release file, or a suffix for the release file's URL. */
export function recipe(
  name: string,
  project: SourceProject,
  source: string,
  release?: Omit<ReleaseFile, 'checksumUrl'> & { readonly checksum: string },
): BinaryRecipe {
  const { version } = project;
  if (release === undefined) return { name, version, project, source };
  const { url, checksum, entry, signing } = release;
  const checksumUrl = checksum.startsWith('.') ? url + checksum : new URL(checksum, url).href;
  return { name, version, project, source, release: { url, checksumUrl, entry, signing } };
}

export function github(repository: string, version: string, file: string): string {
  return `https://github.com/${repository}/releases/download/${version}/${file}`;
}

export function oneBinary(name: string, path: string, extra: Partial<ImageRecipe> = {}): ImageRecipe {
  return { name, files: [{ binary: name, path }], entrypoint: [path], ...extra };
}
