// Follows objects of the Kubernetes API as client-go's informers do (tools/cache/reflector.go): list, watch with
// bookmarks, resume after a break, and list again when the revision is gone.
import type { ClientHttp2Stream } from 'node:http2';
import { lineReporter, parseJson } from '../../core/text.ts';
import type { WatchRecord } from '../history/history.ts';
import type { Recorder } from '../history/recorder.ts';
import { API_REGISTERS, type ConfigMapBody, SET_PREFIX } from './api.ts';
import { type Http2Link, RECONNECT_MS } from './http2.ts';

/** A server that has just started is slow to list. */
const LIST_DEADLINE_MS = 5_000;
/** The status for a revision that was compacted. */
const GONE = 410;

export interface WatchedObject {
  readonly metadata: { readonly name: string; readonly resourceVersion: string };
}

export interface WatchEvent<T extends WatchedObject> {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED';
  readonly object: T;
}

/** Called in the order in which things happened. */
export interface InformerHandler<T extends WatchedObject> {
  /** All objects at a revision: at the start, and whenever it had to start over. */
  listed(items: readonly T[], revision: number): void;
  event(event: WatchEvent<T>, revision: number): void;
  /** A watch is open, after a revision. */
  opened?(revision: number): void;
  bookmark?(revision: number): void;
  ended?(error: string): void;
}

/** Follows a collection while the link is open. `query`: selectors. */
export function listAndWatch<T extends WatchedObject>(
  link: Http2Link,
  path: string,
  query: Readonly<Record<string, string>>,
  handler: InformerHandler<T>,
): void {
  let revision: string | undefined;
  let generation = 0;
  let whyLost = '';
  const list = async (): Promise<void> => {
    const reply = await link.ask({ method: 'GET', path: withQuery(path, query) }, LIST_DEADLINE_MS);
    if (reply.kind !== 'answer' || reply.status !== 200) return;
    const found = parseJson(reply.body) as { metadata: { resourceVersion: string }; items: T[] } | undefined;
    if (found === undefined) return;
    revision = found.metadata.resourceVersion;
    handler.listed(found.items, Number(revision));
  };
  const watch = async (from: string): Promise<void> => {
    const parameters = { ...query, watch: '1', allowWatchBookmarks: 'true', resourceVersion: from };
    const stream = link.stream(withQuery(path, parameters));
    if (stream === undefined) return;
    const moved = (next: string | undefined) => {
      revision = next;
    };
    await readWatch<T>(stream, from, handler, moved, () => whyLost);
  };
  const run = async (mine: number): Promise<void> => {
    while (mine === generation) {
      if (revision === undefined) await list();
      if (mine !== generation) return;
      if (revision !== undefined) await watch(revision);
      await new Promise((resolve) => setTimeout(resolve, RECONNECT_MS));
    }
  };
  link.onChange((session, why) => {
    generation += 1;
    whyLost = why;
    if (session !== undefined) void run(generation);
  });
}

/** Reads one watch to its end. `moved` gets the revision to resume from; undefined: list again. */
function readWatch<T extends WatchedObject>(
  stream: ClientHttp2Stream,
  from: string,
  handler: InformerHandler<T>,
  moved: (revision: string | undefined) => void,
  whyLost: () => string,
): Promise<void> {
  return new Promise((resolve) => {
    let isOpen = false;
    let reason = '';
    const fail = (error: string, status?: number) => {
      if (status === GONE) moved(undefined);
      reason = error;
      stream.close();
    };
    stream.setEncoding('utf8');
    stream.on('response', (headers) => {
      const status = headers[':status'] ?? 0;
      if (status !== 200) return fail(`HTTP ${status}`, status);
      isOpen = true;
      handler.opened?.(Number(from));
    });
    const { add } = lineReporter((line) => {
      if (isOpen && line !== '') readLine(line, handler, moved, fail);
    });
    stream.on('data', add);
    stream.on('error', (error) => {
      reason = error.message;
    });
    stream.on('close', () => {
      if (isOpen) handler.ended?.(reason || whyLost() || 'the server closed the watch');
      resolve();
    });
  });
}

function readLine<T extends WatchedObject>(
  line: string,
  handler: InformerHandler<T>,
  moved: (revision: string | undefined) => void,
  fail: (error: string, status?: number) => void,
): void {
  const event = parseJson(line) as
    | WatchEvent<T>
    | { type: 'BOOKMARK'; object: WatchedObject }
    | { type: 'ERROR'; object: { code?: number; message?: string } }
    | undefined;
  if (event === undefined) {
    fail('invalid watch event');
    return;
  }
  const { type, object } = event;
  if (type === 'ERROR') {
    fail(object.message ?? `HTTP ${object.code}`, object.code);
    return;
  }
  const { resourceVersion } = object.metadata;
  moved(resourceVersion);
  if (type === 'BOOKMARK') handler.bookmark?.(Number(resourceVersion));
  else handler.event({ type, object }, Number(resourceVersion));
}

function withQuery(path: string, query: Readonly<Record<string, string>>): string {
  const text = new URLSearchParams(query).toString();
  return text === '' ? path : `${path}?${text}`;
}

export const WATCH_SERIES = 'watch';
/** All that is written through the API: the registers, and the sets. */
export const WATCHED_KEYS: readonly string[] = [...API_REGISTERS, `${SET_PREFIX}*`];

/** Records what a watch of registers and sets delivers. For a set, the value is the element that was added. */
export function watchRecorder(recorder: Recorder): InformerHandler<ConfigMapBody> {
  const known = new Map<string, Set<string>>();
  const isSet = (name: string) => name.startsWith(SET_PREFIX);
  const write = (record: Omit<WatchRecord, 'kind' | 'series' | 't'>) =>
    recorder.write({ kind: 'watch', series: WATCH_SERIES, t: recorder.now(), ...record });
  const learn = ({ metadata: { name }, data = {} }: ConfigMapBody): string | undefined => {
    const before = known.get(name) ?? new Set<string>();
    const fresh = Object.keys(data).find((element) => !before.has(element));
    for (const element of Object.keys(data)) before.add(element);
    known.set(name, before);
    return fresh;
  };
  return {
    // A list is not an event, so its values are not recorded.
    listed: (items, revision) => {
      for (const item of items) if (isSet(item.metadata.name)) learn(item);
      write({ event: 'listed', revision });
    },
    opened: (revision) => write({ event: 'opened', revision }),
    bookmark: (revision) => write({ event: 'bookmark', revision }),
    ended: (error) => write({ event: 'ended', error }),
    event: ({ type, object }, revision) => {
      const key = object.metadata.name;
      if (!isSet(key) && !(API_REGISTERS as readonly string[]).includes(key)) return;
      if (type === 'DELETED') return write({ event: 'delete', key, revision });
      const value = isSet(key) ? learn(object) : object.data?.value;
      // A new set is still empty: only its revision counts.
      if (isSet(key) && value === undefined) return write({ event: 'bookmark', revision });
      write({ event: 'put', key, revision, value });
    },
  };
}
