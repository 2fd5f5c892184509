// The operator's BGP password. It is compared with its Secret directly: a digest would let others guess it.
import type { Context } from '../../../core/context.ts';
import { messageOf, QuorateError } from '../../../core/errors.ts';
import { exists } from '../../../core/files/file.ts';
import { readPasswordFile } from '../../../core/files/password-file.ts';
import { BGP_SECRET_NAME } from '../../../node/addons/metallb/bgp.ts';
import { METALLB_NAMESPACE } from '../../../node/addons/metallb/metallb.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { type KubeClient, unlessMissing } from '../../kube/client.ts';
import { entryPath } from '../../named-files/files.ts';

/** Linux's TCP_MD5SIG_MAXKEYLEN. */
const MAX_BYTES = 80;

export interface ObservedBgpPassword {
  /** `kept`: the cluster has a password, and this host lacks the file. */
  readonly state: 'missing' | 'differs' | 'current' | 'kept' | 'unusable';
  /** Why the file is unusable. */
  readonly problem?: string;
}

export function bgpPasswordPath(spec: ClusterSpec): string | undefined {
  const file = spec.services?.bgp?.passwordFile;
  return file === undefined ? undefined : entryPath(spec, file);
}

/** In base64, as a Secret has it. Throws CREDENTIALS_UNREADABLE. */
export async function readBgpPassword(ctx: Context, path: string): Promise<string> {
  const password = await readPasswordFile(path, 'the BGP password');
  if (Buffer.byteLength(password) > MAX_BYTES)
    throw new QuorateError('CREDENTIALS_UNREADABLE', `the BGP password in ${path} has more than ${MAX_BYTES} bytes`);
  const encoded = Buffer.from(password).toString('base64');
  ctx.redactor.add(password);
  ctx.redactor.add(encoded);
  return encoded;
}

/** Without `kube`, the Secret counts as missing. Throws the errors of KubeClient. */
export async function observeBgpPassword(
  ctx: Context,
  spec: ClusterSpec,
  kube?: KubeClient,
): Promise<{ readonly bgpPassword?: ObservedBgpPassword }> {
  const path = bgpPasswordPath(spec);
  if (path === undefined) return {};
  const place = { namespace: METALLB_NAMESPACE, name: BGP_SECRET_NAME };
  const secret = kube && (await unlessMissing(kube.get('Secret', place)));
  return { bgpPassword: await compare(ctx, path, secret?.data?.password) };
}

async function compare(ctx: Context, path: string, stored: string | undefined): Promise<ObservedBgpPassword> {
  try {
    if (stored !== undefined && !(await exists(path))) return { state: 'kept' };
    if ((await readBgpPassword(ctx, path)) === stored) return { state: 'current' };
    return { state: stored === undefined ? 'missing' : 'differs' };
  } catch (error) {
    return { state: 'unusable', problem: messageOf(error) };
  }
}
