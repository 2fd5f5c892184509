// Finds the signatures that a registry keeps beside an image, and looks for upstream's among them.
import * as z from 'zod';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import {
  discardedDownloadError,
  invalidSignatureError,
  reportUnsignedImage,
  skipsSignature,
} from '../signatures/policy.ts';
import { signerOfImage } from '../signatures/signers.ts';
import type { KeylessSignature } from '../signatures/sigstore.ts';
import type { ImageArtifact } from '../types.ts';
import type { ReleaseNetwork } from './http.ts';
import { InterruptedError } from './interrupted.ts';
import { descriptorSchema, type Repository } from './registry.ts';

const CLAIM_TYPE = 'application/vnd.dev.cosign.simplesigning.v1+json';
const ATTESTATION_TYPE = 'application/vnd.dev.sigstore.bundle.v0.3+json';
/** Larger attestations are package lists (SBOMs), not signatures. */
const MAX_ATTESTATION_BYTES = 1024 * 1024;
/** A registry decides how long its lists are, and each entry costs a request. */
const MAX_ENTRIES = 32;

const entriesSchema = z
  .array(descriptorSchema.extend({ annotations: z.record(z.string(), z.string()).optional() }))
  .nullish()
  .transform((entries) => entries?.slice(0, MAX_ENTRIES) ?? []);
const listsSchema = z.object({ layers: entriesSchema, manifests: entriesSchema });

type Found = { readonly claim: Buffer; readonly signature: KeylessSignature } | { readonly attestation: Buffer };

/**
 * Returns who signed the digest; undefined if the image is used unsigned. Throws `discardedDownloadError` for an
 * invalid signature, SIGNATURE_MISSING, InterruptedError, ABORTED.
 */
export async function verifyImageSignature(
  ctx: Context,
  network: ReleaseNetwork,
  repository: Repository,
  image: ImageArtifact,
  digest: string,
): Promise<string | undefined> {
  const signer = signerOfImage(image);
  const isMirror = !image.reference.startsWith(`${repository.host}/`);
  const subject = isMirror ? `${image.reference} from ${repository.host}` : image.reference;
  if (signer === undefined || skipsSignature(ctx, subject, signer)) return undefined;
  const {
    UnexpectedSignerError: OtherSignerError,
    rootUpdater,
    verifyAttestation,
    verifyImageClaim,
  } = await import('../signatures/sigstore.ts');
  const update = rootUpdater(ctx, network);
  const wrong = new Set<string>();
  let unread: string | undefined;
  for await (const found of signaturesOf(ctx, repository, digest)) {
    try {
      if ('claim' in found) return await verifyImageClaim(digest, found.claim, found.signature, signer, update);
      if ('attestation' in found) return await verifyAttestation(digest, found.attestation, signer, update);
      unread ??= found.failure;
    } catch (error) {
      throwIfAborted(ctx);
      // Owners of mirrors sign images with their own keys.
      if (!(isMirror && error instanceof OtherSignerError)) wrong.add(messageOf(error));
    }
  }
  const reasons = [...wrong, ...(unread ? [unread] : [])].join('; ');
  if (wrong.size > 0) throw discardedDownloadError(ctx, invalidSignatureError(subject, signer, reasons));
  reportUnsignedImage(ctx, subject, signer, unread ?? 'the registry does not have it');
  return undefined;
}

/** Requests both signature formats, because projects are moving from cosign 2 to cosign 3. */
async function* signaturesOf(
  ctx: Context,
  repository: Repository,
  digest: string,
): AsyncGenerator<Found | { readonly failure: string }> {
  for (const find of [claimsOf, attestationsOf]) {
    try {
      yield* find(ctx, repository, digest);
    } catch (error) {
      throwIfAborted(ctx);
      // A network failure must not make a signed image look unsigned.
      if (error instanceof InterruptedError) throw error;
      yield { failure: messageOf(error) };
    }
  }
}

/** Signatures in the format of cosign 2. */
async function* claimsOf(ctx: Context, repository: Repository, digest: string): AsyncGenerator<Found> {
  const { layers } = await listsAt(ctx, repository, `manifests/${tagFor(digest)}.sig`);
  for (const { digest: blob, annotations = {} } of layers.filter(({ mediaType }) => mediaType === CLAIM_TYPE)) {
    const claim = await repository.document(ctx, `blobs/${blob}`);
    const { 'dev.cosignproject.cosign/signature': signature = '', 'dev.sigstore.cosign/certificate': certificate } =
      annotations;
    if (claim !== undefined) yield { claim, signature: { signature, certificate } };
  }
}

/** Attestations in the format of cosign 3 and GitHub. */
async function* attestationsOf(ctx: Context, repository: Repository, digest: string): AsyncGenerator<Found> {
  // Registries without the referrers API reject it in various ways, and keep the referrers list under a tag.
  const listed = await listsAt(ctx, repository, `referrers/${digest}`).catch(() => undefined);
  const { manifests } = listed?.manifests.length
    ? listed
    : await listsAt(ctx, repository, `manifests/${tagFor(digest)}`);
  for (const referrer of manifests) {
    const { layers } = await listsAt(ctx, repository, `manifests/${referrer.digest}`);
    const layer = layers.find(({ mediaType, size }) => mediaType === ATTESTATION_TYPE && size <= MAX_ATTESTATION_BYTES);
    const attestation = layer && (await repository.document(ctx, `blobs/${layer.digest}`));
    if (attestation !== undefined) yield { attestation };
  }
}

function tagFor(digest: string): string {
  return digest.replace(':', '-');
}

async function listsAt(ctx: Context, repository: Repository, path: string): Promise<z.infer<typeof listsSchema>> {
  const body = await repository.document(ctx, path);
  try {
    return listsSchema.parse(JSON.parse(body?.toString() ?? '{}'));
  } catch (cause) {
    throw new Error(`${repository.host} returned an invalid manifest for ${path}`, { cause });
  }
}
