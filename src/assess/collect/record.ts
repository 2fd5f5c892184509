// Records a running cluster. Each page is reduced as it arrives, so whole objects never pile up in memory.

import type { KubernetesObject } from '../../cluster/kube/api-types.ts';
import { apiOf, httpStatus, type KubeClient, unlessMissing } from '../../cluster/kube/client.ts';
import { paginate } from '../../cluster/kube/pages.ts';
import type { Api } from '../../cluster/kube/resources.ts';
import { listAt } from '../../cluster/kube/resources.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf } from '../../core/errors.ts';
import { memoizeByText } from '../../core/per-object.ts';
import { firstLine } from '../../core/text.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import {
  type Kind,
  type Kinds,
  type Listed,
  RECORDING_REVISION,
  RECORDING_VERSION,
  type Recording,
} from '../recording.ts';
import { linkCalls } from './calls.ts';
import { recordObject, resourceName, SOURCES, type Source } from './sources.ts';
import { hostOf } from './values.ts';

export interface RecordOptions {
  /** Tried one by one for a kind that may not be listed in all namespaces. */
  readonly namespaces?: readonly string[];
  /** Called after each page, with the number of objects so far. */
  readonly onProgress?: (objects: number) => void;
}

interface Reader {
  readonly ctx: Context;
  readonly api: Api;
  readonly namespaces: readonly string[];
  readonly count: (objects: number) => void;
  readonly lacksGroup: (group: string) => Promise<boolean>;
}

type Items = Listed<Kinds[Kind]>;

/** As in kubectl. */
const PAGE_SIZE = 500;
const LISTS_AT_ONCE = 4;
const ATTEMPTS = 3;
/** A wrong address must not take a minute. */
const FIRST_REQUEST_MS = 15_000;
const [UNAUTHORIZED, FORBIDDEN, NOT_FOUND, GONE] = [401, 403, 404, 410];

/**
 * Only sends GET requests. `connect` is called before each one, so it can renew credentials. A kind that cannot be read
 * is recorded as not seen. Throws API_UNREACHABLE, and KUBE_FAILED for rejected credentials.
 */
export async function recordCluster(
  ctx: Context,
  connect: () => Promise<KubeClient>,
  { namespaces = [], onProgress }: RecordOptions = {},
): Promise<Recording> {
  const recordedAt = new Date().toISOString();
  const kube = await connect();
  const body = await kube
    .request<{ gitVersion?: string }>('read the version', '/version', { timeoutMs: FIRST_REQUEST_MS })
    .catch((error: unknown) => (httpStatus(error) === FORBIDDEN ? undefined : Promise.reject(error)));
  const notAfter = kube.notAfter();
  const api = apiOf(ctx, connect);
  let total = 0;
  const count = (objects: number): void => {
    total += objects;
    onProgress?.(total);
  };
  const reader = { ctx, api, namespaces, count, lacksGroup: memoizeByText((group) => lacksGroup(api, group)) };
  const lists = await mapLimit(SOURCES, LISTS_AT_ONCE, (source) => read(reader, source));
  const objects: Partial<Record<Kind, Items>> = {};
  for (const [index, { into }] of SOURCES.entries()) objects[into] = merged(objects[into], lists[index] as Items);
  linkCalls(objects as Recording['objects']);
  const name = `the API server at ${new URL(kube.server).host}`;
  return {
    version: RECORDING_VERSION,
    revision: RECORDING_REVISION,
    recordedAt,
    serverVersion: body?.gitVersion,
    apiHost: hostOf(kube.server),
    objects: objects as Recording['objects'],
    evidence: notAfter === undefined ? {} : { certificates: [{ name, notAfter, source: 'handshake' }] },
  };
}

/** A kind is seen only where all of its sources are. */
function merged(a: Items | undefined, b: Items): Items {
  if (a === undefined) return b;
  if (!a.seen) return b.seen || a.why !== b.why ? a : { ...a, detail: `${a.detail}, ${b.detail}` };
  if (!b.seen) return b;
  const namespaces = a.namespaces?.filter((name) => b.namespaces?.includes(name) ?? true) ?? b.namespaces;
  return { seen: true, items: [...a.items, ...b.items], ...(namespaces && { namespaces }) };
}

