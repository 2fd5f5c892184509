// The wire format of Protocol Buffers, for the few fields that quorate needs of etcd's values and of CRI.
import protobuf from 'protobufjs/minimal.js';

const [VARINT, BYTES] = [0, 2];

interface Field {
  readonly number: number;
  readonly type: number;
  /** With its tag. */
  readonly encoded: Buffer;
}

/** Throws for bytes that are not a message. */
function fieldsOf(message: Buffer): readonly Field[] {
  const fields: Field[] = [];
  for (const reader = protobuf.Reader.create(message); reader.pos < reader.len;) {
    const [start, tag] = [reader.pos, reader.uint32()];
    reader.skipType(tag & 7);
    fields.push({ number: tag >>> 3, type: tag & 7, encoded: message.subarray(start, reader.pos) });
  }
  return fields;
}

/** A reader at each value of a field. None for other bytes: etcd also stores JSON, and encrypted values. */
function valuesOf(message: Buffer, field: number, wireType: number): readonly protobuf.Reader[] {
  try {
    const fields = fieldsOf(message).filter(({ number, type }) => number === field && type === wireType);
    return fields.map(({ encoded }) => protobuf.Reader.create(encoded).skip());
  } catch {
    return [];
  }
}

/** The strings or messages at a path of field numbers. */
export function protobufFields(message: Buffer, ...[first, ...rest]: readonly number[]): readonly Buffer[] {
  if (first === undefined) return [message];
  return valuesOf(message, first, BYTES).flatMap((value) => protobufFields(value.bytes() as Buffer, ...rest));
}

export function protobufText(message: Buffer, ...path: readonly number[]): string {
  return protobufFields(message, ...path).join('');
}

/** 0 if it is absent. */
export function protobufNumber(message: Buffer, field: number): number {
  return Number(valuesOf(message, field, VARINT).at(-1)?.uint64() ?? 0);
}

export function protobufMap(message: Buffer, ...path: readonly number[]): Readonly<Record<string, string>> {
  const entries = protobufFields(message, ...path);
  return Object.fromEntries(entries.map((entry) => [protobufText(entry, 1), protobufText(entry, 2)]));
}

/** A message is a concatenation of fields. A number must not be negative. */
export function protobufField(number: number, value: number | string | Buffer): Buffer {
  const isNumber = typeof value === 'number';
  const writer = protobuf.Writer.create().uint32(number * 8 + (isNumber ? VARINT : BYTES));
  return Buffer.from((isNumber ? writer.uint64(value) : writer.bytes(Buffer.from(value))).finish());
}

/** The message with another value in one field. Unknown fields stay. */
export function withProtobufField(message: Buffer, field: number, value: Buffer): Buffer {
  const others = fieldsOf(message).filter(({ number }) => number !== field);
  return Buffer.concat([...others.map(({ encoded }) => encoded), protobufField(field, value)]);
}
