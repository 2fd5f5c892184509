// The wire format of Protocol Buffers, for the few fields that quorate needs of etcd's values and of CRI.

const [VARINT, FIXED_64, BYTES] = [0, 1, 2];

interface Field {
  readonly number: number;
  readonly value: number | Buffer;
  /** With its tag. */
  readonly encoded: Buffer;
}

function fieldsOf(message: Buffer): readonly Field[] {
  const fields: Field[] = [];
  let at = 0;
  const varint = (): number => {
    const byte = message[at++] ?? 0;
    return byte < 128 ? byte : byte - 128 + 128 * varint();
  };
  const take = (length: number): Buffer => {
    at += length;
    return message.subarray(at - length, at);
  };
  while (at < message.length) {
    const [start, tag] = [at, varint()];
    const type = tag % 8;
    const value = type === VARINT ? varint() : take(type === BYTES ? varint() : type === FIXED_64 ? 8 : 4);
    fields.push({ number: Math.floor(tag / 8), value, encoded: message.subarray(start, at) });
  }
  return fields;
}

/** The strings or messages at a path of field numbers. */
export function protobufFields(message: Buffer, ...[first, ...rest]: readonly number[]): readonly Buffer[] {
  if (first === undefined) return [message];
  return fieldsOf(message).flatMap(({ number, value }) =>
    number === first && typeof value !== 'number' ? protobufFields(value, ...rest) : [],
  );
}

export function protobufText(message: Buffer, ...path: readonly number[]): string {
  return protobufFields(message, ...path).join('');
}

/** 0 if it is absent. */
export function protobufNumber(message: Buffer, field: number): number {
  return Number(fieldsOf(message).findLast(({ number }) => number === field)?.value ?? 0);
}

export function protobufMap(message: Buffer, ...path: readonly number[]): Readonly<Record<string, string>> {
  const entries = protobufFields(message, ...path);
  return Object.fromEntries(entries.map((entry) => [protobufText(entry, 1), protobufText(entry, 2)]));
}

/** A message is a concatenation of fields. A number must not be negative. */
export function protobufField(number: number, value: number | string | Buffer): Buffer {
  if (typeof value === 'number') return Buffer.from([...varintOf(number * 8 + VARINT), ...varintOf(value)]);
  const bytes = Buffer.from(value);
  return Buffer.concat([Buffer.from([...varintOf(number * 8 + BYTES), ...varintOf(bytes.length)]), bytes]);
}

function varintOf(value: number): readonly number[] {
  return value < 128 ? [value] : [128 + (value % 128), ...varintOf(Math.floor(value / 128))];
}

/** The message with another value in one field. Unknown fields stay. */
export function withProtobufField(message: Buffer, field: number, value: Buffer): Buffer {
  const others = fieldsOf(message).filter(({ number }) => number !== field);
  return Buffer.concat([...others.map(({ encoded }) => encoded), protobufField(field, value)]);
}
