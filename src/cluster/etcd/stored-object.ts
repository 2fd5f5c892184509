// A built-in object as the API server stores it in etcd: a prefix, then runtime.Unknown (apimachinery).
import { protobufFields, withProtobufField } from '../../core/formats/protobuf.ts';

const PREFIX = Buffer.from('k8s\0');
const RAW = 2;

/** The object's own message. Undefined for a value that is encrypted, or has another media type. */
export function storedMessage(value: Buffer): Buffer | undefined {
  if (!value.subarray(0, PREFIX.length).equals(PREFIX)) return undefined;
  return Buffer.concat(protobufFields(value.subarray(PREFIX.length), RAW));
}

export function withStoredMessage(value: Buffer, message: Buffer): Buffer {
  return Buffer.concat([PREFIX, withProtobufField(value.subarray(PREFIX.length), RAW, message)]);
}
