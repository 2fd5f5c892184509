// Upstream's images: downloaded by digest, and stored as archives that containerd imports.
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import type { RegistriesSpec } from '../../spec/types.ts';
import { imageRecipeHash } from '../build/index.ts';
import { fileKey, lookUpCache, partialDir } from '../cache.ts';
import { currentLock, type Lock } from '../lock.ts';
import { blobPath, type Descriptor, fileEntry, layoutEntries, storeArchive, type TarEntry, textEntry } from '../oci.ts';
import { archOf } from '../platform.ts';
import { withProgress } from '../progress.ts';
import { recipesOfImage } from '../recipes/recipes.ts';
import { refuseBuild } from '../refuse-build.ts';
import { DiscardedError } from '../signatures/policy.ts';
import { isFatal } from '../source.ts';
import type { ImageArtifact } from '../types.ts';
import { RequestError } from './connect.ts';
import type { ReleaseNetwork } from './http.ts';
import { verifyImageSignature } from './image-signature.ts';
import { downloadEach, InterruptedError } from './interrupted.ts';
import { type ImageLocation, imageLocations } from './places.ts';
import { openRepository, type Repository } from './registry.ts';
import type { RegistryAccess } from './registry-access.ts';
import { RefusedError } from './resume.ts';

/** Returns the reason for each image that it could not provide. Throws like `BinarySource.obtain`. */
export type ImageSource = (
  ctx: Context,
  images: readonly ImageArtifact[],
) => Promise<ReadonlyMap<ImageArtifact, string>>;

/** The recipe that the cache records for an image from a registry. */
export function pulledRecipe(artifact: ImageArtifact): string {
  return `${artifact.reference} linux/${archOf(artifact)}`;
}

/** With registries.default set, throws for missing or discarded images instead of trying another source. */
export function registrySource(
  network: ReleaseNetwork,
  registries?: RegistriesSpec,
  access?: RegistryAccess,
): ImageSource {
  return async (ctx, images) => {
    const pull: Pull = { ctx, network, locked: currentLock().images, fetched: new Map() };
    const done: string[] = [];
    const errors = await downloadEach(ctx, images, async (image) => {
      done.push(...(await pullFromAny(pull, imageLocations(image.reference, registries, access), image)));
    });
    // Blobs of the failed images stay, to be resumed.
    for (const path of done) await rm(path, { force: true });
    const failures = new Map([...errors].map(([image, error]) => [image, messageOf(error)]));
    if (registries?.default !== undefined && failures.size > 0) {
      const discarded = [...errors.values()].find((error) => error instanceof DiscardedError);
      throw discarded?.reason ?? lacking(registries.default, failures);
    }
    const hasResponded = ({ reference }: ImageArtifact) =>
      imageLocations(reference, registries).some(({ url }) => network.hasResponded(url));
    const refused = [...errors].filter(([image, error]) => hasResponded(image) && !isPackedAsIs(image, error));
    // An image that was packed before needs no build.
    const listed = await Promise.all(refused.map(([image]) => lookUpCache(fileKey(image), [imageRecipeHash(image)])));
    refuseBuild(refused.filter((_, index) => listed[index]?.state !== 'cached'));
    return failures;
  };
}

/** Upstream publishes some images days after their binaries. Packing official binaries compiles nothing. */
function isPackedAsIs(image: ImageArtifact, error: unknown): boolean {
  if (!(error instanceof RefusedError && error.status === 404)) return false;
  const { binaries } = recipesOfImage(image);
  return binaries.length > 0 && binaries.every(({ release }) => release !== undefined);
}

/** What the images of one pull share. */
interface Pull {
  readonly ctx: Context;
  readonly network: ReleaseNetwork;
  readonly locked: Lock['images'];
  /** Paths of blobs by digest. Images of one project share layers. */
  readonly fetched: Map<string, Promise<string>>;
}

