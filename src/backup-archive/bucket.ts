// Archives in an S3 bucket, through rclone on this host.
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readCa, readCredentials } from '../cluster/named-files/bucket-credentials.ts';
import type { Context } from '../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../core/errors.ts';
import { expandHome, workDir } from '../core/files/paths.ts';
import { createScratchDir } from '../core/files/scratch.ts';
import { hostInstall } from '../core/package-hints.ts';
import { type ExecOptions, type ExecResult, runCommand } from '../core/processes/command.ts';
import { lastLine } from '../core/text.ts';
import { scaledFlags } from '../core/time/time-factor.ts';
import { ARCHIVE_SUFFIXES } from '../spec/settings/backup-ciphers.ts';
import type { S3Spec } from '../spec/types.ts';
import { LABEL_SUFFIX, withoutSuffix } from './format.ts';

/** Timeout for listing the bucket and reading a few dozen label files. */
const LIST_TIMEOUT_MS = 120_000;
/** A bucket that does not answer is noticed within half a minute. */
const limits = () => [
  ...scaledFlags(['--contimeout=10s', '--timeout=30s']),
  '--retries',
  '2',
  '--low-level-retries',
  '2',
];

/** An archive as a machine or the bucket lists it. */
export interface ListedArchive {
  /** Without suffix. */
  readonly name: string;
  /** The text of the label. */
  readonly label: string;
  readonly sizeBytes: number;
}

/** Environment variables that could point rclone at another store or account. Only cluster.yaml may decide that. */
const FOREIGN = /^(AWS|RCLONE_S3|RCLONE_CONFIG)_/;

/**
 * Defines rclone's remote `quorate:` in environment variables (rclone.org/docs, "Environment Variables"); undefined
 * unsets a variable of `env`. No secret is included: rclone reads the credentials from their file.
 */
export function rcloneEnvironment(
  s3: S3Spec,
  env: NodeJS.ProcessEnv = process.env,
): Readonly<Record<string, string | undefined>> {
  const foreign = Object.keys(env).filter((name) => FOREIGN.test(name));
  const caBundle = s3.caFile === undefined ? env.AWS_CA_BUNDLE : expandHome(s3.caFile);
  return {
    ...Object.fromEntries(foreign.map((name) => [name, undefined])),
    ...(caBundle ? { RCLONE_CA_CERT: caBundle } : {}),
    RCLONE_CONFIG: '/dev/null',
    RCLONE_CONFIG_QUORATE_TYPE: 's3',
    RCLONE_CONFIG_QUORATE_PROVIDER: 'Other',
    RCLONE_CONFIG_QUORATE_ENDPOINT: s3.endpoint,
    RCLONE_CONFIG_QUORATE_REGION: s3.region,
    RCLONE_CONFIG_QUORATE_ENV_AUTH: 'true',
    RCLONE_CONFIG_QUORATE_FORCE_PATH_STYLE: 'true',
    RCLONE_CONFIG_QUORATE_NO_CHECK_BUCKET: 'true',
    AWS_SHARED_CREDENTIALS_FILE: expandHome(s3.credentialsFile),
    AWS_PROFILE: s3.profile ?? 'default',
  };
}

function remoteOf({ bucket, prefix }: S3Spec): string {
  return `quorate:${bucket}${prefix === '' ? '' : `/${prefix}`}`;
}

/** Throws STORE_UNREACHABLE, CREDENTIALS_UNREADABLE, HOST_TOOL_MISSING, ABORTED. */
async function rclone(
  ctx: Context,
  s3: S3Spec,
  args: readonly string[],
  options: ExecOptions = {},
): Promise<ExecResult> {
  await using files = await createScratchDir(workDir(), 'bucket');
  try {
    const env = rcloneEnvironment(await plainFiles(ctx, s3, files.path));
    return await runCommand(ctx, ['rclone', ...limits(), ...args], { timeoutMs: LIST_TIMEOUT_MS, ...options, env });
  } catch (error) {
    if (hasCode(error, 'COMMAND_NOT_FOUND')) {
      throw new QuorateError(
        'HOST_TOOL_MISSING',
        'rclone is not installed on this host; it is needed to read the bucket',
        {
          hint: `install it with: ${hostInstall(['rclone'])}`,
          cause: error,
        },
      );
    }
    if (!hasCode(error, 'COMMAND_FAILED', 'COMMAND_TIMED_OUT')) throw error;
    const { reason, hint } = rcloneErrorReason(messageOf(error));
    throw new QuorateError('STORE_UNREACHABLE', `bucket ${s3.bucket} at ${s3.endpoint}: ${reason}`, {
      hint,
      cause: error,
    });
  }
}

