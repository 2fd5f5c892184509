// Reads a ConfigMap of kube-system from etcd, without an API server.
import type { Context } from '../../core/context.ts';
import type { Machine } from '../../machines/machine.ts';
import { etcdctl, parseJson, queryAnyMember } from './etcdctl.ts';

export type ConfigMapData = Readonly<Record<string, string>>;

const PROTOBUF_PREFIX = Buffer.from('k8s\0');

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

/** Field 2 is `raw` in runtime.Unknown, and `data` in ConfigMap (generated.proto of apimachinery and core/v1). */
export function decodeConfigMap(value: Buffer): ConfigMapData | undefined {
  if (!value.subarray(0, PROTOBUF_PREFIX.length).equals(PROTOBUF_PREFIX)) return undefined;
  const entries = protobufFields(value.subarray(PROTOBUF_PREFIX.length), 2).flatMap((raw) => protobufFields(raw, 2));
  return Object.fromEntries(
    entries.map((entry) => [protobufFields(entry, 1).join(''), protobufFields(entry, 2).join('')]),
  );
}

/** These messages have only varints and length-delimited fields. */
export function protobufFields(message: Buffer, number: number): readonly Buffer[] {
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
