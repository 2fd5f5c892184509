// The interface of a backup cipher. An identity is a private key, and a recipient is its public key.

import type { Context } from '../core/context.ts';
import { hasCode, QuorateError } from '../core/errors.ts';
import { hostInstall } from '../core/package-hints.ts';
import { describeExit, type ExecOptions, type ExecResult, runCommand } from '../core/processes/command.ts';
import { scaled } from '../core/time/time-factor.ts';
import { formatDuration } from '../core/time/wait.ts';

export interface CipherKeys {
  /** Ends the name of a cluster's key file on this host. */
  readonly keyFileSuffix: string;
  newIdentity(): Promise<string>;
  /** The identities of this kind in the text of a key file. */
  identitiesIn(text: string): readonly string[];
  recipientOf(identity: string): Promise<string>;
  /** Encrypts an identity with a passphrase, as text that standard tools can decrypt. */
  lock(identity: string, passphrase: string): Promise<string>;
  isLocked(content: Uint8Array): boolean;
  /** Returns the text of a key file. Throws for a wrong passphrase. */
  unlock(content: Uint8Array, passphrase: string): Promise<string>;
}

export interface Cipher extends CipherKeys {
  /** The first bytes of every archive. */
  readonly intro: string;
  /** Throws ARCHIVE_LOCKED, ARCHIVE_DAMAGED, HOST_TOOL_MISSING, DISK_FULL. */
  decrypt(ctx: Context, decryption: Decryption): Promise<void>;
}

export interface Decryption {
  readonly from: string;
  readonly to: string;
  /** Each identity is tried. */
  readonly identities: readonly string[];
  /** A private directory for temporary identity files. */
  readonly directory: string;
  /** Named in the error when no identity fits. */
  readonly recipients: readonly string[];
  readonly sizeBytes: number;
}

/** Half the write speed of a slow disk: 8 GiB take 14 minutes. */
const BYTES_PER_MS = 10_000;
const BASE_TIMEOUT_MS = 60_000;

/** Runs a decryption program. Throws HOST_TOOL_MISSING, DISK_FULL and COMMAND_FAILED, but not for an exit code. */
export async function runDecryptor(
  ctx: Context,
  decryption: Decryption,
  argv: readonly [string, ...string[]],
  streams: Pick<ExecOptions, 'stdin' | 'stdoutFile'>,
): Promise<ExecResult> {
  const timeoutMs = BASE_TIMEOUT_MS + decryption.sizeBytes / BYTES_PER_MS;
  const result = await runCommand(ctx, argv, { ...streams, timeoutMs, allowFailure: true }).catch((cause: unknown) => {
    if (hasCode(cause, 'COMMAND_NOT_FOUND')) {
      throw new QuorateError(
        'HOST_TOOL_MISSING',
        `${argv[0]} is not installed on this host; it is needed to decrypt archives`,
        {
          hint: `install it with: ${hostInstall([argv[0]])}`,
          cause,
        },
      );
    }
    if (!hasCode(cause, 'COMMAND_TIMED_OUT')) throw cause;
    const text = `the archive was not decrypted within ${formatDuration(scaled(timeoutMs))}`;
    throw new QuorateError('COMMAND_TIMED_OUT', text, { cause });
  });
  if (/no space left on device/i.test(result.stderr)) throw diskFullError(decryption);
  // A crash or the OOM killer says nothing about the backup.
  if (result.signal !== null) throw new QuorateError('COMMAND_FAILED', `${argv[0]} ${describeExit(result)}`);
  return result;
}

export function diskFullError({ from, directory }: Decryption): QuorateError {
  return new QuorateError('DISK_FULL', `there is no space left in ${directory} to decrypt ${from}`);
}

export function damagedArchiveError({ from }: Decryption, why: string): QuorateError {
  return new QuorateError('ARCHIVE_DAMAGED', `${from} is damaged or truncated: ${why}`);
}

export function lockedArchiveError({ from, recipients }: Decryption, why = 'no identity matches'): QuorateError {
  const forWhom = recipients.length === 0 ? '' : `. It is encrypted to ${recipients.join(', ')}`;
  return new QuorateError('ARCHIVE_LOCKED', `${from} cannot be decrypted: ${why}${forWhom}`, {
    hint:
      recipients.length === 0
        ? 'pass the identity with --identity FILE; if it is the right one, the file header is damaged'
        : 'pass the identity of one of these recipients with --identity FILE',
    data: { recipients },
  });
}
