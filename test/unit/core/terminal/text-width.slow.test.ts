import stringWidth from 'string-width';
import { expect, it } from 'vitest';
import { textWidth } from '../../../../src/core/terminal/style.ts';

it('texts are as wide as string-width says, for every character', () => {
  const characters = Array.from({ length: 0x2900 }, (_, code) => `a${String.fromCharCode(code)}b`);
  expect(characters.filter((text) => textWidth(text) !== stringWidth(text))).toEqual([]);
});
