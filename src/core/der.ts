// The subset of ASN.1 DER (ITU-T X.690) that certificates and backups need.

export const TAGS = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  null: 0x05,
  objectId: 0x06,
  utf8String: 0x0c,
  printableString: 0x13,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const;

/** The content of each DER value in `bytes`. Empty if the values do not fill `bytes` exactly, or exceed `most`. */
export function decodeValues(bytes: Buffer | undefined, most: number): readonly Buffer[] {
  return splitValues(bytes, most).map(contentOf);
}

/** The values in a sequence, each with its tag and length. */
export function partsOf(encoded: Buffer | undefined): readonly Buffer[] {
  return splitValues(contentOf(encoded), Infinity);
}

/** One value without its tag and length. */
export function contentOf(encoded: Buffer = Buffer.alloc(0)): Buffer {
  return encoded.subarray(headerLength(encoded));
}

function headerLength(encoded: Buffer): number {
  return 2 + Math.max(0, (encoded[1] ?? 0) - 0x80);
}

function splitValues(bytes: Buffer | undefined, most: number): readonly Buffer[] {
  const values: Buffer[] = [];
  for (let rest = bytes ?? Buffer.alloc(0); rest.length > 0; ) {
    const first = rest[1] ?? 0;
    const start = headerLength(rest);
    const length = first < 0x80 ? first : rest.subarray(2, start).reduce((sum, byte) => sum * 256 + byte, 0);
    // 0x80 leaves the length open, which only BER allows.
    if (first === 0x80 || start + length > rest.length || values.length === most) return [];
    values.push(rest.subarray(0, start + length));
    rest = rest.subarray(start + length);
  }
  return values;
}

export const NULL: Buffer = value(TAGS.null, Buffer.alloc(0));
export const TRUE: Buffer = value(TAGS.boolean, Buffer.of(0xff));
export const set = (member: Buffer): Buffer => value(TAGS.set, member);
export const sequence = (...values: readonly Buffer[]): Buffer => value(TAGS.sequence, Buffer.concat(values));
export const octets = (content: Buffer): Buffer => value(TAGS.octetString, content);
export const objectId = (hex: string): Buffer => value(TAGS.objectId, Buffer.from(hex, 'hex'));

/** The last `unused` bits of the content only fill its last byte. */
export function bits(content: Buffer, unused = 0): Buffer {
  return value(TAGS.bitString, Buffer.concat([Buffer.of(unused), content]));
}

/** Encodes a positive integer. */
export function integer(number: number): Buffer {
  const digits = digitsOf(number);
  // The highest bit is the sign.
  return value(TAGS.integer, Buffer.from((digits[0] ?? 0) < 0x80 ? digits : [0, ...digits]));
}

export function value(tag: number, content: Buffer): Buffer {
  const digits = digitsOf(content.length);
  const length = content.length < 0x80 ? digits : [0x80 + digits.length, ...digits];
  return Buffer.concat([Buffer.from([tag, ...length]), content]);
}

function digitsOf(number: number): readonly number[] {
  return number < 256 ? [number] : [...digitsOf(Math.floor(number / 256)), number % 256];
}
