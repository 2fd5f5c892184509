// Helm's releases, read from the Secrets that Helm keeps them in. So a plan needs neither Helm nor a chart.
import { gunzipSync, gzipSync } from 'node:zlib';
import { fromBase64 } from '../../../core/text.ts';
import type { Api } from '../../kube/resources.ts';
import { METADATA_ONLY, mergePatch } from '../../kube/resources.ts';
import { listObjects } from './live-objects.ts';
import { ENTRY_LABEL } from './record.ts';

export const RELEASE_TYPE = 'helm.sh/release.v1';

/** One revision of a release. */
export interface Revision {
  readonly name: string;
  readonly namespace: string;
  readonly revision: number;
  /** deployed, failed, pending-upgrade, … */
  readonly status: string;
  /** Helm copies labels to later revisions, also those of other tools. */
  readonly isOurs: boolean;
  readonly createdMs: number;
}

/** The fields of helm.sh/helm/v4/pkg/release/v1.Release that quorate uses. */
export interface Release {
  readonly info?: object;
  readonly config?: Readonly<Record<string, unknown>>;
  readonly manifest?: string;
}

/** The revisions of all releases with these names, newest first. */
export async function listRevisions(api: Api, names: readonly string[]): Promise<readonly Revision[]> {
  if (names.length === 0) return [];
  const secrets = await listObjects(api, '/api/v1/secrets', `owner=helm,name in (${names.join(',')})`, METADATA_ONLY);
  return secrets
    .map(({ metadata: { namespace = '', labels = {}, creationTimestamp = '' } }) => ({
      name: labels.name ?? '',
      namespace,
      revision: Number(labels.version),
      status: labels.status ?? 'unknown',
      isOurs: labels[ENTRY_LABEL] === labels.name,
      createdMs: Date.parse(creationTimestamp),
    }))
    .sort((a, b) => b.revision - a.revision);
}

export function historyOf(revisions: readonly Revision[], name: string, namespace: string): readonly Revision[] {
  return revisions.filter((one) => one.name === name && one.namespace === namespace);
}

export function isPending({ status }: Revision): boolean {
  return status.startsWith('pending-');
}

function pathOf({ name, namespace, revision }: Revision): string {
  return `/api/v1/namespaces/${namespace}/secrets/sh.helm.release.v1.${name}.v${revision}`;
}

/** `data`: the key `release` of the Secret, as the API sends it. Helm encodes it with base64 once more. */
export function decodeRelease(data: string): Release {
  return JSON.parse(gunzipSync(Buffer.from(fromBase64(data), 'base64')).toString());
}

export async function readRelease(api: Api, revision: Revision): Promise<Release> {
  type Secret = { readonly data: { readonly release: string } };
  return decodeRelease((await api<Secret>(`read release ${revision.name}`, pathOf(revision))).data.release);
}

/** Helm has no command that changes a stored revision. */
export async function rewriteRelease(
  api: Api,
  revision: Revision,
  release: Release,
  status = revision.status,
): Promise<void> {
  const stored = gzipSync(JSON.stringify({ ...release, info: { ...release.info, status } })).toString('base64');
  const patch = { metadata: { labels: { status } }, data: { release: Buffer.from(stored).toString('base64') } };
  await api(`update release ${revision.name}`, pathOf(revision), mergePatch(patch));
}
