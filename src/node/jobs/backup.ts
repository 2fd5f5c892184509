// Backups that control planes make by themselves (ADR 0012).

import { memoizeByObject } from '../../core/per-object.ts';
import { shellQuote } from '../../core/text.ts';
import { clusterFileText } from '../../spec/export.ts';
import { ARCHIVE_SUFFIXES, CIPHER_FORMATS, cipherNameOf } from '../../spec/settings/backup-ciphers.ts';
import { retentionSeconds } from '../../spec/syntax.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec, type S3Spec } from '../../spec/types.ts';
import { nodeBackend } from '../backend.ts';
import { RECORD_ETCD_KEY } from '../cluster-record.ts';
import { type Component, type NodeInput, PLACEMENTS, unitPath } from '../component.ts';
import { type RenderedFile, rootFile, scriptFile, textFile } from '../file.ts';
import { DEFAULT_THRESHOLDS, MARGIN_PERCENT } from '../kubelet/disk-thresholds.ts';
import {
  BACKUP_CONFIG_DIR,
  CLUSTER_FILE_PATH,
  LOCKED_IDENTITY_PATH,
  RECIPIENTS_PATH,
  S3_CA_PATH,
  TEXTFILE_METRICS_DIR,
} from '../paths.ts';
import { sandboxIn } from '../scripts/sandbox.ts';
import script from './backup.sh';
import { BACKUP_PATH, BACKUP_SERVICE, BACKUP_TIMER, backupTimer, backupUnit } from './backup-units.ts';
import { renderTimerScript } from './company-ca.ts';
import { KEYSPACE_QUERY, KEYSPACE_SUMMARY_AWK } from './etcd-keys.ts';
import { SHARE_FILES_PATH } from './machine-files.ts';

/** No fixed size: etcdutl holds the names of all keys. etcd and the API server need more for the same keys. */
const MEMORY_LIMIT = '50%';

export const backup: Component = {
  id: 'backup',
  part: 'backups',
  what: 'backup configuration',
  about: 'Backs the cluster up on schedule, encrypts the archive and copies it to a bucket.',
  runsOn: PLACEMENTS.controlPlanes,
  // Other steps write what cluster.yaml does not contain: quorate's own key and its recipients, the locked identity,
  // the cluster's ID and the bucket's credentials.
  files: [
    textFile(CLUSTER_FILE_PATH, ({ spec }) => clusterFile(spec)),
    textFile(`${BACKUP_CONFIG_DIR}/config`, ({ spec, machine }) => backupConfig(spec, machine)),
    textFile(RECIPIENTS_PATH, ({ spec: { etcd } }) =>
      etcd.snapshots.recipients.length === 0 ? undefined : recipientsText(etcd.snapshots.recipients),
    ),
    rootFile(
      `${BACKUP_CONFIG_DIR}/rclone.conf`,
      ({ spec: { etcd } }) => etcd.snapshots.s3 && rcloneConfig(etcd.snapshots.s3),
    ),
    scriptFile(BACKUP_PATH, backupScript),
    textFile(
      unitPath(BACKUP_SERVICE),
      ({ spec }) =>
        backupUnit(spec.proxy !== undefined && spec.etcd.snapshots.s3 !== undefined) +
        sandboxIn(spec, { capabilities: 'most', writes: 'anywhere', hasNetwork: true, memory: MEMORY_LIMIT }),
    ),
    textFile(unitPath(BACKUP_TIMER), ({ spec, machine }) => {
      const names = controlPlanes(spec).map(({ name }) => name);
      return backupTimer(spec.etcd.snapshots.schedule, names.sort().indexOf(machine.name), names.length);
    }),
  ],
  units: [BACKUP_TIMER],
  data: [`${TEXTFILE_METRICS_DIR}/quorate_backup.prom`],
  change: 'rolled',
};

/** The same on every control plane. */
const clusterFile = memoizeByObject(clusterFileText);

export function recipientsFile(recipients: readonly string[]): RenderedFile {
  return textFile(RECIPIENTS_PATH, recipientsText(recipients));
}

function recipientsText(recipients: readonly string[]): string {
  return `${recipients.join('\n')}\n`;
}

/** One path per encryption format, so that no label carries a key of the wrong kind. */
export const ENCRYPTED_IDENTITY_PATHS = { age: LOCKED_IDENTITY_PATH, cms: `${BACKUP_CONFIG_DIR}/identity.p8` } as const;

export function encryptedIdentityPath(spec: ClusterSpec): string {
  return ENCRYPTED_IDENTITY_PATHS[cipherNameOf(spec)];
}

function backupScript(input: NodeInput): string {
  const { spec } = input;
  const cipher = cipherNameOf(spec);
  const constants = {
    CLUSTER_RECORD_KEY: RECORD_ETCD_KEY,
    CONTENT_AWK: KEYSPACE_SUMMARY_AWK,
    CONTENT_QUERY: KEYSPACE_QUERY,
    SEAL: cipher,
    SUFFIX: CIPHER_FORMATS[cipher].suffix,
    RECIPIENT_PREFIX: CIPHER_FORMATS[cipher].recipientPrefix,
    LOCKED_IDENTITY: encryptedIdentityPath(spec),
    ARCHIVE_SUFFIXES: ARCHIVE_SUFFIXES.join(' '),
    SHARE_FILES_PATH,
    BACKUP_TIMER,
    DEFAULT_THRESHOLDS,
    MARGIN_PERCENT,
  };
  return renderTimerScript(script, constants, input);
}

function backupConfig(spec: ClusterSpec, machine: MachineSpec): string {
  const { directory, retention, s3 } = spec.etcd.snapshots;
  const values = {
    cluster: spec.name,
    machine: machine.name,
    directory,
    retention_seconds: String(retentionSeconds(retention)),
    kubernetes_version: spec.kubernetesVersion,
    ...nodeBackend(spec).backupPaths?.(spec, machine),
    remote: s3 === undefined ? '' : remoteOf(s3),
    bucket_url: s3 === undefined ? '' : bucketUrl(s3),
    remote_authority: s3?.caFile === undefined ? '' : S3_CA_PATH,
  };
  const lines = Object.entries(values).map(([name, value]) => `${name}=${shellQuote(value)}\n`);
  return `# Written by quorate: what ${BACKUP_PATH} reads.\n${lines.join('')}`;
}

/** Tells buckets apart, also those of one name in two stores. */
export function bucketUrl({ endpoint, bucket, prefix }: S3Spec): string {
  return [endpoint, bucket, prefix].filter(Boolean).join('/');
}

function remoteOf({ bucket, prefix }: S3Spec): string {
  return `s3:${bucket}${prefix === '' ? '' : `/${prefix}`}`;
}

/** The script passes the credentials file (env_auth). The credentials may allow writes but not creating a bucket. */
function rcloneConfig({ endpoint, region }: S3Spec): string {
  return `# Written by quorate.
[s3]
type = s3
provider = Other
env_auth = true
endpoint = ${endpoint}
region = ${region}
force_path_style = true
no_check_bucket = true
`;
}
