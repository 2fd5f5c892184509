// The objects of the API, of any kind: requests read and write them as they are.
import { ADDON_KINDS } from '../../../src/cluster/kube/addons.ts';
import { RESOURCES } from '../../../src/cluster/kube/kinds.ts';
import type { ApiAnswer, ApiRequest } from '../api/kube-server.ts';
import { mergePatch } from '../api/simulated-api.ts';

// biome-ignore lint/suspicious/noExplicitAny: objects of every kind, without a schema
export type Json = Record<string, any>;

const PATH =
  /^\/(?:api\/(v1)|apis\/([^/]+\/[^/]+))(?:\/namespaces\/([^/]+)(?=\/))?(?:\/([^/]+))?(?:\/([^/]+))?(?:\/(.+))?$/;
const CLUSTER_WIDE = /^(Cluster|Validating|Mutating|Custom|API|Flow)|(Class|Namespace|Node|Volume|Request)$/;
const KNOWN = [...Object.entries(RESOURCES).map(([kind, { apiVersion }]) => [apiVersion, kind]), ...ADDON_KINDS];

const pluralOf = (kind: string): string => `${kind.toLowerCase().replace(/ss$/, 'sse').replace(/cy$/, 'cie')}s`;

function matches(selector: string | null, read: (key: string) => unknown): boolean {
  return (selector?.split(/,(?![^(]*\))/) ?? []).filter(Boolean).every((term) => {
    const [, key = '', operator, wanted = ''] = /^(.+?)(?:(!=|==?| in )(.*))?$/.exec(term) ?? [];
    const value = read(key);
    if (operator === undefined) return value !== undefined;
    const isEqual = wanted.split(/[(),]/).includes(String(value ?? ''));
    return isEqual !== (operator === '!=');
  });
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

  delete(...objects: readonly Json[]): void {
    this.all = this.all.filter((object) => !objects.includes(object));
  }

  answer(request: ApiRequest, revision: number): ApiAnswer {
    const { method, path, query } = request;
    const [, core, group = core, namespace, plural, name, subresource] = PATH.exec(decodeURIComponent(path)) ?? [];
    const pairs = [...KNOWN, ...this.all.map(({ apiVersion, kind }) => [apiVersion, kind])];
    const kinds = [...new Set(pairs.flatMap(([apiVersion, kind = '']) => (apiVersion === group ? kind : [])))];
    if (plural === undefined) {
      const resources = kinds.map((kind) => ({ kind, name: pluralOf(kind), namespaced: !CLUSTER_WIDE.test(kind) }));
      return kinds.length === 0 ? undefined : { body: { resources } };
    }
    const kind = kinds.find((one) => pluralOf(one) === plural) ?? '';
    const items = this.ofKind(kind).filter(
      (object) =>
        (namespace === undefined || object.metadata.namespace === namespace) &&
        (name === undefined || object.metadata.name === name) &&
        matches(query.get('labelSelector'), (key) => object.metadata.labels?.[key]) &&
        matches(query.get('fieldSelector'), (key) => key.split('.').reduce((value, field) => value?.[field], object)),
    );
    if (method === 'GET' && name === undefined)
      return { body: { kind: `${kind}List`, metadata: { resourceVersion: String(revision) }, items } };
    if (query.has('dryRun')) return { body: request.body };
    if (method === 'DELETE' || subresource === 'eviction') this.delete(...items);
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
