// Packs images that no registry provided.
import { createHash } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Context } from '../../core/context.ts';
import type { CacheEntry } from '../cache.ts';
import { fileEntry, imageArchive, linkEntry, storeArchive, type TarEntry, textEntry } from '../oci.ts';
import { archOf } from '../platform.ts';
import { withProgress } from '../progress.ts';
import type { ImageRecipe, SourceFiles } from '../recipes/recipe-types.ts';
import type { ImageArtifact } from '../types.ts';
import { appletLinks } from './busybox.ts';
import { extractPackagePrograms } from './debian-programs.ts';
import { listFilesRecursively, treeEntries } from './file-tree.ts';
import { hostToolEntries } from './host-tools.ts';
import { imageRecipe } from './image-recipes.ts';

/** Increase it when the packer's output changes. */
const FORMAT = 1;

/** Identifies how an image is packed, not counting its binaries. */
export function imageRecipeHash(artifact: ImageArtifact): string {
  const { name, reference } = artifact;
  const facts = { format: FORMAT, arch: archOf(artifact), reference, recipe: imageRecipe(name) };
  return createHash('sha256').update(JSON.stringify(facts)).digest('hex').slice(0, 16);
}

/**
 * Fetches all contents of an image except its binaries. Returns a function that packs the image, given the binaries'
 * paths by name. Throws ARTIFACT_UNAVAILABLE, HOST_TOOL_MISSING, DISK_FULL, ABORTED.
 */
export async function prepareImage(
  ctx: Context,
  artifact: ImageArtifact,
  recipe: ImageRecipe,
  sourceCode: () => Promise<string>,
): Promise<(binaries: ReadonlyMap<string, string>) => Promise<CacheEntry>> {
  const { name, reference } = artifact;
  const content = await preparedContent(ctx, archOf(artifact), recipe, sourceCode);
  return async (binaries) => {
    const start = Date.now();
    return await withProgress(ctx, name, 'pack', { detail: reference }, async () => {
      const files = layerEntries([...content, ...(await binaryEntries(recipe, binaries))]);
      const { entries } = await imageArchive({ reference, architecture: archOf(artifact), ...recipe }, files);
      const record = { source: 'pack', tookMs: Date.now() - start, recipe: imageRecipeHash(artifact) } as const;
      return await storeArchive(ctx, artifact, entries, record);
    });
  };
}

async function preparedContent(
  ctx: Context,
  arch: string,
  recipe: ImageRecipe,
  sourceCode: () => Promise<string>,
): Promise<readonly TarEntry[]> {
  const { directories = [], links = {}, texts = {}, hostTools = [], packages = [], sources = [] } = recipe;
  const entries = packages.length === 0 ? [] : [...(await extractPackagePrograms(ctx, recipe.name, packages, arch))];
  if (recipe.hasApplets) entries.push(...(await appletLinks(entries)));
  if (sources.length > 0) {
    const module = await sourceCode();
    for (const files of sources) entries.push(...(await sourceEntries(module, files)));
  }
  for (const tool of hostTools) entries.push(...(await hostToolEntries(ctx, tool)));
  return [
    ...entries,
    ...directories.map((path) => directory(path.slice(1), 0o777)),
    ...Object.entries(links).map(([path, target]) => linkEntry(path.slice(1), target)),
    ...Object.entries(texts).map(([path, text]) => textEntry(path.slice(1), text)),
  ];
}

async function sourceEntries(
  module: string,
  { from, to, mode = 0o644, except = [] }: SourceFiles,
): Promise<readonly TarEntry[]> {
  const source = join(module, from);
  const info = await stat(source);
  if (info.isFile()) return [fileEntry(to.slice(1), source, info.size, mode)];
  const paths = await listFilesRecursively(source);
  const kept = paths.filter((path) => !except.includes(path.split('/')[0] ?? ''));
  return await treeEntries(source, kept, to.slice(1));
}

async function binaryEntries(recipe: ImageRecipe, binaries: ReadonlyMap<string, string>): Promise<readonly TarEntry[]> {
  return await Promise.all(
    recipe.files.map(async ({ binary, path }) => {
      const source = binaries.get(binary);
      if (source === undefined) throw new Error(`image ${recipe.name} needs ${binary}, which was not obtained`);
      return fileEntry(path.slice(1), source, (await stat(source)).size, 0o755);
    }),
  );
}

function directory(path: string, mode: number): TarEntry {
  return { type: 'directory', path, mode };
}

/** What every image has. Paths have no leading slash. */
const BASE: readonly TarEntry[] = [
  textEntry('etc/group', 'root:x:0:\nnobody:x:65534:\n'),
  // Makes the resolvers of Go and glibc read /etc/hosts first, which has the pod's own name.
  textEntry('etc/nsswitch.conf', 'hosts: files dns\n'),
  textEntry(
    'etc/passwd',
    'root:x:0:0:root:/root:/sbin/nologin\nnobody:x:65534:65534:nobody:/nonexistent:/sbin/nologin\n',
  ),
  directory('tmp', 0o1777),
];

/** Adds base files and missing parents. Sorted, so that the bytes are the same on every host. */
export function layerEntries(content: readonly TarEntry[]): readonly TarEntry[] {
  const byPath = new Map([...BASE, ...content].map((entry) => [entry.path, entry]));
  for (const path of [...byPath.keys()]) {
    for (let parent = dirname(path); parent !== '.'; parent = dirname(parent)) {
      if (!byPath.has(parent)) byPath.set(parent, directory(parent, 0o755));
    }
  }
  // By code unit, not by locale: the digest must not depend on the user's language.
  return [...byPath.values()].sort((a, b) => (a.path < b.path ? -1 : 1));
}