async function read(reader: Reader, source: Source): Promise<Items> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await readAnyVersion(reader, source);
    } catch (error) {
      throwIfAborted(reader.ctx);
      const status = httpStatus(error);
      if (status === UNAUTHORIZED || hasCode(error, 'API_AUTH_FAILED')) throw error;
      const isUnreachable = hasCode(error, 'API_UNREACHABLE');
      // A list whose continue token has expired without a successor starts again.
      if (attempt < ATTEMPTS && (isUnreachable || status === GONE || (status ?? 0) >= 500)) continue;
      // Otherwise every remaining kind would wait for its own timeouts.
      if (isUnreachable) throw error;
      return { seen: false, why: 'failed', detail: firstLine(messageOf(error)) };
    }
  }
}

/** Saves a request for each kind and version. After another error, those requests decide. */
function lacksGroup(api: Api, group: string): Promise<boolean> {
  return api(`get /apis/${group}`, `/apis/${group}`, { timeoutMs: FIRST_REQUEST_MS }).then(
    () => false,
    (error: unknown) => httpStatus(error) === NOT_FOUND,
  );
}

async function readAnyVersion(reader: Reader, source: Source): Promise<Items> {
  if (source.isOptional && (await reader.lacksGroup(source.group))) return { seen: true, items: [] };
  for (const version of source.versions) {
    const base = source.group === '' ? `/api/${version}` : `/apis/${source.group}/${version}`;
    try {
      if (source.only) return await readByNamespace(reader, source, base);
      return { seen: true, items: await list(reader, source, base) };
    } catch (error) {
      const status = httpStatus(error);
      if (status !== FORBIDDEN && status !== NOT_FOUND) throw error;
      // The server checks permissions before it looks whether it has the kind.
      if (status === FORBIDDEN && (await mayServe(reader, source, base))) return readByNamespace(reader, source, base);
    }
  }
  const isAbsent = source.isOptional || (source.group !== '' && !(await find(reader, `/apis/${source.group}`)));
  if (isAbsent) return { seen: true, items: [] };
  return { seen: false, why: 'failed', detail: `the server does not serve ${resourceName(source)} as v1` };
}

async function mayServe(reader: Reader, { isOptional, resource }: Source, base: string): Promise<boolean> {
  if (!isOptional) return true;
  return find<{ resources?: { name: string }[] }>(reader, base).then(
    (found) => found?.resources?.some(({ name }) => name === resource) ?? false,
    () => true,
  );
}

async function readByNamespace(reader: Reader, source: Source, base: string): Promise<Items> {
  const wanted = source.isClusterWide
    ? []
    : [...new Set(source.only?.map((each) => each.namespace) ?? reader.namespaces)];
  const found = new Map<string, Kinds[Kind][]>();
  for (const namespace of wanted) {
    const path = `${base}/namespaces/${encodeURIComponent(namespace)}`;
    try {
      found.set(namespace, await (source.only ? getEach(reader, source, path, namespace) : list(reader, source, path)));
    } catch (error) {
      if (httpStatus(error) !== FORBIDDEN) throw error;
    }
  }
  const detail = `${source.only ? 'get' : 'list'} ${resourceName(source)}`;
  if (found.size === 0) return { seen: false, why: 'forbidden', detail };
  const isWhole = source.only !== undefined && found.size === wanted.length;
  return { seen: true, items: [...found.values()].flat(), ...(isWhole ? {} : { namespaces: [...found.keys()] }) };
}

async function getEach(reader: Reader, source: Source, base: string, namespace: string): Promise<Kinds[Kind][]> {
  const names = (source.only ?? []).filter((each) => each.namespace === namespace).map(({ name }) => name);
  const found = await mapLimit(names, names.length, (name) => find(reader, `${base}/${source.resource}/${name}`));
  return found.flatMap((object) => (object === undefined ? [] : recordObject(source, object)));
}

/** Undefined if there is no such path. */
function find<T = KubernetesObject>({ api }: Reader, path: string): Promise<T | undefined> {
  return unlessMissing(api<T>(`get ${path}`, path));
}

async function list({ api, count }: Reader, source: Source, base: string): Promise<Kinds[Kind][]> {
  const what = `list ${resourceName(source)}`;
  const pages = paginate((after) => {
    const query = { ...source.query, limit: PAGE_SIZE, continue: after };
    return listAt<KubernetesObject>(api, `${base}/${source.resource}`, { query }, what);
  });
  const recorded: Kinds[Kind][] = [];
  for await (const { items } of pages) {
    for (const object of items) recorded.push(...recordObject(source, object));
    count(items.length);
  }
  return recorded;
}
