// Reads the operator's files for a bucket: credentials in any common format, and a private CA certificate.

import { createHash } from 'node:crypto';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { expandHome } from '../../core/files/paths.ts';
import { readUserFile, readUserText } from '../../core/files/user-file.ts';
import { readCertificates } from '../../core/formats/pem.ts';
import type { S3Spec } from '../../spec/types.ts';
import type { Observation, OperatorFile } from '../observed.ts';

type Values = Readonly<Record<string, string>>;

/** Values by profile and lower-case name. '' holds what comes before the first profile, as in a .env file. */
export function parseProfiles(text: string): ReadonlyMap<string, Values> {
  const profiles = new Map<string, Record<string, string>>();
  let name = '';
  for (const line of text.split('\n')) {
    // ~/.aws/config has [profile NAME].
    const header = /^\s*\[\s*(?:profile\s+)?(.*?)\s*\]/.exec(line)?.[1];
    if (header !== undefined) name = header.replace(/^(["'])(.*)\1$/, '$2');
    const [, key, value = ''] = /^\s*(?:export\s+)?(\w+)\s*=\s*(.*?)\s*$/.exec(line) ?? [];
    if (key === undefined) continue;
    const values = profiles.get(name) ?? {};
    values[key.toLowerCase()] = /^(["'])(.*)\1/.exec(value)?.[2] ?? value.replace(/\s+[#;].*$/, '');
    profiles.set(name, values);
  }
  return profiles;
}

/**
 * Returns the credentials as an AWS credentials file with the single profile `default`. With `ctx`, they are redacted
 * in all output. Throws CREDENTIALS_UNREADABLE, which says what the file lacks.
 */
export async function readCredentials(
  { credentialsFile: path, profile }: Pick<S3Spec, 'credentialsFile' | 'profile'>,
  ctx?: Pick<Context, 'redactor'>,
): Promise<string> {
  const text = await readText(path);
  // Without keys, rclone uses the machine's cloud role.
  if (text.trim() === '') return '';
  const profiles = parseProfiles(text);
  const found = findProfile(profiles, profile);
  if (found === undefined) throw otherProfile(path, profile ?? 'default', [...profiles.keys()].filter(Boolean));
  const { aws_access_key_id: id, aws_secret_access_key: secret, aws_session_token: token } = found;
  if (!id || !secret) throw withoutKeys(path, found);
  for (const value of [id, secret, token]) if (value) ctx?.redactor.add(value);
  const session = token ? `aws_session_token = ${token}\n` : '';
  return `[default]\naws_access_key_id = ${id}\naws_secret_access_key = ${secret}\n${session}`;
}

function findProfile(profiles: ReadonlyMap<string, Values>, wanted: string | undefined): Values | undefined {
  if (profiles.size === 0) return {};
  const name = wanted ?? 'default';
  const similar = [...profiles.keys()].find((key) => key.toLowerCase() === name.toLowerCase());
  return profiles.get(name) ?? profiles.get(similar ?? (wanted === undefined ? '' : name));
}

async function readText(path: string): Promise<string> {
  try {
    return await readUserText(expandHome(path));
  } catch (error) {
    throw unreadable(path, error, 'credentialsFile');
  }
}

function unreadable(path: string, error: unknown, field: 'credentialsFile' | 'caFile'): QuorateError {
  const { code, message } = error as NodeJS.ErrnoException;
  const inShell = field === 'credentialsFile' && process.env.AWS_ACCESS_KEY_ID !== undefined;
  const why = code === 'ENOENT' ? 'there is no such file' : message;
  const hint = inShell
    ? 'credentials in the environment are not used, because control planes need them too: write them to that file'
    : `create the file and make it readable, or change etcd.snapshots.s3.${field}`;
  return new QuorateError('CREDENTIALS_UNREADABLE', `cannot read ${path}: ${why}`, {
    hint,
    data: { file: path },
    cause: error,
  });
}

function otherProfile(path: string, wanted: string, names: readonly string[]): QuorateError {
  const what = names.length === 0 ? 'it has none' : `it has ${names.join(', ')}`;
  return new QuorateError('CREDENTIALS_UNREADABLE', `${path} has no profile ${wanted}: ${what}`, {
    hint: 'set the profile in etcd.snapshots.s3.profile',
    data: { file: path, profiles: names },
  });
}

/** Profile settings with which AWS tools get keys from outside the file. */
const ELSEWHERE = ['credential_process', 'sso_session', 'sso_start_url', 'role_arn', 'login_session'];

function withoutKeys(path: string, found: Values): QuorateError {
  const source = ELSEWHERE.find((name) => found[name] !== undefined);
  const lacking = ['aws_access_key_id', 'aws_secret_access_key'].filter((name) => !found[name]);
  const why = source === undefined ? '' : `: the profile gets its keys from ${source}, which control planes cannot use`;
  return new QuorateError('CREDENTIALS_UNREADABLE', `${path} has no ${lacking.join(' and no ')}${why}`, {
    hint: 'write both as NAME = VALUE, each on a line of its own, as in ~/.aws/credentials',
    data: { file: path },
  });
}

/** The store's CA bundle as PEM; undefined if cluster.yaml sets no caFile. Throws CREDENTIALS_UNREADABLE. */
export async function readCa({ caFile: path }: S3Spec): Promise<string | undefined> {
  if (path === undefined) return undefined;
  const bytes = await readUserFile(expandHome(path)).catch((error: unknown) => {
    throw unreadable(path, error, 'caFile');
  });
  try {
    return readCertificates(bytes, expandHome(path));
  } catch (cause) {
    throw new QuorateError('CREDENTIALS_UNREADABLE', messageOf(cause), {
      hint: "set caFile to the store's CA certificate, in PEM format",
      data: { file: path },
      cause,
    });
  }
}

/** Digests of both files, to compare with the copies on control planes. Files that cannot be read do not throw. */
export async function observeBucketFiles(
  s3: S3Spec | undefined,
): Promise<Pick<Observation, 'backupCredentials' | 'backupCa'>> {
  if (s3 === undefined) return {};
  const credentials = await digestOf(() => readCredentials(s3));
  const caBundle = await digestOf(() => readCa(s3));
  return {
    ...(credentials === undefined ? {} : { backupCredentials: credentials }),
    ...(caBundle === undefined ? {} : { backupCa: caBundle }),
  };
}

async function digestOf(read: () => Promise<string | undefined>): Promise<OperatorFile | undefined> {
  try {
    const text = await read();
    return text === undefined ? undefined : { sha256: createHash('sha256').update(text).digest('hex') };
  } catch (error) {
    if (hasCode(error, 'CREDENTIALS_UNREADABLE')) return { problem: error.message, hint: error.hint };
    throw error;
  }
}
