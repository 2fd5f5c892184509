// Gets the signature that is published beside a release file, and verifies the download with it.
import { createReadStream } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import type { Context } from '../../core/context.ts';
import { messageOf, type QuorateError } from '../../core/errors.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { ReleaseFile } from '../recipes/recipe-types.ts';
import { verifyOpenPgp } from '../signatures/openpgp.ts';
import {
  discardedDownloadError,
  invalidSignatureError,
  missingSignatureError,
  skipsSignature,
} from '../signatures/policy.ts';
import type { FileSigning } from '../signatures/signers.ts';
import { isTransient } from './connect.ts';
import { type ReleaseNetwork, type RequestOptions, readSmallResponse } from './http.ts';

interface Download {
  readonly path: string;
  readonly sum: string;
}

/**
 * Returns who signed the file; undefined if that is not checked. Removes a file whose signature is wrong or missing,
 * and throws the error of `discardedDownloadError`. Throws ABORTED, or an Error if the server is busy or unreachable.
 */
export async function verifyFileSignature(
  ctx: Context,
  network: ReleaseNetwork,
  { url, signing }: ReleaseFile,
  download: Download,
  options: RequestOptions,
): Promise<string | undefined> {
  if (signing === undefined || skipsSignature(ctx, url, signing.signer)) return undefined;
  const discard = async (error: QuorateError): Promise<Error> => {
    await rm(download.path, { force: true });
    return discardedDownloadError(ctx, error);
  };
  const verify = await verifierFor(ctx, network, url, signing, async (address) => {
    const { status, body } = await readSmallResponse(ctx, network, address, options);
    if (status === 200) return body;
    const reason = `${address} returned HTTP ${status}`;
    throw isTransient(status) ? new Error(reason) : await discard(missingSignatureError(url, signing.signer, reason));
  });
  try {
    return await verify(download);
  } catch (error) {
    throwIfAborted(ctx);
    throw await discard(invalidSignatureError(url, signing.signer, messageOf(error)));
  }
}

/** Reads everything first, so that a failure of the network is never taken for a wrong signature. */
async function verifierFor(
  ctx: Context,
  network: ReleaseNetwork,
  url: string,
  signing: FileSigning,
  read: (address: string) => Promise<Buffer>,
): Promise<(download: Download) => Promise<string>> {
  if (signing.format === 'openpgp') {
    const armored = String(await read(`${url}.asc`));
    return async ({ path }) => verifyOpenPgp(await readFile(path), armored, signing.signer.keys);
  }
  const { rootUpdater, verifyAttestation, verifyContent } = await import('../signatures/sigstore.ts');
  const update = rootUpdater(ctx, network);
  if (signing.format === 'attestation') {
    const attestation = await read(new URL(signing.file, url).href);
    return ({ sum }) => verifyAttestation(`sha256:${sum}`, attestation, signing.signer, update);
  }
  const signature = { signature: String(await read(`${url}.sig`)), certificate: String(await read(`${url}.cert`)) };
  return ({ path }) => verifyContent(() => createReadStream(path), signature, signing.signer, update);
}
