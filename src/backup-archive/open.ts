// Decrypts an archive and verifies all of it. An archive that fails a check leaves nothing on disk.

import { createHash } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { readFile, rm, stat, statfs, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import type { Context } from '../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../core/errors.ts';
import { sha256File } from '../core/files/file.ts';
import { RefusedFile, requireShallowJson } from '../core/files/limits.ts';
import { createScratchDir } from '../core/files/scratch.ts';
import { readUserText } from '../core/files/user-file.ts';
import { runCommand } from '../core/processes/command.ts';
import { lastLine } from '../core/text.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import { MACHINE_FILES_SUFFIX } from '../node/jobs/machine-files.ts';
import { CIPHERS, cipherOfArchive, decryptArchive } from './ciphers.ts';
import {
  type ArchiveLabel,
  type ArchiveMeta,
  CLUSTER_ENTRY,
  type ExpectedArchive,
  LABEL_SUFFIX,
  META_ENTRY,
  parseLabel,
  parseMeta,
  requireCompatibleArchive,
  requireLabelMatchesMeta,
  SNAPSHOT_ENTRY,
  withoutSuffix,
} from './format.ts';
import { decryptIdentity } from './keys.ts';
import { parseSavedMachine, type SavedMachine } from './machine-files.ts';
import { readTar, type TarMember } from './read-tar.ts';

/** Everything but the snapshot is small: certificates, keys and manifests of some kilobytes, some dozens of them. */
const MAX_FILE_BYTES = 4 * 1024 * 1024;
const MAX_FILES = 200;
/** Reading every page of 8 GiB on a slow disk. */
const STATUS_TIMEOUT_MS = 900_000;

/** An archive that passed every check. It is private to root, until `close` removes it. */
export interface OpenArchive {
  readonly meta: ArchiveMeta;
  /** etcd's snapshot on this host. */
  readonly snapshotPath: string;
  /** Every other entry by its name: `etc/kubernetes/pki/ca.crt`, CLUSTER_ENTRY. */
  readonly files: ReadonlyMap<string, Uint8Array>;
  /** Only in backups of kubeadm clusters. Lacks a machine whose files are encrypted to another key. */
  readonly machines?: readonly SavedMachine[];
  readonly label?: ArchiveLabel | undefined;
  /** Those that were given, and the one that a passphrase has unlocked. */
  readonly identities: readonly string[];
  close(): Promise<void>;
}

export interface OpenArchiveOptions {
  /** Each identity is tried. */
  readonly identities: readonly string[];
  /** Each passphrase is tried on the identity in the label. */
  readonly passphrases?: readonly string[];
  readonly expected?: ExpectedArchive;
  /** The path of etcdutl on this host. */
  readonly etcdutl: string;
  /** Needs room for twice the archive's size. */
  readonly workDir: string;
}

/**
 * Throws ARCHIVE_DAMAGED, ARCHIVE_LOCKED, ARCHIVE_VERSION, WRONG_CLUSTER, ARCHIVE_NOT_FOUND, HOST_TOOL_MISSING,
 * DISK_FULL, ABORTED.
 */
export async function openArchive(ctx: Context, path: string, options: OpenArchiveOptions): Promise<OpenArchive> {
  const sizeBytes = await sizeOf(path);
  const cipher = await cipherOfArchive(path);
  const label = await readArchiveLabel(path);
  if (label !== undefined) await verifyAgainstLabel(ctx, path, sizeBytes, label);
  const identities = await identitiesFor(ctx, label, options);
  const scratch = await createScratchDir(options.workDir, 'archive');
  try {
    await requireSpace(scratch.path, 2 * sizeBytes);
    const tar = join(scratch.path, 'archive.tar');
    const recipients = label?.recipients ?? [];
    await decryptArchive(ctx, cipher, {
      from: path,
      to: tar,
      identities,
      directory: scratch.path,
      sizeBytes,
      recipients,
    });
    const snapshotPath = join(scratch.path, SNAPSHOT_ENTRY);
    const { meta, files } = await unpack(ctx, tar, snapshotPath, label, options.expected ?? {});
    await rm(tar);
    await requireRevision(ctx, options.etcdutl, snapshotPath, meta);
    const machines = meta.machines && (await openMachines(ctx, meta, files, identities, scratch.path));
    return { meta, snapshotPath, files, ...(machines && { machines }), label, identities, close: scratch.remove };
  } catch (error) {
    await scratch.remove();
    throwIfAborted(ctx);
    throw error;
  }
}

/** A machine that was off while the key changed has encrypted its files to the earlier key. */
async function openMachines(
  ctx: Context,
  meta: ArchiveMeta,
  files: OpenArchive['files'],
  identities: readonly string[],
  directory: string,
): Promise<readonly SavedMachine[]> {
  const machines: SavedMachine[] = [];
  const [from, to] = [join(directory, 'machine.age'), join(directory, 'machine.tar.gz')];
  for (const name of meta.machines ?? []) {
    const encrypted = files.get(`machines/${name}${MACHINE_FILES_SUFFIX}`);
    if (encrypted === undefined) throw damaged(`the archive lacks the files of ${name}`);
    await writeFile(from, encrypted);
    try {
      const decryption = { from, to, identities, directory, sizeBytes: encrypted.length, recipients: [] };
      await decryptArchive(ctx, CIPHERS.age, decryption);
    } catch (error) {
      if (!hasCode(error, 'ARCHIVE_LOCKED')) throw error;
      const text = `the files of ${name} in the backup are encrypted to an earlier key; add that key to the file of --identity`;
      ctx.emit('warning', { text });
      continue;
    }
    const machine = await parseSavedMachine(name, await readFile(to));
    await rm(to);
    for (const { path, content } of machine.files.values()) registerSecrets(ctx, path, content);
    machines.push(machine);
  }
  return machines;
}

/** undefined: there is no label. Throws ARCHIVE_DAMAGED for one that cannot be read. */
export async function readArchiveLabel(path: string): Promise<ArchiveLabel | undefined> {
  const stem = withoutSuffix(path);
  if (stem === undefined) return undefined;
  const where = stem + LABEL_SUFFIX;
  const text = await readUserText(where)
    .then(requireShallowJson)
    .catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return undefined;
      throw error instanceof RefusedFile ? damaged(`cannot read the label ${where}: ${error.message}`) : error;
    });
  return text === undefined ? undefined : parseLabel(text, where);
}

