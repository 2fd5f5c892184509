// The credentials that etcd's data gives access to. They are read without an API server, which would let them in.
import { etcdctl, parseJson } from '../../../cluster/etcd/etcdctl.ts';
import { storedMessage } from '../../../cluster/etcd/stored-object.ts';
import { GROUP_PREFIX, grantIn } from '../../../cluster/kube/access/access.ts';
import { TOKEN_PREFIX } from '../../../cluster/kube/access/tokens.ts';
import type { Context } from '../../../core/context.ts';
import { protobufMap, protobufText } from '../../../core/formats/protobuf.ts';
import type { Machine } from '../../../machines/machine.ts';
import { keysBelow } from './older-api.ts';

export interface Credential {
  /** Of its objects. */
  readonly name: string;
  /** `alice (alice-3f9a12bc)`, `bootstrap token abcdef`. */
  readonly title: string;
  readonly keys: readonly string[];
}

export interface StoredAccess {
  /** Certificates that have not expired. */
  readonly grants: readonly Credential[];
  readonly tokens: readonly Credential[];
  /** Equal for the data of one cluster. */
  readonly cluster: string;
}

/** The values of all keys that begin with one of the prefixes. */
export type ReadValues = (prefixes: readonly string[]) => Promise<ReadonlyMap<string, Buffer>>;

const identityKey = (prefix: string): string => `${prefix}/namespaces/kube-system`;
const nameOf = (key: string): string => key.slice(key.lastIndexOf('/') + 1);
/** Fields of metadata (generated.proto of meta/v1). */
const [METADATA, UID, ANNOTATIONS] = [1, 5, 12];

export async function readStoredAccess(prefix: string, read: ReadValues): Promise<StoredAccess> {
  const bindings = [`${prefix}/rolebindings/`, `${prefix}/clusterrolebindings/${GROUP_PREFIX}`];
  const tokenKeys = `${prefix}/secrets/kube-system/${TOKEN_PREFIX}`;
  const values = await read([...bindings, tokenKeys, identityKey(prefix)]);
  const named = (isMeant: (key: string) => boolean) => [...Map.groupBy([...values.keys()].filter(isMeant), nameOf)];
  const messageOf = (key = '') => storedMessage(values.get(key) ?? Buffer.alloc(0));
  const grants = named((key) => nameOf(key).startsWith(GROUP_PREFIX)).flatMap(([name, keys]) => {
    // Of bindings that are encrypted at rest, only the name is known.
    const message = messageOf(keys[0]);
    const grant = message && grantIn(protobufMap(message, METADATA, ANNOTATIONS));
    if (grant !== undefined && grant.expires <= Date.now()) return [];
    const id = name.slice(GROUP_PREFIX.length);
    return { name, title: grant ? `${grant.user} (${id})` : id, keys };
  });
  const tokens = named((key) => key.startsWith(tokenKeys)).map(([name, keys]) => ({
    name,
    title: `bootstrap token ${name.slice(TOKEN_PREFIX.length)}`,
    keys,
  }));
  const namespace = messageOf(identityKey(prefix));
  const cluster = namespace ? protobufText(namespace, METADATA, UID) : values.get(identityKey(prefix))?.toString('hex');
  return { grants, tokens, cluster: cluster ?? '' };
}

/** `consistency`: `s` also works without a quorum. */
export function valuesOn(ctx: Context, member: Machine, consistency: 'l' | 's'): ReadValues {
  return async (prefixes) => {
    const found = new Map<string, Buffer>();
    for (const range of prefixes)
      for await (const [key, value] of keysBelow(ctx, member, range, consistency)) found.set(key, value);
    return found;
  };
}

/** Of the member's own data. */
export async function revisionOn(ctx: Context, member: Machine): Promise<number> {
  const argv = etcdctl('get', 'revision', '--consistency=s', '-w', 'json');
  const { stdout } = await member.exec(ctx, argv, { timeoutMs: 15_000 });
  return Number(parseJson<{ readonly header?: { readonly revision?: number } }>(stdout).header?.revision ?? 0);
}
