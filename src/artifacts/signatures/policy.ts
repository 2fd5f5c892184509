// What happens when a signature is wrong or missing, and how users change that.
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { isEnvEnabled } from '../settings.ts';

interface Named {
  readonly name: string;
}

/** True, with a warning, if the user has turned off the check for this signer. */
export function skipsSignature(ctx: Context, subject: string, { name }: Named): boolean {
  if (!skipped().includes(name)) return false;
  ctx.emit('warning', { text: `the signature of ${subject} is not verified: QUORATE_SKIP_SIGNATURES names ${name}` });
  return true;
}

function skipped(): readonly string[] {
  return process.env.QUORATE_SKIP_SIGNATURES?.match(/[^,\s]+/g) ?? [];
}

function howToSkip({ name }: Named): string {
  return `set QUORATE_SKIP_SIGNATURES=${[...skipped(), name].join(',')}`;
}

export function invalidSignatureError(subject: string, signer: Named, reason: string): QuorateError {
  return new QuorateError('SIGNATURE_INVALID', `the signature of ${subject} is invalid: ${reason}`, {
    hint: `if upstream has announced a new signer, update quorate or ${howToSkip(signer)}; otherwise check your proxy or mirror`,
    data: { subject, signer: signer.name },
  });
}

export function missingSignatureError(subject: string, signer: Named, reason: string): QuorateError {
  return new QuorateError('SIGNATURE_MISSING', `${subject} lacks upstream's signature: ${reason}`, {
    hint: `upstream has published none, or a proxy or mirror withholds it; to rely on the checksum, ${howToSkip(signer)}`,
    data: { subject, signer: signer.name },
  });
}

/** A download was discarded for its signature, and the next source may be asked. */
export class DiscardedError extends Error {
  readonly reason: QuorateError;

  constructor(reason: QuorateError) {
    super(reason.message);
    this.reason = reason;
  }
}

/** The error to throw for a download that is not used. It ends the pull only if the user requires signatures. */
export function discardedDownloadError(ctx: Context, error: QuorateError): Error {
  if (isEnvEnabled('QUORATE_REQUIRE_SIGNATURES')) return error;
  ctx.emit('warning', { text: `${error.message}; the download is not used` });
  return new DiscardedError(error);
}

/** Only a warning by default: mirrors seldom copy signatures, and Kubernetes has released images without them. */
export function reportUnsignedImage(ctx: Context, subject: string, signer: Named, reason: string): void {
  const error = missingSignatureError(subject, signer, reason);
  if (isEnvEnabled('QUORATE_REQUIRE_SIGNATURES')) throw error;
  ctx.emit('warning', { text: `${error.message}; only its digests are verified` });
}
