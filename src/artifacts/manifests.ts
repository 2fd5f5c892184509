// Upstream's manifests of add-ons: files of a project's source tree, joined into one YAML stream with a pinned sha256.
import { createHash } from 'node:crypto';
import { readFile, rmdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Context } from '../core/context.ts';
import { messageOf, QuorateError } from '../core/errors.ts';
import { fetchSourceCode, projects } from './build/index.ts';
import { fileKey, makeStagingDir, mapDiskFullError, storeInCache } from './cache.ts';
import { GATEWAY_API_RESOURCES } from './catalog.ts';
import { type ReleaseNetwork, readText } from './download/http.ts';
import { withProgress } from './progress.ts';
import type { SourceProject } from './recipe-types.ts';
import { isFatal } from './source.ts';
import type { ManifestArtifact, ManifestName } from './types.ts';

interface ManifestRecipe {
  /** On GitHub. */
  readonly repository: string;
  readonly project: (version: string) => SourceProject;
  readonly files: readonly string[];
  /** Of the joined files, by version. */
  readonly sha256: Readonly<Record<string, string>>;
}

const RECIPES: Readonly<Record<ManifestName, ManifestRecipe>> = {
  'metallb-manifest': {
    repository: 'metallb/metallb',
    project: projects.metallb,
    files: ['config/manifests/metallb-native.yaml'],
    sha256: { 'v0.16.2': 'e5f7c268f114c446dc60aaad71b7cabf861f637743e033e354d7d48592807c6d' },
  },
  'local-path-manifest': {
    repository: 'rancher/local-path-provisioner',
    project: projects.localPathProvisioner,
    files: ['deploy/local-path-storage.yaml'],
    sha256: { 'v0.0.37': '9781b39c24f3f651bd6d6e41b561e04e4904bbdb6d4f8c7a6009df3a702dcd65' },
  },
  'gateway-api-manifest': {
    repository: 'kubernetes-sigs/gateway-api',
    project: projects.gatewayApi,
    files: GATEWAY_API_RESOURCES.map((name) => `config/crd/standard/gateway.networking.k8s.io_${name}.yaml`),
    sha256: { 'v1.5.1': 'd6e67f4b3e70234b5b17ea43a36cf9c545df0b791acbcd0c9fbc7b681b5b268e' },
  },
};

export function manifestUrls({ name, version }: ManifestArtifact): readonly string[] {
  const { repository, files } = RECIPES[name];
  return files.map((file) => `https://raw.githubusercontent.com/${repository}/${version}/${file}`);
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
  const directory = await fetchSourceCode(ctx, RECIPES[artifact.name].project(artifact.version), network);
  return await Promise.all(RECIPES[artifact.name].files.map((file) => readFile(join(directory, file), 'utf8')));
}

async function store(
  artifact: ManifestArtifact,
  text: string,
  record: { readonly source: 'download' | 'build'; readonly tookMs: number },
): Promise<void> {
  const sha256 = createHash('sha256').update(text).digest('hex');
  const pinned = RECIPES[artifact.name].sha256[artifact.version];
  if (sha256 !== pinned) throw new Error(`the files have sha256 ${sha256}, the catalog pins ${pinned}`);
  const staging = await makeStagingDir(artifact.name);
  const path = join(staging, 'manifest.yaml');
  await mapDiskFullError(path, () => writeFile(path, text));
  await storeInCache(fileKey(artifact), path, { ...record, sha256 });
  await rmdir(staging);
}
