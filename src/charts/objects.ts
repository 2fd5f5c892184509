// Kubernetes objects in YAML: the user's manifests, and what Helm has rendered.

import type { ScalarTag } from 'yaml';
import type { ObjectRef } from '../cluster/addons/charts/record.ts';
import { FILE_LIMITS } from '../core/files/limits.ts';
import { readAsKubernetes } from '../core/formats/kubernetes-yaml.ts';
import { ALL_ALIASES, readYaml } from '../core/formats/read-yaml.ts';
import type { KubeObject } from '../node/object.ts';

/** Decides the type of every value without quotes or a tag. `<<` is left to the tag for merges. */
const PLAIN: ScalarTag = { tag: '!plain', default: true, test: /^(?!<<$)/, resolve: readAsKubernetes };

/** The documents that are not empty. Throws an Error with the line, and never with its text. */
export function parseDocuments(text: string): readonly unknown[] {
  const { documents, lines } = readYaml(text, FILE_LIMITS.addon, { customTags: (tags) => [PLAIN, ...tags] });
  return documents.flatMap((document) => {
    const [error] = document.errors;
    const lineOf = (offset: number) => `line ${lines.linePos(offset).line}`;
    if (error)
      throw new Error(`${lineOf(error.pos[0])} is not valid YAML (${error.code.toLowerCase().replaceAll('_', ' ')})`);
    try {
      const value: unknown = document.toJS(ALL_ALIASES);
      return value === null ? [] : [value];
    } catch {
      throw new Error(`the document at ${lineOf(document.range[0])} has an alias that cannot be resolved`);
    }
  });
}

/** Lists become their items. Throws an Error. */
export function parseObjects(text: string): readonly KubeObject[] {
  return parseDocuments(text).flatMap((document, index) => {
    const { kind, items } = document as { kind?: unknown; items?: unknown };
    const objects = String(kind).endsWith('List') && Array.isArray(items) ? items : [document];
    return objects.map((object: Partial<KubeObject> | null) => {
      const fields = { apiVersion: object?.apiVersion, kind: object?.kind, 'metadata.name': object?.metadata?.name };
      const [missing] = Object.entries(fields).find(([, value]) => typeof value !== 'string' || value === '') ?? [];
      if (missing !== undefined) throw new Error(`document ${index + 1} has no ${missing}`);
      return object as KubeObject;
    });
  });
}

/** `fallback`: for an object that names no namespace. */
export function refOf({ apiVersion, kind, metadata }: KubeObject, fallback?: string): ObjectRef {
  return { apiVersion, kind, name: metadata.name, namespace: metadata.namespace || fallback };
}

function groupKind({ apiVersion, kind }: Pick<ObjectRef, 'apiVersion' | 'kind'>): string {
  return `${apiVersion.includes('/') ? apiVersion.split('/')[0] : ''}/${kind}`;
}

/** The same for all versions of an API. */
export function keyOf(ref: ObjectRef): string {
  return `${groupKind(ref)}/${ref.namespace ?? ''}/${ref.name}`;
}

const DEFINITIONS = ['apiextensions.k8s.io/CustomResourceDefinition', '/Namespace'];

/** Other objects need these first. */
export function isDefinition(object: Pick<ObjectRef, 'apiVersion' | 'kind'>): boolean {
  return DEFINITIONS.includes(groupKind(object));
}

const VOLUMES = ['/PersistentVolumeClaim', '/PersistentVolume'];

/** A claim, or an object that makes or mounts one. Operators' kinds follow the names of the core API. */
function hasClaims(object: Pick<ObjectRef, 'apiVersion' | 'kind'>): boolean {
  const fields = /"(volumeClaimTemplates":\[\{|(volumeClaimTemplate|persistentVolumeClaim|storage)":\{)/;
  return VOLUMES.includes(groupKind(object)) || (!isDefinition(object) && fields.test(JSON.stringify(object)));
}

/**
 * Of objects that go together, those that quorate never deletes, because data would go with them. Secrets stay with
 * claims: a database accepts only the password that it was created with.
 */
export function keptOf<T extends Pick<ObjectRef, 'apiVersion' | 'kind'>>(dropped: readonly T[]): readonly T[] {
  const kinds = dropped.some(hasClaims) ? [...VOLUMES, '/Secret'] : VOLUMES;
  return dropped.filter((object) => isDefinition(object) || kinds.includes(groupKind(object)));
}

/** The objects of `before` that `after` lacks. `namespace`: of objects that name none. */
export function droppedFrom(
  before: readonly KubeObject[],
  after: readonly KubeObject[],
  namespace: string,
): readonly KubeObject[] {
  const keys = new Set(after.map((object) => keyOf(refOf(object, namespace))));
  return before.filter((object) => !keys.has(keyOf(refOf(object, namespace))));
}