/** The bucket settings with normalized copies of the user's files, which rclone can read in any encoding. */
async function plainFiles(ctx: Context, s3: S3Spec, directory: string): Promise<S3Spec> {
  const credentials = await readCredentials(s3, ctx);
  const caBundle = await readCa(s3);
  const credentialsFile = join(directory, 'credentials');
  const caFile = join(directory, 'authority');
  await writeFile(credentialsFile, credentials, { mode: 0o600 });
  if (caBundle !== undefined) await writeFile(caFile, caBundle);
  const { profile: _profile, caFile: _caFile, ...rest } = s3;
  return { ...rest, credentialsFile, ...(caBundle === undefined ? {} : { caFile }) };
}

/** What to check in etcd.snapshots.s3, by rclone's message. */
const ADVICE: readonly (readonly [pattern: RegExp, hint: string])[] = [
  [
    /x509: certificate signed by unknown authority/,
    'set etcd.snapshots.s3.caFile to the CA certificate of the S3 endpoint',
  ],
  [/x509: /, 'check etcd.snapshots.s3.endpoint: the certificate of the store must contain its name'],
  [/server gave HTTP response to HTTPS client/, 'use http:// in etcd.snapshots.s3.endpoint'],
  [
    /InvalidAccessKeyId|SignatureDoesNotMatch|AccessDenied|Forbidden/,
    'check the keys in etcd.snapshots.s3.credentialsFile and their permissions',
  ],
  [/NoSuchBucket|directory not found/, 'check that the bucket exists, and that the keys belong to its account'],
];

/** The reason in rclone's output, in one line: its last dated message, or the cause after it. */
export function rcloneErrorReason(text: string): { readonly reason: string; readonly hint?: string } {
  const dated = [...text.matchAll(/^\d{4}\/\d\d\/\d\d \S+ (.*)$/gm)].at(-1)?.[1];
  const cause = [...text.matchAll(/^\s*caused by: (.*)$/gm)].at(-1)?.[1];
  // The command and the URL are in the message already.
  const reason = (cause ?? dated ?? lastLine(text))
    .replace(/^\w+ "[^"]*": /, '')
    .replace(/^Failed to \w+ with \d+ errors: last error was: (error in ListJSON: )?/, '')
    // rclone's words for that error. A prefix without objects is no error.
    .replace(
      /^(Failed to \w+: )?(error in ListJSON: )?directory not found$/,
      'the bucket does not exist (NoSuchBucket)',
    );
  const hint = ADVICE.find(([pattern]) => pattern.test(text))?.[1];
  return { reason, hint };
}

export async function listBucket(ctx: Context, s3: S3Spec, cluster: string): Promise<readonly ListedArchive[]> {
  await using scratch = await createScratchDir(workDir(), 'labels');
  const labels = join(scratch.path, 'labels');
  await mkdir(labels);
  const only = (suffix: string) => ['--include', `/${archiveGlob(cluster)}${suffix}`];
  const format = ['--files-only', '--format', 'sp', '--separator', ' '];
  const { stdout } = await rclone(ctx, s3, ['lsf', remoteOf(s3), ...format, ...ARCHIVE_SUFFIXES.flatMap(only)]);
  await rclone(ctx, s3, ['copy', remoteOf(s3), labels, '--max-depth', '1', ...only(LABEL_SUFFIX)]);
  const sizes = new Map(
    stdout.split('\n').map((line) => [withoutSuffix(line.slice(line.indexOf(' ') + 1)), Number.parseInt(line, 10)]),
  );
  const listed: ListedArchive[] = [];
  for (const file of (await readdir(labels)).sort()) {
    const name = file.slice(0, -LABEL_SUFFIX.length);
    const sizeBytes = sizes.get(name);
    if (sizeBytes !== undefined) {
      listed.push({ name, sizeBytes, label: await readFile(join(labels, file), 'utf8') });
    }
  }
  return listed;
}

/** CLUSTER-20261121T114500Z-MACHINE. Names of clusters contain no special character. */
export function archiveGlob(cluster: string): string {
  return `${cluster}-????????T??????Z-*`;
}

export async function readFromBucket(
  ctx: Context,
  s3: S3Spec,
  file: string,
  to: string,
  timeoutMs: number,
): Promise<void> {
  await rclone(ctx, s3, ['cat', `${remoteOf(s3)}/${file}`], { stdoutFile: to, timeoutMs });
}

/** Labels first: an archive without a label is not listed, should the removal be interrupted. */
export async function removeFromBucket(ctx: Context, s3: S3Spec, names: readonly string[]): Promise<void> {
  for (const suffixes of [[LABEL_SUFFIX], ARCHIVE_SUFFIXES]) {
    const stdin = names.flatMap((name) => suffixes.map((suffix) => `${name}${suffix}\n`)).join('');
    await rclone(ctx, s3, ['delete', remoteOf(s3), '--files-from-raw', '-'], { stdin });
  }
}