async function sizeOf(path: string): Promise<number> {
  const found = await stat(path).catch(() => undefined);
  if (found?.isFile()) return found.size;
  throw new QuorateError('ARCHIVE_NOT_FOUND', `there is no archive at ${path}`);
}

/** Finds damage without a key. Throws ARCHIVE_DAMAGED when size or SHA-256 differ from the label. */
export async function verifyAgainstLabel(
  ctx: Context,
  path: string,
  sizeBytes: number,
  label: Pick<ArchiveLabel, 'sizeBytes' | 'sha256'>,
): Promise<void> {
  if (sizeBytes !== label.sizeBytes) {
    const how = sizeBytes < label.sizeBytes ? 'truncated' : 'too large';
    throw damaged(`${path} is ${how}: it has ${sizeBytes} bytes, its label says ${label.sizeBytes}`);
  }
  const sha256 = await sha256File(path, ctx.signal).catch((error) => {
    throwIfAborted(ctx);
    throw error;
  });
  if (sha256 !== label.sha256) throw damaged(`${path} was changed: its SHA-256 differs from its label`);
}

async function identitiesFor(
  ctx: Context,
  label: ArchiveLabel | undefined,
  { identities, passphrases = [] }: OpenArchiveOptions,
): Promise<readonly string[]> {
  if (passphrases.length === 0) return identities;
  const locked = label?.lockedIdentity;
  if (locked !== undefined) {
    try {
      return [...identities, await decryptIdentity(ctx, locked, passphrases)];
    } catch (cause) {
      throw new QuorateError('ARCHIVE_LOCKED', 'the passphrase does not unlock the identity in the label', {
        hint: 'check the passphrase; a trailing newline is ignored',
        cause,
      });
    }
  }
  if (identities.length > 0) return identities;
  throw new QuorateError(
    'ARCHIVE_LOCKED',
    label === undefined
      ? 'a passphrase unlocks the identity in the label, but the archive has no label file beside it'
      : 'the label has no passphrase-protected identity',
  );
}

async function requireSpace(directory: string, bytes: number): Promise<void> {
  const { bavail, bsize } = await statfs(directory);
  if (bavail * bsize >= bytes) return;
  throw new QuorateError(
    'DISK_FULL',
    `decrypting the archive needs ${bytes} bytes in ${directory}, which has ${bavail * bsize} left`,
  );
}

/** Writes the snapshot to `snapshotPath` and returns the rest. meta.json comes first and decides what may follow. */
async function unpack(
  ctx: Context,
  tar: string,
  snapshotPath: string,
  label: ArchiveLabel | undefined,
  expected: ExpectedArchive,
): Promise<Pick<OpenArchive, 'meta' | 'files'>> {
  let meta: ArchiveMeta | undefined;
  const files = new Map<string, Uint8Array>();
  const checked = new Set<string>();
  await readTar(tar, async (member) => {
    throwIfAborted(ctx);
    const { name } = member;
    if (meta === undefined) {
      if (name !== META_ENTRY) throw damaged(`the archive begins with ${name}, not with ${META_ENTRY}`);
      meta = parseMeta((await readSmall(member)).toString());
      requireCompatibleArchive(meta, expected);
      if (label !== undefined) requireLabelMatchesMeta(label, meta);
      return;
    }
    const { files: sums, snapshotBytes } = meta;
    if (!Object.hasOwn(sums, name)) throw damaged(`the archive has a file that its meta.json does not name: ${name}`);
    checked.add(name);
    if (name === SNAPSHOT_ENTRY) {
      if (member.size !== snapshotBytes) {
        throw damaged(`the snapshot has ${member.size} bytes, meta.json says ${snapshotBytes}`);
      }
      requireSum(name, await writeSnapshot(ctx, member, snapshotPath), meta);
      return;
    }
    const content = await readSmall(member);
    requireSum(name, createHash('sha256').update(content).digest('hex'), meta);
    if (files.size >= MAX_FILES) throw damaged(`the archive has more than ${MAX_FILES} files`);
    registerSecrets(ctx, name, content);
    files.set(name, content);
  });
  if (meta === undefined) throw damaged('the archive is empty');
  const needed = new Set([SNAPSHOT_ENTRY, CLUSTER_ENTRY, ...Object.keys(meta.files)]);
  const missing = [...needed].filter((name) => !checked.has(name));
  if (missing.length > 0) throw damaged(`the archive lacks ${missing.join(', ')}`);
  return { meta, files };
}

