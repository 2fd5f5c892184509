// An API server that only stores objects: enough for Helm and for manifests. It has no controllers.
import { randomUUID } from 'node:crypto';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { parse } from 'yaml';
import { createKubeClient } from '../../../src/cluster/kube/client.ts';
import type { Context } from '../../../src/core/context.ts';
import { isMap } from '../../../src/spec/yaml/values.ts';

export interface Stored {
  readonly kind?: string;
  readonly metadata: { name: string; labels?: Record<string, string>; annotations?: Record<string, string> };
  readonly [field: string]: unknown;
}

const KINDS = ['Namespace', 'ConfigMap', 'Secret', 'PersistentVolumeClaim'];
const RESOURCES = KINDS.map((kind) => ({
  ...{ kind, name: `${kind.toLowerCase()}s`, singularName: kind.toLowerCase(), namespaced: kind !== 'Namespace' },
  verbs: ['create', 'delete', 'get', 'list', 'patch', 'update', 'watch'],
}));
/** With this parameter, clients leave validation to the server. */
const patchOf = (kind: string) => ({
  patch: {
    'x-kubernetes-group-version-kind': { group: '', version: 'v1', kind },
    parameters: [{ name: 'fieldValidation', in: 'query', schema: { type: 'string' } }],
  },
});
const FIXED: Readonly<Record<string, object>> = {
  '/version': { major: '1', minor: '37', gitVersion: 'v1.37.3' },
  '/api': { kind: 'APIVersions', versions: ['v1'] },
  '/apis': { kind: 'APIGroupList', apiVersion: 'v1', groups: [] },
  '/api/v1': { kind: 'APIResourceList', groupVersion: 'v1', resources: RESOURCES },
  '/openapi/v3': { paths: { 'api/v1': { serverRelativeURL: '/openapi/v3/api/v1' } } },
  '/openapi/v3/api/v1': {
    openapi: '3.0.0',
    paths: Object.fromEntries(KINDS.map((kind) => [`/${kind}`, patchOf(kind)])),
  },
};

/** The length-delimited fields with a number, of a protobuf message. */
function fields(message: Buffer = Buffer.alloc(0), number = 1): Buffer[] {
  const found: Buffer[] = [];
  let at = 0;
  const varint = (): number => {
    const byte = message[at++] ?? 0;
    return byte < 128 ? byte : byte - 128 + 128 * varint();
  };
  while (at < message.length) {
    const [tag, length] = [varint(), varint()];
    if (tag % 8 !== 2) continue;
    if (tag >> 3 === number) found.push(message.subarray(at, at + length));
    at += length;
  }
  return found;
}

/** Helm sends its Secrets as protobuf. */
function secretIn(body: Buffer): Stored {
  const [secret] = fields(body.subarray(4), 2);
  const [metadata] = fields(secret);
  const map = (entries: Buffer[], encoding: BufferEncoding) =>
    Object.fromEntries(
      entries.map((entry) => [String(fields(entry)[0]), fields(entry, 2)[0]?.toString(encoding) ?? '']),
    );
  const [name, labels] = [String(fields(metadata)[0]), map(fields(metadata, 11), 'utf8')];
  return { metadata: { name, labels }, data: map(fields(secret, 2), 'base64'), type: String(fields(secret, 3)[0]) };
}

function merged(base: unknown, patch: unknown): unknown {
  if (!isMap(patch)) return patch;
  const old = isMap(base) ? base : {};
  const changed = Object.entries(patch).map(([key, value]) => [key, merged(old[key], value)]);
  return Object.fromEntries(
    Object.entries({ ...old, ...Object.fromEntries(changed) }).filter(([, one]) => one !== null),
  );
}

function isSelected({ metadata: { labels = {} } }: Stored, selector: string): boolean {
  return [...selector.matchAll(/([\w./-]+)(?:=([\w.-]*)| in \((.*?)\))?/g)].every(([, key = '', value, values]) =>
    (value ?? values) === undefined ? key in labels : (value ?? values ?? '').split(',').includes(labels[key] ?? ''),
  );
}

const failure = (code: number, reason: string, message = reason): [number, object] => [
  code,
  { apiVersion: 'v1', kind: 'Status', status: 'Failure', code, reason, message },
];

/** `objects` is keyed by `plural/namespace/name`. The name bad is refused, and stuck gets no response. */
export async function startObjectApi(ctx: Context) {
  const objects = new Map<string, Stored>();
  const stuck: string[] = [];
  const answer = ({ method, headers }: IncomingMessage, url: URL, body: Buffer): [number, object] | undefined => {
    const { pathname, searchParams: query } = url;
    const [, namespace = '', plural, named] =
      /^\/api\/v1(?:\/namespaces\/([^/]+))?\/(\w+)(?:\/([^/]+))?$/.exec(pathname) ?? [];
    const { kind } = RESOURCES.find(({ name }) => name === plural) ?? {};
    if (kind === undefined) return FIXED[pathname] ? [200, FIXED[pathname]] : failure(404, 'NotFound');
    if (query.has('watch')) return query.has('sendInitialEvents') ? failure(422, 'Invalid') : undefined;
    if (method === 'GET' && named === undefined) {
      const inScope = [...objects].filter(([key]) => key.startsWith(`${plural}/${namespace && `${namespace}/`}`));
      const items = inScope.map(([, one]) => one).filter((one) => isSelected(one, query.get('labelSelector') ?? ''));
      return [200, { apiVersion: 'v1', kind: `${kind}List`, metadata: { resourceVersion: '1' }, items }];
    }
    const sent: Stored | null = body.toString().startsWith('k8s\0') ? secretIn(body) : parse(body.toString());
    const name = named ?? sent?.metadata.name;
    const key = `${plural}/${namespace}/${name}`;
    const old = objects.get(key);
    const isCreation = method === 'POST' || headers['content-type']?.includes('apply-patch');
    if (old === undefined && !isCreation) return failure(404, 'NotFound');
    if (method === 'DELETE') objects.delete(key);
    if (method === 'GET' || method === 'DELETE') return [200, old ?? {}];
    if (name === 'bad')
      return failure(422, 'Invalid', `Invalid value: ${JSON.stringify(sent?.data ?? sent?.stringData)}`);
    if (query.has('dryRun')) return [200, sent ?? {}];
    if (name === 'stuck') return void stuck.push(key);
    const metadata = {
      name,
      namespace,
      uid: randomUUID(),
      resourceVersion: '1',
      creationTimestamp: new Date().toISOString(),
    };
    const made = {
      apiVersion: 'v1',
      kind,
      metadata,
      ...(kind === 'PersistentVolumeClaim' && { status: { phase: 'Bound' } }),
    };
    objects.set(key, merged(old ?? made, sent) as Stored);
    return [200, objects.get(key) ?? {}];
  };
  const server = createServer(async (request, response) => {
    const [status, body] = answer(request, new URL(request.url ?? '', 'http://api'), await buffer(request)) ?? [];
    response.writeHead(status ?? 200, { 'content-type': 'application/json' });
    if (body === undefined) response.flushHeaders();
    else response.end(JSON.stringify(body));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const close = () => server.close().closeAllConnections();
  return { kube: await createKubeClient(ctx, { server: url }), objects, stuck, close };
}
