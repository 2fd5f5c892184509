// spec.etcd: where etcd runs, and its backups.
import * as z from 'zod';
import { DEFAULTS } from '../defaults.ts';
import { CIPHER_FORMATS } from '../settings/backup-ciphers.ts';
import * as syntax from '../syntax.ts';
import { extraArgs, memoryLimit } from './components.ts';
import { fieldDocs, patternString, text } from './field.ts';
import { IN_KUBEADM } from './notes.ts';

const s3 = z.strictObject({
  endpoint: fieldDocs(
    patternString(syntax.STORE_URL, 'is not a URL without a path (https://HOST[:PORT])'),
    'URL of the store.',
    'https://s3.example.com',
  ),
  bucket: fieldDocs(patternString(syntax.BUCKET, 'is not a valid bucket name'), 'An existing bucket.', 'backups'),
  /** Without a trailing slash. */
  prefix: fieldDocs(
    patternString(/^([A-Za-z0-9_.-]+(\/[A-Za-z0-9_.-]+)*)?$/, 'is not a prefix such as clusters/demo').default(''),
    'Prefix for the names of backups.',
    'clusters/demo',
  ),
  region: fieldDocs(text().default(DEFAULTS.s3Region), 'Region, if the store needs one.', 'eu-central-1'),
  /** It can also be a .env file. */
  credentialsFile: fieldDocs(
    text(),
    "File on the operator's host with aws_access_key_id and aws_secret_access_key, in the format of the AWS CLI. quorate " +
      'copies both to the control planes, readable only by root.',
    '~/.aws/credentials',
  ),
  profile: fieldDocs(text().optional(), 'Profile in credentialsFile. Default: default.', 'backup'),
  caFile: fieldDocs(
    text().optional(),
    "File on the operator's host with the CA certificate of a store with a private CA. quorate copies it to the control " +
      'planes. Default: the CAs that each machine trusts.',
    '~/s3-ca.crt',
  ),
});

const { age, cms } = CIPHER_FORMATS;

const snapshots = z.strictObject({
  schedule: fieldDocs(
    z.string().default(DEFAULTS.snapshotSchedule),
    'When backups are made: five cron fields, UTC. Control planes start one after the other.',
    '0 */6 * * *',
    { rke2: 'combined' },
  ),
  retention: fieldDocs(
    patternString(syntax.RETENTION, 'is not a duration (a whole number with m, h, d or w)').default(
      DEFAULTS.snapshotRetention,
    ),
    'How long backups are kept. The oldest go earlier from a disk that is short of space. The latest is never removed.',
    '7d',
    { rke2: 'combined' },
  ),
  /** Their formats are in backup-ciphers.ts. */
  recipients: fieldDocs(
    z
      .array(patternString(syntax.RECIPIENT, `is not ${age.recipientTitle} or, for fips, ${cms.recipientTitle}`))
      .default([]),
    'Public age keys; with fips, public P-384 keys in base64. A matching private key decrypts the backups. ' +
      "Default: a key that quorate creates, and keeps on the operator's host and the control planes.",
    ['age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p'],
    { rke2: 'combined' },
  ),
  directory: fieldDocs(
    patternString(syntax.PLAIN_PATH, 'is not an absolute path of plain names').default(DEFAULTS.snapshotDirectory),
    'Directory for backups on each control plane.',
    '/var/lib/quorate/backups',
    { rke2: 'combined' },
  ),
  s3: fieldDocs(
    s3.optional(),
    'A bucket of any S3-compatible store that gets a copy of every backup.',
    {
      endpoint: 'https://s3.example.com',
      bucket: 'backups',
      credentialsFile: '~/.aws/credentials',
    },
    { rke2: { instead: 'the etcd-s3 keys of config.yaml' } },
  ),
});

export const etcd = z.strictObject({
  topology: fieldDocs(
    z.enum(['stacked', 'external']).default('stacked'),
    'stacked: an etcd member on each control plane. external: on machines of role etcd.',
    'stacked',
    { adopted: 'allowed', rke2: 'rendered' },
  ),
  snapshots: fieldDocs(
    snapshots.prefault({}),
    'Scheduled backups of etcd, keys and configuration, encrypted.',
    {
      schedule: '0 */6 * * *',
      retention: '7d',
    },
    { adopted: 'allowed' },
  ),
  extraArgs: extraArgs('etcd', { 'max-request-bytes': 2097152 }, { adopted: IN_KUBEADM, rke2: 'rendered' }),
  memoryLimit: memoryLimit('etcd', '4Gi', {
    adopted: { instead: 'set it with a patch in /etc/kubernetes/patches' },
    rke2: 'combined',
  }),
});
