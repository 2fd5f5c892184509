// Upstream's manifests of add-ons: files of a project's source tree, joined into one YAML stream with a pinned sha256.

import { createHash } from 'node:crypto';
import { readFile, rmdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import type { ManifestName } from '../addons/index.ts';
import { ADDON_MANIFESTS } from '../addons/index.ts';
import { fetchSourceCode } from '../build/index.ts';
import { fileKey, makeStagingDir, mapDiskFullError, storeInCache } from '../cache.ts';
import { type ReleaseNetwork, readText } from '../download/http.ts';
import { withProgress } from '../progress.ts';
import { isFatal } from '../source.ts';
import type { ManifestArtifact } from '../types.ts';
import type { ManifestRecipe } from './recipe-types.ts';

/** Only manifestArtifact makes these artifacts, and it takes no other names. */
const recipeOf = ({ name }: ManifestArtifact): ManifestRecipe => ADDON_MANIFESTS[name as ManifestName];

export function manifestUrls(artifact: ManifestArtifact): readonly string[] {
  const { repository, files } = recipeOf(artifact);
  return files.map((file) => `https://raw.githubusercontent.com/${repository}/${artifact.version}/${file}`);
}

/**
 * Caches a manifest from upstream's repository, or else from its Go module. The caller holds the lock of the cache.
 * Throws ARTIFACT_UNAVAILABLE, ARTIFACT_CORRUPT, DISK_FULL, ABORTED.
 */
export async function fetchManifest(ctx: Context, artifact: ManifestArtifact, network: ReleaseNetwork): Promise<void> {
  const start = Date.now();
  const sources = { download: fromRepository, build: fromModule } as const;
  const reasons: string[] = [];
  for (const source of ['download', 'build'] as const) {
    try {
      const text = (await sources[source](ctx, artifact, network)).join('\n---\n');
      return await store(artifact, text, { source, tookMs: Date.now() - start });
    } catch (error) {
      if (isFatal(error)) throw error;
      reasons.push(`${source}: ${messageOf(error)}`);
    }
  }
  const { name, version } = artifact;
  throw new QuorateError(
    'ARTIFACT_UNAVAILABLE',
    `no source provides:\n  ${name} ${version}\n    ${reasons.join('\n    ')}`,
    {
      hint: 'check the network and GOPROXY, or pass --bundle DIR made on another host',
      data: { missing: [{ name, version }] },
    },
  );
}

function fromRepository(ctx: Context, artifact: ManifestArtifact, network: ReleaseNetwork): Promise<string[]> {
  return withProgress(ctx, artifact.name, 'download', {}, async () => {
    const texts: string[] = [];
    for (const url of manifestUrls(artifact)) texts.push(await readText(ctx, network, url));
    return texts;
  });
}

async function fromModule(ctx: Context, artifact: ManifestArtifact, network: ReleaseNetwork): Promise<string[]> {
  const { project, files } = recipeOf(artifact);
  const directory = await fetchSourceCode(ctx, project, network);
  return await Promise.all(files.map((file) => readFile(join(directory, file), 'utf8')));
}

async function store(
  artifact: ManifestArtifact,
  text: string,
  record: { readonly source: 'download' | 'build'; readonly tookMs: number },
): Promise<void> {
  const sha256 = createHash('sha256').update(text).digest('hex');
  const pinned = recipeOf(artifact).sha256;
  if (sha256 !== pinned) throw new Error(`the files have sha256 ${sha256}, the catalog pins ${pinned}`);
  const staging = await makeStagingDir(artifact.name);
  const path = join(staging, 'manifest.yaml');
  await mapDiskFullError(path, () => writeFile(path, text));
  await storeInCache(fileKey(artifact), path, { ...record, sha256 });
  await rmdir(staging);
}
