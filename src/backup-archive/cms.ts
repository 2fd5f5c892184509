// The cipher of clusters with `fips`: a tar of CMS messages (RFC 5083), each with the next part of the content.
import { appendFile, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { AsnType } from 'asn1js';
import type { Context } from '../core/context.ts';
import { hasCode, QuorateError } from '../core/errors.ts';
import {
  type Cipher,
  type Decryption,
  damagedArchiveError,
  diskFullError,
  lockedArchiveError,
  runDecryptor,
} from './cipher.ts';
import { cmsKeys } from './cms-keys.ts';
import { decryptCommand, opensslProblem } from './openssl.ts';
import { readTar } from './read-tar.ts';

/** A part is held in memory. Machines write much smaller ones. */
const MAX_PART_BYTES = 64 * 1024 * 1024;
const TAR_BLOCK_BYTES = 512;
const AUTH_ENVELOPED_DATA = '1.2.840.113549.1.9.16.1.23';
const AES_256_GCM = '2.16.840.1.101.3.4.1.46';
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

const partName = (index: number): string => `part-${String(index).padStart(6, '0')}.cms`;

export const cms: Cipher = { ...cmsKeys, intro: `${partName(0)}\0`, decrypt };

/** GCM authenticates each part. The digests in meta.json prove that the parts belong together (open.ts). */
async function decrypt(ctx: Context, decryption: Decryption): Promise<void> {
  let index = 0;
  // Two empty blocks end a tar.
  let blocks = 2;
  await readTar(decryption.from, async ({ name, size, content }) => {
    if (name !== partName(index)) throw damagedArchiveError(decryption, `it lacks ${partName(index)}`);
    if (size > MAX_PART_BYTES) throw damagedArchiveError(decryption, `${name} has ${size} bytes: too large for a part`);
    const plain = await openPart(ctx, decryption, name, await buffer(content));
    if (plain === undefined) {
      throw index === 0
        ? lockedArchiveError(decryption)
        : damagedArchiveError(decryption, `${name} is encrypted to another key`);
    }
    await appendFile(decryption.to, plain, { mode: 0o600 });
    index += 1;
    blocks += 1 + Math.ceil(size / TAR_BLOCK_BYTES);
  }).catch((error: NodeJS.ErrnoException) => {
    throw error.code === 'ENOSPC' ? diskFullError(decryption) : error;
  });
  if (index === 0 || decryption.sizeBytes !== blocks * TAR_BLOCK_BYTES) {
    throw damagedArchiveError(decryption, 'its size does not match its parts');
  }
}

/** Decrypts one part; undefined if no identity matches. */
async function openPart(ctx: Context, decryption: Decryption, name: string, part: Buffer): Promise<Buffer | undefined> {
  const expectedBytes = await authenticatedBytes(part);
  if (expectedBytes === undefined)
    throw damagedArchiveError(decryption, `${name} is not a CMS message with AES-256-GCM`);
  const [key, output] = [join(decryption.directory, 'identity'), join(decryption.directory, 'part')];
  const argv = decryptCommand(key);
  try {
    for (const identity of decryption.identities) {
      await writeFile(key, `${identity}\n`, { mode: 0o600 });
      const { exitCode, stderr } = await runDecryptor(ctx, decryption, argv, { stdin: part, stdoutFile: output });
      const plain = exitCode === 0 ? await readFile(output) : undefined;
      if (plain !== undefined && plain.length >= expectedBytes) return plain;
      await requireOpenssl(ctx, decryption);
      // openssl does not notice when its last write fails.
      if (plain !== undefined) throw diskFullError(decryption);
      const isAboutKey = stderr.includes('using private key') || stderr.includes(key);
      if (!isAboutKey) throw damagedArchiveError(decryption, `${name}: openssl says "${stderr.split('\n')[0]}"`);
    }
    return undefined;
  } catch (error) {
    // The test has a better hint for a program that is missing.
    if (error instanceof QuorateError && hasCode(error.cause, 'COMMAND_NOT_FOUND'))
      await requireOpenssl(ctx, decryption);
    throw error;
  } finally {
    await Promise.all([key, output].map((path) => rm(path, { force: true })));
  }
}

/** Only an openssl that decrypts a sample may blame the backup or the key. */
async function requireOpenssl(ctx: Context, { directory }: Decryption): Promise<void> {
  const problem = await opensslProblem(ctx, directory);
  if (problem !== undefined) throw new QuorateError('HOST_TOOL_MISSING', problem.text, { hint: problem.fix });
}

/** The content's size, if a full-length GCM tag covers it. openssl also decrypts with a short or missing tag. */
async function authenticatedBytes(part: Buffer): Promise<number | undefined> {
  const { Constructed, fromBER, ObjectIdentifier } = await import('asn1js');
  const { offset, result } = fromBER(part, {
    maxContentLength: MAX_PART_BYTES,
    parseEmbedded: false,
    copyInput: false,
  });
  const fields = (value: AsnType | undefined, count: number): readonly AsnType[] =>
    value instanceof Constructed && value.valueBlock.value.length === count ? value.valueBlock.value : [];
  const is = (value: AsnType | undefined, id: string) => value instanceof ObjectIdentifier && value.getValue() === id;
  // BER can also split a value into pieces, whose headers would count as content.
  const sizeOf = (value?: AsnType) => (value?.idBlock.isConstructed ? undefined : value?.lenBlock.length);
  const [type, body] = offset === part.length ? fields(result, 2) : [];
  const [_version, _recipients, encrypted, tag] = fields(fields(body, 1)[0], 4);
  const [_contentType, algorithm, content] = fields(encrypted, 3);
  const [cipher, parameters] = fields(algorithm, 2);
  const [nonce] = fields(parameters, 2);
  const isGcm = is(type, AUTH_ENVELOPED_DATA) && is(cipher, AES_256_GCM);
  return isGcm && sizeOf(nonce) === NONCE_BYTES && sizeOf(tag) === TAG_BYTES ? sizeOf(content) : undefined;
}
