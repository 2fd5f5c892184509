// The cipher of clusters with `fips`: a tar of CMS messages (RFC 5083), each with the next part of the content.
import { appendFile, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { Context } from '../core/context.ts';
import { type Cipher, type Decryption, damagedArchive, diskFull, lockedArchive, runDecryptor } from './cipher.ts';
import { cmsKeys } from './cms-keys.ts';
import { valuesIn } from './der.ts';
import { readTar } from './read-tar.ts';

/** A part is held in memory. Machines write much smaller ones. */
const MAX_PART_BYTES = 64 * 1024 * 1024;
const TAR_BLOCK_BYTES = 512;
const AUTH_ENVELOPED_DATA = '2a864886f70d0109100117';
const AES_256_GCM = '60864801650304012e';
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

const partName = (index: number): string => `part-${String(index).padStart(6, '0')}.cms`;

export const cms: Cipher = { ...cmsKeys, intro: `${partName(0)}\0`, unseal };

/** GCM authenticates each part. The digests in meta.json prove that the parts belong together (open.ts). */
async function unseal(ctx: Context, unsealing: Decryption): Promise<void> {
  let index = 0;
  // Two empty blocks end a tar.
  let blocks = 2;
  await readTar(unsealing.from, async ({ name, size, content }) => {
    if (name !== partName(index)) throw damagedArchive(unsealing, `it lacks ${partName(index)}`);
    if (size > MAX_PART_BYTES) throw damagedArchive(unsealing, `${name} has ${size} bytes: too large for a part`);
    const plain = await openPart(ctx, unsealing, name, await buffer(content));
    if (plain === undefined) {
      throw index === 0 ? lockedArchive(unsealing) : damagedArchive(unsealing, `${name} is encrypted to another key`);
    }
    await appendFile(unsealing.to, plain, { mode: 0o600 });
    index += 1;
    blocks += 1 + Math.ceil(size / TAR_BLOCK_BYTES);
  }).catch((error: NodeJS.ErrnoException) => {
    throw error.code === 'ENOSPC' ? diskFull(unsealing) : error;
  });
  if (index === 0 || unsealing.sizeBytes !== blocks * TAR_BLOCK_BYTES) {
    throw damagedArchive(unsealing, 'its size does not match its parts');
  }
}

/** Decrypts one part; undefined if no identity matches. */
async function openPart(ctx: Context, unsealing: Decryption, name: string, part: Buffer): Promise<Buffer | undefined> {
  const expectedBytes = authenticatedBytes(part);
  if (expectedBytes === undefined) throw damagedArchive(unsealing, `${name} is not a CMS message with AES-256-GCM`);
  const [key, output] = [join(unsealing.directory, 'identity'), join(unsealing.directory, 'part')];
  const argv = ['openssl', 'cms', '-decrypt', '-binary', '-inform', 'DER', '-inkey', key] as const;
  try {
    for (const identity of unsealing.identities) {
      await writeFile(key, `${identity}\n`, { mode: 0o600 });
      const { exitCode, stderr } = await runDecryptor(ctx, unsealing, argv, { stdin: part, stdoutFile: output });
      if (exitCode === 0) {
        const plain = await readFile(output);
        // openssl does not notice when its last write fails.
        if (plain.length < expectedBytes) throw diskFull(unsealing);
        return plain;
      }
      const isAboutKey = stderr.includes('using private key') || stderr.includes(key);
      if (!isAboutKey) throw damagedArchive(unsealing, `${name}: openssl says "${stderr.split('\n')[0]}"`);
    }
    return undefined;
  } finally {
    await Promise.all([key, output].map((path) => rm(path, { force: true })));
  }
}

/** The content's size, if a full-length GCM tag covers it. openssl also decrypts with a short or missing tag. */
function authenticatedBytes(part: Buffer): number | undefined {
  const [type, body] = valuesIn(valuesIn(part, 1)[0], 2);
  const [_version, _recipients, encrypted, tag] = valuesIn(valuesIn(body, 1)[0], 4);
  const [_contentType, algorithm, content] = valuesIn(encrypted, 3);
  const [cipher, parameters] = valuesIn(algorithm, 2);
  const [nonce] = valuesIn(parameters, 2);
  const isGcm = type?.toString('hex') === AUTH_ENVELOPED_DATA && cipher?.toString('hex') === AES_256_GCM;
  return isGcm && nonce?.length === NONCE_BYTES && tag?.length === TAG_BYTES ? content?.length : undefined;
}