function lacking(registry: string, failures: ReadonlyMap<ImageArtifact, string>): QuorateError {
  const lines = [...failures].map(([{ reference }, reason]) => `\n  ${reference}: ${reason}`);
  const [{ reference } = { reference: '' }] = failures.keys();
  const copy = `docker://${registry}/${reference.replace(/^[^/]+\//, '')}`;
  return new QuorateError('ARTIFACT_UNAVAILABLE', `cannot get all images from ${registry}:${lines.join('')}`, {
    hint: `copy the missing images to the registry, for example: skopeo copy --all docker://${reference} ${copy}`,
    data: { missing: [...failures.keys()].map(({ name, version }) => ({ name, version })) },
  });
}

/** Tries the registries in order. Throws an Error with the reason of each failure. */
async function pullFromAny(
  pull: Pull,
  places: readonly ImageLocation[],
  image: ImageArtifact,
): Promise<readonly string[]> {
  const errors: unknown[] = [];
  for (const place of places) {
    try {
      return await pullImage(pull, openRepository(pull.network, place), image);
    } catch (error) {
      if (isFatal(error)) throw error;
      errors.push(error);
    }
  }
  const reasons = errors.map(messageOf).join('; ');
  if (errors.some((error) => error instanceof InterruptedError)) throw new InterruptedError(reasons);
  const isAbsent = errors.every(
    (error) => error instanceof RequestError || (error instanceof RefusedError && error.status === 404),
  );
  const failure =
    isAbsent && errors.some((error) => error instanceof RefusedError)
      ? new RefusedError(reasons, 404)
      : new Error(reasons);
  throw errors.find((error) => error instanceof DiscardedError) ?? failure;
}

/** Stores one image. Returns the downloaded files. */
async function pullImage(pull: Pull, repository: Repository, artifact: ImageArtifact): Promise<readonly string[]> {
  const { ctx } = pull;
  const start = Date.now();
  const { name, reference } = artifact;
  const locked = pull.locked[reference];
  const pinned = locked?.manifests[archOf(artifact)];
  return await withProgress(ctx, name, 'download', { detail: reference }, async (update) => {
    const { tagDigest, manifest, body, blobs } = await repository.image(ctx, archOf(artifact), pinned);
    const signedBy =
      pinned === undefined
        ? await verifyImageSignature(ctx, pull.network, repository, artifact, tagDigest)
        : locked?.signedBy;
    const total = blobs.reduce((sum, { size }) => sum + size, 0);
    const files = new Map<string, TarEntry>([[manifest.digest, textEntry(blobPath(manifest), body)]]);
    const paths: string[] = [];
    let done = 0;
    for (const blob of blobs) {
      const onProgress = (fraction = 0) => update({ fraction: (done + fraction * blob.size) / total });
      const path = await fetchBlob(pull, repository, blob, onProgress);
      done += blob.size;
      files.set(blob.digest, fileEntry(blobPath(blob), path, blob.size, 0o644));
      paths.push(path);
    }
    const entries = layoutEntries({ reference, architecture: archOf(artifact) }, manifest, [...files.values()]);
    const record = { source: 'registry', tookMs: Date.now() - start, recipe: pulledRecipe(artifact) } as const;
    await storeArchive(ctx, artifact, entries, { ...record, signedBy });
    ctx.emit('artifact.ready', { artifact: name, source: 'registry', durationMs: Date.now() - start });
    return paths;
  });
}

async function fetchBlob(
  { ctx, fetched }: Pull,
  repository: Repository,
  blob: Descriptor,
  onProgress: (fraction?: number) => void,
): Promise<string> {
  // If another image's download fails, this registry may still have the blob.
  for (let shared = fetched.get(blob.digest); shared !== undefined; shared = fetched.get(blob.digest)) {
    const path = await shared.catch(() => undefined);
    if (path !== undefined) return path;
  }
  const path = join(partialDir(), blob.digest.replace(':', '-'));
  const download = repository.blob(ctx, blob, path, { onProgress }).then(
    () => path,
    (error: unknown) => {
      fetched.delete(blob.digest);
      throw error;
    },
  );
  fetched.set(blob.digest, download);
  return await download;
}
