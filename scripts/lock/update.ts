// Verifies upstream's files and images as a download does, and enters their digests into a lock.
import { rm } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { type ArtifactRequirements, allArtifacts, supportedKubernetesVersions } from '../../src/artifacts/catalog.ts';
import { type ReleaseNetwork, releaseNetwork } from '../../src/artifacts/download/http.ts';
import { verifyImageSignature } from '../../src/artifacts/download/image-signature.ts';
import { downloadEach } from '../../src/artifacts/download/interrupted.ts';
import { imageLocations } from '../../src/artifacts/download/places.ts';
import { openRepository } from '../../src/artifacts/download/registry.ts';
import { downloadPublished } from '../../src/artifacts/download/releases.ts';
import type { Lock } from '../../src/artifacts/lock.ts';
import { ARCHITECTURES } from '../../src/artifacts/platform.ts';
import type { ReleaseFile } from '../../src/artifacts/recipes/recipe-types.ts';
import { binaryRecipes } from '../../src/artifacts/recipes/recipes.ts';
import { signerOfImage } from '../../src/artifacts/signatures/signers.ts';
import type { ImageArtifact } from '../../src/artifacts/types.ts';
import type { Context } from '../../src/core/context.ts';
import { hasCode, messageOf } from '../../src/core/errors.ts';

type Clusters = readonly ArtifactRequirements[];

export interface LockUpdate {
  readonly lock: Lock;
  /** What could not be verified, or differs from its entry. */
  readonly problems: readonly string[];
}

/** Adds entries for `clusters`, and drops those that neither they nor a listed release use. Never changes a digest. */
export async function updateLock(
  ctx: Context,
  before: Lock,
  clusters: Clusters,
  onVerified: (name: string) => void = () => {},
): Promise<LockUpdate> {
  const network = releaseNetwork();
  const problems: string[] = [];
  const update = async <Subject, Entry extends { readonly signedBy?: string }>(
    entries: Readonly<Record<string, Entry>>,
    subjectsOf: (clusters: Clusters) => ReadonlyMap<string, Subject>,
    verify: (ctx: Context, network: ReleaseNetwork, subject: Subject) => Promise<Entry>,
  ): Promise<Record<string, Entry>> => {
    const used = subjectsOf([
      ...clusters,
      ...supportedKubernetesVersions().map((kubernetesVersion) => ({ kubernetesVersion })),
    ]);
    const kept = new Map(Object.entries(entries).filter(([name]) => used.has(name)));
    const errors = await downloadEach(ctx, [...subjectsOf(clusters)], async ([name, subject]) => {
      const entry = await verify(ctx, network, subject).catch(asProblem);
      const old = kept.get(name) ?? entry;
      if (!isDeepStrictEqual({ ...old, signedBy: '' }, { ...entry, signedBy: '' })) {
        throw new Error(`upstream serves ${JSON.stringify(entry)}, the lock file has ${JSON.stringify(old)}`);
      }
      kept.set(name, entry);
      onVerified(name);
    });
    problems.push(...[...errors].map(([[name], error]) => `${name}: ${messageOf(error)}`));
    return Object.fromEntries([...kept].sort(([a], [b]) => (a < b ? -1 : 1)));
  };
  const files = await update(before.files, filesOf, verifyFile);
  const images = await update(before.images, imagesOf, verifyImage);
  return { lock: { files, images }, problems: problems.sort() };
}

/** With QUORATE_REQUIRE_SIGNATURES, one signature would end the whole update. */
function asProblem(error: unknown): never {
  throw hasCode(error, 'SIGNATURE_INVALID', 'SIGNATURE_MISSING') ? new Error(error.message) : error;
}

function filesOf(clusters: Clusters): ReadonlyMap<string, ReleaseFile> {
  const recipes = clusters.flatMap(({ kubernetesVersion, versions }) =>
    ARCHITECTURES.flatMap((arch) => binaryRecipes(kubernetesVersion, arch, 'linux', versions)),
  );
  return new Map(recipes.flatMap(({ release }) => (release === undefined ? [] : [[release.url, release]])));
}

function imagesOf(clusters: Clusters): ReadonlyMap<string, ImageArtifact> {
  const images = clusters
    .flatMap(({ kubernetesVersion, versions }) => allArtifacts(kubernetesVersion, versions))
    .filter((artifact) => artifact.kind === 'image');
  return new Map(images.map((image) => [image.reference, image]));
}

async function verifyFile(ctx: Context, network: ReleaseNetwork, release: ReleaseFile): Promise<Lock['files'][string]> {
  const { path, sum, signedBy } = await downloadPublished(ctx, network, release, {});
  await rm(path);
  requireSigned(release.signing, signedBy);
  return { sha256: sum, signedBy };
}

async function verifyImage(
  ctx: Context,
  network: ReleaseNetwork,
  image: ImageArtifact,
): Promise<Lock['images'][string]> {
  const [place] = imageLocations(image.reference);
  if (place === undefined) throw new RangeError(`${image.reference} has no registry`);
  const repository = openRepository(network, place);
  const manifests: Record<string, string> = {};
  let digest = '';
  for (const architecture of ARCHITECTURES) {
    const { tagDigest, manifest } = await repository.image(ctx, architecture);
    if (digest !== '' && tagDigest !== digest) throw new Error('its tag has moved between two requests');
    digest = tagDigest;
    manifests[architecture] = manifest.digest;
  }
  const signedBy = await verifyImageSignature(ctx, network, repository, image, digest);
  requireSigned(signerOfImage(image), signedBy);
  return { digest, manifests, signedBy };
}

/** Downloads trust an entry without a signature check, so here no check may be skipped. */
function requireSigned(signer: object | undefined, signedBy: string | undefined): void {
  if (signer !== undefined && signedBy === undefined) throw new Error("upstream's signature is missing or was skipped");
}
