// What a backup is (ADR 0012): an encrypted tar, and a label beside it. Control planes write them (backup.sh); the
// functions here read the label and meta.json and compare them.
import * as z from 'zod';
import { QuorateError } from '../core/errors.ts';
import { parseJson } from '../core/text.ts';
import { ARCHIVE_SUFFIXES } from '../spec/settings/backup-ciphers.ts';

/** Raised when older readers cannot read an archive any more. */
const ARCHIVE_FORMAT = 1;
export const LABEL_SUFFIX = '.json';
/** The first entry of the tar. */
export const META_ENTRY = 'meta.json';
/** etcd's snapshot. */
export const SNAPSHOT_ENTRY = 'snapshot.db';
/** A complete cluster.yaml. */
export const CLUSTER_ENTRY = 'cluster.yaml';

/** A name or path without the suffix of archives; undefined if it has none. */
export function withoutSuffix(file: string): string | undefined {
  const suffix = ARCHIVE_SUFFIXES.find((known) => file.endsWith(known));
  return suffix && file.slice(0, -suffix.length);
}

const sha256 = z.string().regex(/^[0-9a-f]{64}$/);

const backupOwner = z.object({
  /** The UID of the namespace kube-system. */
  clusterId: z.string().regex(/^[\w-]+$/),
  clusterCreatedAt: z.iso.datetime(),
  /** Backups of that name without an ID are this cluster's too, if they are from between its creation and this time. */
  claimsUntil: z.iso.datetime().optional(),
});

export type BackupOwner = z.infer<typeof backupOwner>;

/** Undefined for a damaged file. */
export function parseOwner(text: string): BackupOwner | undefined {
  return backupOwner.safeParse(parseJson(text)).data;
}

const facts = {
  format: z.literal(ARCHIVE_FORMAT),
  /** metadata.name of cluster.yaml. */
  cluster: z.string().min(1),
  /** Earlier releases wrote none of these. */
  ...backupOwner.partial().shape,
  /** The control plane that made it. */
  machine: z.string().min(1),
  /** When the snapshot was taken: 2026-11-21T11:45:00Z. */
  takenAt: z.iso.datetime(),
  /** With v: v1.36.3. */
  kubernetesVersion: z.string(),
  /** Without v: 3.6.16. */
  etcdVersion: z.string(),
  /** etcd's revision. */
  revision: z.int().positive(),
  snapshotBytes: z.int().positive(),
  /** Over `key TAB mod revision TAB version LF` of every key without a lease. */
  contentHash: sha256,
  /** How many keys contentHash covers. */
  keys: z.int().nonnegative(),
  /** Keys without a lease by resource: `pods`, `apiregistration.k8s.io/apiservices`. */
  objects: z.record(z.string(), z.int().nonnegative()),
  /** etcd's HashKV at the revision, which covers values too. Decimal strings: 64 bits. */
  hashKV: z.object({ hash: z.string(), compactRevision: z.string() }).optional(),
  /** Only in backups of kubeadm clusters: the machines whose files it holds (machine-files.ts). */
  machines: z.array(z.string()).optional(),
};

/** meta.json: the facts, and the SHA-256 of every other entry by its name. */
const archiveMeta = z.object({ ...facts, files: z.record(z.string(), sha256) });

/** The label: the facts, plus a size and checksum that verify the encrypted file without a key. */
const archiveLabel = z.object({
  ...facts,
  /** File name of the archive. */
  archive: z
    .string()
    .refine((file) => withoutSuffix(file) !== undefined, `must end with ${ARCHIVE_SUFFIXES.join(' or ')}`),
  sizeBytes: z.int().positive(),
  sha256,
  /** The public keys that the archive is encrypted to. */
  recipients: z.array(z.string()),
  /** An identity, locked with a passphrase, as text. */
  lockedIdentity: z.string().optional(),
});

export type ArchiveMeta = z.infer<typeof archiveMeta>;
export type ArchiveLabel = z.infer<typeof archiveLabel>;

