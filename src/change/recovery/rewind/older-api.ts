// What the older API will say about pods and volumes. It is read from etcd's data, because no API server may run yet.

import { LARGE_REQUEST_FLAG, LARGE_REQUEST_OPTIONS } from '../../../cluster/etcd/deadline.ts';
import { etcdctl, parseJson, queryAnyMember } from '../../../cluster/etcd/etcdctl.ts';
import { storedMessage } from '../../../cluster/etcd/stored-object.ts';
import type { Context } from '../../../core/context.ts';
import { protobufFields, protobufText } from '../../../core/formats/protobuf.ts';
import { parseJson as tryJson } from '../../../core/text.ts';
import type { Machine } from '../../../machines/machine.ts';
import { type ComponentLayout, flagOf } from '../../../node/facts/layout.ts';
import type { NodeHardware } from '../../fencing/second-writer.ts';

export const DEFAULT_ETCD_PREFIX = '/registry';

export function etcdPrefixIn(apiServer: ComponentLayout | undefined): string {
  const prefix = flagOf(apiServer, 'etcd-prefix');
  return prefix === undefined ? DEFAULT_ETCD_PREFIX : `/${prefix.replace(/^\/|\/$/g, '')}`;
}

export interface StoredPod {
  readonly uid: string;
  /** Empty before it is scheduled. */
  readonly node: string;
}

export interface StoredAttachment {
  readonly key: string;
  readonly value: Buffer;
}

export interface StoredNode extends NodeHardware {
  readonly uid: string;
}

/** A Cluster of CloudNativePG. Empty if it is encrypted at rest. */
export interface Database {
  readonly instances?: number;
  readonly primary?: string;
}

export interface OlderApi {
  /** By `namespace/name`. Undefined for a pod that is encrypted at rest. */
  readonly pods: ReadonlyMap<string, StoredPod | undefined>;
  readonly attachments: ReadonlyMap<string, StoredAttachment>;
  /** The names of PersistentVolumes. */
  readonly volumes: ReadonlySet<string>;
  readonly nodes: ReadonlyMap<string, StoredNode>;
  /** It has a StatefulSet, or a volume that more than one node can mount. */
  readonly hasWriters: boolean;
  /** By `namespace/name`. */
  readonly databases: ReadonlyMap<string, Database>;
}

const DATABASES = 'postgresql.cnpg.io/clusters';
const RESOURCES = ['pods', 'volumeattachments', 'persistentvolumes', 'minions', 'statefulsets', DATABASES] as const;
type Resource = (typeof RESOURCES)[number];
type Kept = {
  readonly pod?: StoredPod;
  readonly attachment?: StoredAttachment;
  readonly node?: Omit<StoredNode, 'name'>;
  readonly isLocal?: boolean;
  readonly database?: Database;
};
type ReadKeys = (
  prefixes: readonly string[],
  reduce: (key: string, value: Buffer) => Kept,
) => Promise<ReadonlyMap<string, Kept>>;

/** `consistency`: `s` also works without a quorum. Throws ETCD_UNAVAILABLE. */
export function readFromMembers(
  ctx: Context,
  members: readonly Machine[],
  prefix: string,
  consistency: 'l' | 's',
): Promise<OlderApi> {
  return queryAnyMember(ctx, members, (member) =>
    readOlderApi(prefix, async (prefixes, reduce) => {
      const found = new Map<string, Kept>();
      for (const range of prefixes)
        for await (const [key, value] of keysBelow(ctx, member, range, consistency)) found.set(key, reduce(key, value));
      return found;
    }),
  );
}

const PAGE = 200;

interface RangeResponse {
  readonly kvs?: readonly { readonly key: string; readonly value?: string }[];
  readonly more?: boolean;
}

export async function* keysBelow(
  ctx: Context,
  member: Machine,
  prefix: string,
  consistency: string,
): AsyncGenerator<readonly [string, Buffer]> {
  // A member that has restarted without a quorum accepts the connection and never responds.
  const timeoutFlags = consistency === 's' ? [] : [LARGE_REQUEST_FLAG];
  const flags = [`--limit=${PAGE}`, `--consistency=${consistency}`, ...timeoutFlags, '-w', 'json'];
  const end = prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
  for (let from: string | undefined = prefix; from !== undefined;) {
    const { stdout } = await member.exec(ctx, etcdctl('get', from, end, ...flags), LARGE_REQUEST_OPTIONS);
    const { kvs = [], more }: RangeResponse = parseJson(stdout);
    const page = kvs.map(({ key, value = '' }) => [atob(key), Buffer.from(value, 'base64')] as const);
    yield* page;
    // No name has a space.
    from = more ? `${page.at(-1)?.[0]} ` : undefined;
  }
}

export async function readOlderApi(prefix: string, read: ReadKeys): Promise<OlderApi> {
  const prefixOf = (resource: Resource) => `${prefix}/${resource}/`;
  const found = await read(RESOURCES.map(prefixOf), (key, value) => {
    if (key.startsWith(prefixOf('pods'))) return { pod: decodePod(value) };
    if (key.startsWith(prefixOf('minions'))) return { node: decodeNode(value) };
    if (key.startsWith(prefixOf('persistentvolumes'))) return { isLocal: isLocalVolume(value) };
    if (key.startsWith(prefixOf(DATABASES))) return { database: toDatabase(tryJson(value.toString())) };
    return key.startsWith(prefixOf('volumeattachments')) ? { attachment: { key, value } } : {};
  });
  const named = (resource: Resource) =>
    [...found].flatMap(([key, kept]) =>
      key.startsWith(prefixOf(resource)) ? [[key.slice(prefixOf(resource).length), kept] as const] : [],
    );
  return {
    pods: new Map(named('pods').map(([name, { pod }]) => [name, pod])),
    attachments: new Map(
      named('volumeattachments').flatMap(([name, one]) => (one.attachment ? [[name, one.attachment]] : [])),
    ),
    volumes: new Set(named('persistentvolumes').map(([name]) => name)),
    nodes: new Map(named('minions').flatMap(([name, { node }]) => (node ? [[name, { ...node, name }]] : []))),
    hasWriters: named('statefulsets').length > 0 || named('persistentvolumes').some(([, { isLocal }]) => !isLocal),
    databases: new Map(named(DATABASES).map(([name, { database = {} }]) => [name, database])),
  };
}

/** metadata.uid and spec.nodeName (generated.proto of core/v1). */
function decodePod(value: Buffer): StoredPod | undefined {
  const message = storedMessage(value);
  return message && { uid: protobufText(message, 1, 5), node: protobufText(message, 2, 10) };
}

/** metadata.uid, and systemUUID and bootID of status.nodeInfo. They are empty for an encrypted Node. */
function decodeNode(value: Buffer): Omit<StoredNode, 'name'> {
  const text = (...path: readonly number[]) => protobufText(storedMessage(value) ?? Buffer.alloc(0), ...path);
  return { uid: text(1, 5), systemUuid: text(3, 7, 2), bootId: text(3, 7, 3) };
}

/** hostPath and local of spec.persistentVolumeSource. */
function isLocalVolume(value: Buffer): boolean {
  const message = storedMessage(value);
  return message !== undefined && [3, 20].some((source) => protobufFields(message, 2, 2, source).length > 0);
}

export function toDatabase(object: unknown): Database {
  const { spec, status } = (object ?? {}) as { spec?: { instances?: number }; status?: { targetPrimary?: string } };
  return { instances: spec?.instances, primary: status?.targetPrimary };
}