async function readSmall({ name, size, content }: TarMember): Promise<Buffer> {
  if (size > MAX_FILE_BYTES) throw damaged(`${name} in the archive has ${size} bytes: too large for this file`);
  return buffer(content);
}

function requireSum(name: string, sha256: string, meta: ArchiveMeta): void {
  if (sha256 !== meta.files[name]) throw damaged(`${name} in the archive does not match its checksum in meta.json`);
}

/** The redactor knows PEM keys by their form, but neither a key in base64 nor those of the encryption configuration. */
function registerSecrets(ctx: Context, name: string, content: Buffer): void {
  if (name.endsWith('.key')) ctx.redactor.add(content.toString('base64'));
  for (const [, secret] of content.toString().matchAll(/^\s*(?:- )?secret:\s*(\S+)/gm)) {
    if (secret !== undefined) ctx.redactor.add(secret);
  }
}

/** etcd appends the SHA-256 of the data to it (server/etcdserver/api/v3rpc/maintenance.go). */
const HASH_BYTES = 32;

/** Returns the hex SHA-256 of the file. Throws ARCHIVE_DAMAGED when etcd's own hash at its end does not match. */
async function writeSnapshot(ctx: Context, { size, content }: TarMember, to: string): Promise<string> {
  const hash = createHash('sha256');
  let dataLeft = size - HASH_BYTES;
  let dataHash = Buffer.alloc(0);
  let end = Buffer.alloc(0);
  const digest = async function* (source: AsyncIterable<Uint8Array>) {
    for await (const chunk of source) {
      const data = chunk.subarray(0, dataLeft);
      hash.update(data);
      dataLeft -= data.length;
      if (dataLeft === 0 && dataHash.length === 0) dataHash = hash.copy().digest();
      const rest = chunk.subarray(data.length);
      hash.update(rest);
      end = Buffer.concat([end, rest]);
      yield chunk;
    }
  };
  await pipeline(digest(content), createWriteStream(to, { mode: 0o600 }), { signal: ctx.signal });
  if (!end.equals(dataHash)) throw damaged('the snapshot in the archive lacks the hash that etcd wrote at its end');
  return hash.digest('hex');
}

/** etcdutl reads the structure of the snapshot. Throws ARCHIVE_DAMAGED, HOST_TOOL_MISSING. */
async function requireRevision(ctx: Context, etcdutl: string, path: string, meta: ArchiveMeta): Promise<void> {
  const argv = [etcdutl, 'snapshot', 'status', path, '-w', 'json'];
  const { stdout } = await runCommand(ctx, argv, { timeoutMs: STATUS_TIMEOUT_MS }).catch(async (cause: unknown) => {
    if (hasCode(cause, 'COMMAND_NOT_FOUND')) {
      throw new QuorateError('HOST_TOOL_MISSING', `there is no etcdutl at ${etcdutl}`, { cause });
    }
    if (!hasCode(cause, 'COMMAND_FAILED')) throw cause;
    // A binary that does not run here says nothing about the snapshot.
    if ((await runCommand(ctx, [etcdutl, 'version'], { allowFailure: true })).exitCode !== 0) {
      const text = `${etcdutl} does not run on this host, so the backup was not checked: ${lastLine(messageOf(cause))}`;
      throw new QuorateError('HOST_TOOL_MISSING', text, { hint: 'run: quorate artifacts verify', cause });
    }
    throw damaged(`etcdutl cannot read the snapshot: ${lastLine(messageOf(cause))}`);
  });
  const revision = /"revision":(\d+)/.exec(stdout)?.[1];
  if (revision === undefined) throw damaged(`unexpected output from etcdutl snapshot status: ${stdout.slice(0, 200)}`);
  if (Number(revision) === meta.revision) return;
  throw damaged(`the snapshot is at revision ${revision}, meta.json says ${meta.revision}`);
}

function damaged(message: string): QuorateError {
  return new QuorateError('ARCHIVE_DAMAGED', message);
}
