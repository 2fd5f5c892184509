import { describe, expect, it } from 'vitest';
import { verifyOpenPgp } from '../../../../src/artifacts/signatures/openpgp.ts';
import { RUNC_KEYS } from '../../../../src/artifacts/signatures/runc-keys.ts';
import { newOpenPgpKey } from '../../../helpers/artifacts/openpgp.ts';

const CONTENT = Buffer.from('runc');

describe.each(['rsa', 'ed25519'] as const)('an OpenPGP signature with %s', (type) => {
  const key = newOpenPgpKey(type);
  const { armored } = key.signatureOf(CONTENT);

  it('names its key among others', () => {
    expect(verifyOpenPgp(CONTENT, armored, [...RUNC_KEYS, key])).toBe(`${type}@example.com (ABCD)`);
  });

  it('is refused for other content, other keys and SHA-1', () => {
    expect(() => verifyOpenPgp(Buffer.from('crun'), armored, [key])).toThrow('does not match');
    expect(() => verifyOpenPgp(CONTENT, armored, RUNC_KEYS)).toThrow('not made by any of');
    expect(() => verifyOpenPgp(CONTENT, key.signatureOf(CONTENT, 'sha1').armored, [key])).toThrow('not accepted');
  });

  it('is refused if it is cut short', () => {
    for (let end = 0; end < armored.indexOf('\n=') - 4; end += 7)
      expect(() => verifyOpenPgp(CONTENT, armored.slice(0, end), [key])).toThrow();
  });
});

it('accepts an OpenPGP signature whose leading zero was dropped', () => {
  const key = newOpenPgpKey('ed25519');
  let content = CONTENT;
  for (let next = 0; !key.signatureOf(content).beginsWithZero; next++) content = Buffer.from(`${next}`);
  expect(verifyOpenPgp(content, key.signatureOf(content).armored, [key])).toContain(key.owner);
});
