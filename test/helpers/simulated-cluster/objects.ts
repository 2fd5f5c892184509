// The objects of the API, of any kind: requests read and write them as they are.

import { ADDON_KINDS } from '../../../src/cluster/kube/addons.ts';
import { type KnownKind, RESOURCES } from '../../../src/cluster/kube/kinds.ts';
import { soleWriters } from '../../../src/node/addons/eviction/sole-writers.ts';
import type { ApiAnswer, ApiRequest } from '../api/kube-server.ts';
import { mergePatch } from '../api/merge-patch.ts';

// biome-ignore lint/suspicious/noExplicitAny: objects of every kind, without a schema
export type Json = Record<string, any>;

const PATH =
  /^\/(?:api\/(v1)|apis\/([^/]+\/[^/]+))(?:\/namespaces\/([^/]+)(?=\/))?(?:\/([^/]+))?(?:\/([^/]+))?(?:\/(.+))?$/;
const CLUSTER_WIDE = /^(Cluster|Validating|Mutating|Custom|API|Flow)|(Class|Namespace|Node|Volume|Request)$/;
const KNOWN: readonly Json[] = [
  ...Object.entries(RESOURCES).map(([kind, { apiVersion }]) => ({ apiVersion, kind })),
  ...[...ADDON_KINDS, ...(soleWriters.kinds ?? [])].map(([apiVersion, kind]) => ({ apiVersion, kind })),
];

/** What a path names. Without `plural` it asks for discovery. */
export interface Place {
  readonly group?: string;
  readonly namespace?: string;
  readonly plural?: string;
  readonly name?: string;
  readonly subresource?: string;
}

export function placeOf(path: string): Place {
  const [, core, group = core, namespace, plural, name, subresource] = PATH.exec(decodeURIComponent(path)) ?? [];
  return { group, namespace, plural, name, subresource };
}

const pluralOf = (kind: string): string => `${kind.toLowerCase().replace(/s$/, 'se').replace(/cy$/, 'cie')}s`;

const KNOWN_KINDS = new Map(KNOWN.map(({ apiVersion, kind }) => [`${apiVersion}/${pluralOf(kind)}`, kind]));

/** Empty if the API has no such resource. */
function kindAt({ group, plural }: Place, objects: readonly Json[]): string {
  const isServed = ({ apiVersion, kind }: Json): boolean => apiVersion === group && pluralOf(kind) === plural;
  return KNOWN_KINDS.get(`${group}/${plural}`) ?? objects.find(isServed)?.kind ?? '';
}

/** `read` finds the value of a selector's key in an object. */
function selecting(selector: string | null, read: (object: Json, key: string) => unknown): (object: Json) => boolean {
  const terms = (selector?.split(/,(?![^(]*\))/) ?? []).filter(Boolean).map((term) => {
    const [, key = '', operator, wanted = ''] = /^(.+?)(?:(!=|==?| in )(.*))?$/.exec(term) ?? [];
    return { key, operator, values: wanted.split(/[(),]/) };
  });
  return (object) =>
    terms.every(({ key, operator, values }) => {
      const value = read(object, key);
      if (operator === undefined) return value !== undefined;
      return values.includes(String(value ?? '')) !== (operator === '!=');
    });
}

const labelOf = ({ metadata }: Json, key: string): unknown => metadata.labels?.[key];
const fieldOf = (object: Json, key: string): unknown => key.split('.').reduce((value, field) => value?.[field], object);

function discover({ group }: Place, objects: readonly Json[]): ApiAnswer {
  const ofGroup = KNOWN.concat(objects).filter(({ apiVersion }) => apiVersion === group);
  const kinds = [...new Set(ofGroup.map(({ kind }): string => kind))];
  const isNamespaced = (kind: string): boolean =>
    !CLUSTER_WIDE.test(kind) || objects.some((one) => one.kind === kind && one.metadata.namespace !== undefined);
  const resources = kinds.map((kind) => ({
    kind,
    name: pluralOf(kind),
    namespaced: isNamespaced(kind),
    verbs: ['list'],
  }));
  return kinds.length === 0 ? undefined : { body: { resources } };
}

export class Objects {
  all: Json[];

  constructor(all: Json[]) {
    this.all = all;
  }

  ofKind(kind: string): Json[] {
    return this.all.filter((object) => object.kind === kind);
  }

  get(kind: string, name: string): Json | undefined {
    return this.all.find((object) => object.kind === kind && object.metadata.name === name);
  }

  add(object: Json): Json {
    const { name, namespace } = object.metadata;
    const uid = `${object.kind}-${namespace}-${name}`;
    const made = { ...object, metadata: { uid, creationTimestamp: new Date().toISOString(), ...object.metadata } };
    this.all.push(made);
    return made;
  }

  /** Replaces all objects of the kind. */
  set(kind: KnownKind, objects: readonly Json[]): void {
    this.delete(...this.ofKind(kind));
    for (const object of objects) this.add({ apiVersion: RESOURCES[kind].apiVersion, kind, metadata: {}, ...object });
  }

  delete(...objects: readonly Json[]): void {
    this.all = this.all.filter((object) => !objects.includes(object));
  }

  /** `computed`: objects that a read finds besides the stored ones. */
  answer(request: ApiRequest, revision: number, computed: readonly Json[] = []): ApiAnswer {
    const { method, path, query } = request;
    const place = placeOf(path);
    const { group, namespace, plural, name } = place;
    const objects = this.all.concat(computed);
    if (plural === undefined) return discover(place, objects);
    const kind = kindAt(place, objects);
    const items = objects
      .filter(
        (object) =>
          object.kind === kind &&
          (namespace === undefined || object.metadata.namespace === namespace) &&
          (name === undefined || object.metadata.name === name),
      )
      .filter(selecting(query.get('labelSelector'), labelOf))
      .filter(selecting(query.get('fieldSelector'), fieldOf));
    if (method === 'GET' && name === undefined)
      return { body: { kind: `${kind}List`, metadata: { resourceVersion: String(revision) }, items } };
    if (query.has('dryRun')) return { body: request.body };
    if (method === 'DELETE') this.delete(...items);
    else if (method !== 'GET') return this.#write(request, { apiVersion: group, kind }, namespace, name && items[0]);
    return name === undefined || items[0] ? { body: items[0] ?? {} } : undefined;
  }

  #write({ method, headers, body }: ApiRequest, type: Json, namespace?: string, found?: Json | ''): ApiAnswer {
    const sent = structuredClone(body) as Json;
    const isApplied = headers['content-type']?.includes('apply-patch');
    if (!found) {
      if (method !== 'POST' && !isApplied) return undefined;
      if (this.get(type.kind, sent.metadata?.name)?.metadata.namespace === (namespace ?? null))
        return { status: 409, body: { kind: 'Status', reason: 'AlreadyExists', message: 'already exists' } };
      return { status: 201, body: this.add({ ...type, ...sent, metadata: { namespace, ...sent.metadata } }) };
    }
    // The only JSON patch releases a Lease, which its next holder takes at once.
    if (method === 'PUT') Object.assign(found, sent);
    else if (!Array.isArray(sent)) mergePatch(found, JSON.parse(JSON.stringify(sent)));
    return { body: found };
  }
}
