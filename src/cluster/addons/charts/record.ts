// What quorate has done with an entry of spec.addons. It is kept in the cluster, for other operators and for backups.
import { gunzipSync, gzipSync } from 'node:zlib';
import * as z from 'zod';
import { QuorateError } from '../../../core/errors.ts';
import { parseJson } from '../../../core/text.ts';
import type { KubeObject } from '../../../node/object.ts';
import { unlessMissing } from '../../kube/client.ts';
import type { Api } from '../../kube/resources.ts';
import { METADATA_ONLY, mergePatch } from '../../kube/resources.ts';
import { listObjects } from './live-objects.ts';

/** On releases and on the objects of manifests: the name of their entry. */
export const ENTRY_LABEL = 'quorate/addons-entry';
/** On the records. */
export const RECORD_LABEL = 'quorate/addons-record';
export const RECORD_TYPE = 'quorate/addons-record';
const ANNOTATION = 'quorate/record';
const SECRETS = '/api/v1/namespaces/kube-system/secrets';

const objectRef = z.object({
  apiVersion: z.string(),
  kind: z.string(),
  name: z.string(),
  namespace: z.string().optional(),
});

const addonRecord = z.object({
  name: z.string(),
  kind: z.enum(['chart', 'manifests']),
  namespace: z.string(),
  /** After the entry was renamed: the name of its release. Most charts name their claims after it. */
  release: z.string().optional(),
  /** Entries are removed in the reverse order of this time. */
  installedAtMs: z.number(),
  timeout: z.string().optional(),
  podNetwork: z.boolean().optional(),
  podSecurity: z.string().optional(),
  /** The last version that became ready. `entry`: the digest of the entry alone. `digest`: with its files. */
  applied: z
    .object({ source: z.string(), entry: z.string(), digest: z.string(), revision: z.number().optional() })
    .optional(),
  /** The digest of a change that has begun, and was neither finished nor rolled back. */
  unfinished: z.string().optional(),
  handedOver: z.boolean().optional(),
  /** Of manifests: all that may exist. Of a chart: its workloads. */
  objects: z.array(objectRef),
});

export type ObjectRef = z.infer<typeof objectRef>;
export type AddonRecord = z.infer<typeof addonRecord>;

export const releaseName = ({ name, release }: Pick<AddonRecord, 'name' | 'release'>): string => release ?? name;

const secretName = (name: string): string => `quorate-addons-${name}`;

/** Throws KUBE_FAILED for a record that cannot be parsed: without it, nothing says what is ours. */
export async function readRecords(api: Api): Promise<readonly AddonRecord[]> {
  const secrets = await listObjects(api, SECRETS, RECORD_LABEL, METADATA_ONLY);
  return secrets.flatMap(({ metadata: { name, labels, annotations } }) => {
    // Tools that replicate Secrets copy their labels.
    if (name !== secretName(labels?.[RECORD_LABEL] ?? '')) return [];
    const parsed = addonRecord.safeParse(parseJson(annotations?.[ANNOTATION]));
    if (parsed.success) return [parsed.data];
    throw new QuorateError('KUBE_FAILED', `Secret kube-system/${name} is not a valid record of an add-on`, {
      hint: `quorate kubectl -n kube-system delete secret ${name}`,
    });
  });
}

/** `applied`: the objects of manifests that have become ready, for the next plan and rollback. */
export async function writeRecord(api: Api, record: AddonRecord, applied?: readonly KubeObject[]): Promise<void> {
  const name = secretName(record.name);
  const secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    type: RECORD_TYPE,
    metadata: { name, labels: { [RECORD_LABEL]: record.name }, annotations: { [ANNOTATION]: JSON.stringify(record) } },
    ...(applied === undefined ? {} : { data: { objects: packObjects(applied).toString('base64') } }),
  };
  const what = `write the record of add-on ${record.name}`;
  const patched = await unlessMissing(api(what, `${SECRETS}/${name}`, mergePatch(secret)));
  if (patched === undefined) await api(what, SECRETS, { method: 'POST', body: secret });
}

export function packObjects(objects: readonly KubeObject[]): Buffer {
  return gzipSync(JSON.stringify(objects));
}

export function unpackObjects(base64: string): readonly KubeObject[] {
  return JSON.parse(gunzipSync(Buffer.from(base64, 'base64')).toString());
}

/** Undefined if the manifests have never become ready. */
export async function readAppliedObjects(api: Api, name: string): Promise<readonly KubeObject[] | undefined> {
  type Secret = { readonly data?: { readonly objects?: string } };
  const secret = await unlessMissing(
    api<Secret>(`read the record of add-on ${name}`, `${SECRETS}/${secretName(name)}`),
  );
  return secret?.data?.objects === undefined ? undefined : unpackObjects(secret.data.objects);
}

export async function deleteRecord(api: Api, name: string): Promise<void> {
  const path = `${SECRETS}/${secretName(name)}`;
  await unlessMissing(api(`delete the record of add-on ${name}`, path, { method: 'DELETE' }));
}

/** `Deployment shop/web` */
export function describeObject({ kind, namespace, name }: Omit<ObjectRef, 'apiVersion'>): string {
  return `${kind} ${namespace ? `${namespace}/` : ''}${name}`;
}
