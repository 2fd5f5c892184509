import { expect, it } from 'vitest';
import {
  protobufField,
  protobufMap,
  protobufNumber,
  protobufText,
  withProtobufField,
} from '../../../../src/core/formats/protobuf.ts';

const hex = (text: string) => Buffer.from(text, 'hex');

it('writes and reads the wire format', () => {
  expect(protobufField(1, 150)).toEqual(hex('089601'));
  expect(protobufField(20, 'hi')).toEqual(hex('a201026869'));
  expect(protobufNumber(protobufField(2, 2 ** 40), 2)).toBe(2 ** 40);
  expect(protobufText(protobufField(3, protobufField(1, 'x'.repeat(300))), 3, 1)).toHaveLength(300);
  expect(protobufMap(hex('12060a016b120176'), 2)).toEqual({ k: 'v' });
});

it('keeps fields of every wire type when it replaces one', () => {
  // A negative number, 64 bits and 32 bits.
  const others = '08ffffffffffffffffff011101020304050607082501020304';
  expect(withProtobufField(hex(`1a0161${others}`), 3, hex('62'))).toEqual(hex(`${others}1a0162`));
});
