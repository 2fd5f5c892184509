// What is written means the same to readers of YAML 1.1, such as Kubernetes and kubectl, and of YAML 1.2.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { needsQuotes, writeYaml } from '../../../../src/core/formats/yaml.ts';

/** Texts that one of the two versions, or go-yaml, takes for something else. */
const TRAPS = [
  ...['on', 'Off', 'yes', 'NO', 'y', 'N', 'true', 'False', 'null', 'Null', '~', '', '<<', '='],
  ...['1.30', '007', '0o7', '0O7', '0x1f', '0X1F', '0b11', '0b+10', '1_000', '1__0', '0_x1f', '12', '-1', '+1', '.5'],
  ...['1e3', '1E-3', '1_0.5e+3', '.inf', '-.Inf', '.NaN', '12:30:45', '1:0', '2026-12-20', '2026-12-20T10:00:00Z'],
];
const TEXTS = [
  'v1.36.3',
  '10.87.0.10:6443',
  '5s',
  'once',
  'o',
  'nod',
  '1.2.3',
  '0xg',
  'e3',
  '1e',
  'a_1',
  '::1',
  '12:a',
];

describe('written YAML', () => {
  it.each(TRAPS)('keeps %j a string, as a value and as a key', (text) => {
    const value = { [text]: [text], in: { flow: text } };
    for (const flow of [false, true]) {
      const written = writeYaml(value, { flow });
      expect(written).toContain(`"${text}"`);
      for (const version of ['1.1', '1.2'] as const) expect(parse(written, { version })).toEqual(value);
    }
  });

  it.each(TEXTS)('leaves %j without quotes', (text) => {
    expect(writeYaml({ text })).toBe(`text: ${text}\n`);
  });

  it('reads the same in both versions, whatever is in it', async () => {
    const pieces = ['0', '7', '1', '.', ':', '_', '-', '+', '1e', 'x', 'b', 'o', 'on', 'No', ' ', '#', '"', '\n', 'é'];
    const text = fc.array(fc.constantFrom(...pieces), { maxLength: 6 }).map((parts) => parts.join(''));
    await fc.assert(
      fc.property(fc.dictionary(text, fc.array(text)), (value) => {
        const written = writeYaml(value);
        for (const version of ['1.1', '1.2'] as const) expect(parse(written, { version })).toEqual(value);
      }),
      { seed: 1 },
    );
  });

  it('has numbers and booleans without quotes, long lines whole, and sorted keys on request', () => {
    const long = 'word '.repeat(50).trim();
    expect(writeYaml({ b: 1.5, a: true, c: long }, { sortKeys: true })).toBe(`a: true\nb: 1.5\nc: ${long}\n`);
    expect(needsQuotes(long)).toBe(false);
  });
});
