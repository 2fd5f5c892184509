// Reads a ConfigMap of kube-system from etcd, without an API server.
import type { Context } from '../../core/context.ts';
import { protobufMap } from '../../core/formats/protobuf.ts';
import type { Machine } from '../../machines/machine.ts';
import { etcdctl, parseJson, queryAnyMember } from './etcdctl.ts';
import { storedMessage } from './stored-object.ts';

export type ConfigMapData = Readonly<Record<string, string>>;

/** Undefined if it is missing or encrypted. Throws ETCD_UNAVAILABLE. */
export function readStoredConfigMap(
  ctx: Context,
  members: readonly Machine[],
  name: string,
): Promise<ConfigMapData | undefined> {
  const argv = etcdctl('get', `/registry/configmaps/kube-system/${name}`, '-w', 'json');
  return queryAnyMember(ctx, members, async (member) => {
    const { stdout } = await member.exec(ctx, argv, { timeoutMs: 10_000 });
    const { kvs } = parseJson<{ readonly kvs?: readonly { readonly value?: string }[] }>(stdout);
    return decodeConfigMap(Buffer.from(kvs?.[0]?.value ?? '', 'base64'));
  });
}

/** Field 2 is `data` (generated.proto of core/v1). */
export function decodeConfigMap(value: Buffer): ConfigMapData | undefined {
  const message = storedMessage(value);
  return message && protobufMap(message, 2);
}
