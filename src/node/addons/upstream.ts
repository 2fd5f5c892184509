// Completes an add-on's objects from upstream's manifest.
import { parseAllDocuments } from 'yaml';
import { QuorateError } from '../../core/errors.ts';
import { isMap } from '../../spec/yaml/values.ts';
import type { KubeObject } from '../object.ts';
import type { UpstreamPatch } from './addon.ts';

export function isUpstreamPatch(object: KubeObject): object is UpstreamPatch {
  return 'upstream' in object;
}

export function parseManifest(text: string): readonly KubeObject[] {
  return parseAllDocuments(text)
    .map((document) => document.toJS())
    .filter(isMap) as unknown as KubeObject[];
}

/** Definitions are most of a manifest, and parsing them is slow. */
export function withoutDefinitions(text: string): string {
  const documents = text.split(/^(?=---\s)/m);
  return documents.filter((document) => !/^kind: CustomResourceDefinition$/m.test(document)).join('');
}

/** Upstream's object with the patch applied. Throws INTERNAL if the manifest lacks the object. */
export function patchUpstream(manifest: readonly KubeObject[], { upstream, ...patch }: UpstreamPatch): KubeObject {
  const { name, namespace } = patch.metadata;
  const found = manifest.find(
    ({ kind, metadata }) => kind === patch.kind && metadata.name === name && metadata.namespace === namespace,
  );
  if (found === undefined)
    throw new QuorateError('INTERNAL', `${upstream.name} ${upstream.version} has no ${patch.kind} ${name}`);
  // Generated definitions come with an empty status.
  return merge(found, { ...patch, status: null }) as KubeObject;
}

const MERGED_BY_NAME = ['containers', 'env'];

function merge(base: unknown, patch: unknown, key = ''): unknown {
  if (MERGED_BY_NAME.includes(key) && Array.isArray(base) && Array.isArray(patch)) {
    const inList = (list: readonly { name: string }[], name: string) => list.find((item) => item.name === name);
    return [
      ...base.map((item) => merge(item, inList(patch, item.name) ?? {})),
      ...patch.filter(({ name }) => inList(base, name) === undefined),
    ];
  }
  if (!isMap(patch)) return patch;
  const result: Record<string, unknown> = isMap(base) ? { ...base } : {};
  for (const [field, value] of Object.entries(patch)) {
    if (value === null) delete result[field];
    else result[field] = merge(result[field], value, field);
  }
  return result;
}