/** Throws ARCHIVE_DAMAGED, and ARCHIVE_VERSION for a format that this release does not know. */
export function parseLabel(text: string, where: string): ArchiveLabel {
  return parse(archiveLabel, text, `the label ${where}`);
}

/** Throws the same errors as parseLabel. */
export function parseMeta(text: string): ArchiveMeta {
  return parse(archiveMeta, text, 'meta.json in the archive');
}

function parse<T>(schema: z.ZodType<T>, text: string, what: string): T {
  let value: unknown;
  try {
    // An editor may have saved a label again, with a byte order mark.
    value = JSON.parse(text.replace(/^\uFEFF/, ''));
  } catch {
    throw new QuorateError('ARCHIVE_DAMAGED', `${what} is not JSON`);
  }
  const format = (value as { format?: unknown } | null)?.format;
  if (typeof format === 'number' && format !== ARCHIVE_FORMAT) {
    throw new QuorateError('ARCHIVE_VERSION', `${what} has format ${format}; this release reads ${ARCHIVE_FORMAT}`, {
      hint: 'use the release of quorate that made it, or a later one',
    });
  }
  const { data, error } = schema.safeParse(value);
  if (data !== undefined) return data;
  const issue = error?.issues[0];
  const where = issue?.path.map(String).join('.') ?? '';
  throw new QuorateError('ARCHIVE_DAMAGED', `${what} is not valid: ${where}: ${issue?.message ?? ''}`);
}

/** Facts that a label and the meta.json of its archive must share. */
const SHARED = [
  'cluster',
  'clusterId',
  'machine',
  'takenAt',
  'kubernetesVersion',
  'etcdVersion',
  'revision',
  'snapshotBytes',
  'contentHash',
  'keys',
] as const;

/** A label is not encrypted, so anyone could have changed it. Throws ARCHIVE_DAMAGED. */
export function requireLabelMatchesMeta(label: ArchiveLabel, meta: ArchiveMeta): void {
  const field = SHARED.find((name) => label[name] !== meta[name]);
  if (field === undefined) return;
  throw new QuorateError(
    'ARCHIVE_DAMAGED',
    `label and archive disagree: the label says ${field} ${label[field]}, the archive ${meta[field]}`,
  );
}

/** What the caller requires of an archive. */
export interface ExpectedArchive {
  /** metadata.name of cluster.yaml. */
  readonly cluster?: string;
  /** The etcd that will read the snapshot, without v. Only its minor version matters. */
  readonly etcdVersion?: string;
}

/** Throws WRONG_CLUSTER and ARCHIVE_VERSION. */
export function requireCompatibleArchive(meta: ArchiveMeta, { cluster, etcdVersion }: ExpectedArchive): void {
  if (cluster !== undefined && meta.cluster !== cluster) {
    throw new QuorateError('WRONG_CLUSTER', `the archive is from cluster ${meta.cluster}, not ${cluster}`, {
      data: { archive: meta.cluster, wanted: cluster },
    });
  }
  const [made, reader] = [minorVersionNumber(meta.etcdVersion), minorVersionNumber(etcdVersion ?? meta.etcdVersion)];
  if (made === reader) return;
  const why =
    made < reader
      ? 'its data file has an older layout, which etcd converts only in a running cluster'
      : 'its data file has a newer layout, which that etcd cannot read';
  throw new QuorateError(
    'ARCHIVE_VERSION',
    `the archive was made by etcd ${meta.etcdVersion} and would be read by ${etcdVersion}: ${why}`,
    {
      hint: `use it with the Kubernetes version that made it: ${meta.kubernetesVersion}`,
      data: { archive: meta.etcdVersion, wanted: etcdVersion, kubernetesVersion: meta.kubernetesVersion },
    },
  );
}

/** 3.6.16 is 3006. */
export function minorVersionNumber(version: string): number {
  const [major = 0, minor = 0] = version.replace(/^v/, '').split('.').map(Number);
  return major * 1000 + minor;
}
