// The subset of ASN.1 DER (ITU-T X.690) that backups need.

/** The content of each DER value in `bytes`. Empty if the values do not fill `bytes` exactly, or exceed `most`. */
export function decodeValues(bytes: Buffer | undefined, most: number): readonly Buffer[] {
  const values: Buffer[] = [];
  for (let rest = bytes ?? Buffer.alloc(0); rest.length > 0; ) {
    const first = rest[1] ?? 0;
    const start = 2 + Math.max(0, first - 0x80);
    const length = first < 0x80 ? first : rest.subarray(2, start).reduce((sum, byte) => sum * 256 + byte, 0);
    // 0x80 leaves the length open, which only BER allows.
    if (first === 0x80 || start + length > rest.length || values.length === most) return [];
    values.push(rest.subarray(start, start + length));
    rest = rest.subarray(start + length);
  }
  return values;
}

export const NULL: Buffer = value(0x05, Buffer.alloc(0));
export const sequence = (...values: readonly Buffer[]): Buffer => value(0x30, Buffer.concat(values));
export const octets = (content: Buffer): Buffer => value(0x04, content);
export const objectId = (hex: string): Buffer => value(0x06, Buffer.from(hex, 'hex'));

/** Encodes a positive integer. */
export function integer(number: number): Buffer {
  const digits = digitsOf(number);
  // The highest bit is the sign.
  return value(0x02, Buffer.from((digits[0] ?? 0) < 0x80 ? digits : [0, ...digits]));
}

function value(tag: number, content: Buffer): Buffer {
  const digits = digitsOf(content.length);
  const length = content.length < 0x80 ? digits : [0x80 + digits.length, ...digits];
  return Buffer.concat([Buffer.from([tag, ...length]), content]);
}

function digitsOf(number: number): readonly number[] {
  return number < 256 ? [number] : [...digitsOf(Math.floor(number / 256)), number % 256];
}
