import { describe, expect, it } from 'vitest';
import { withEntry, withoutEntry } from '../../../../src/spec/yaml/edit-list.ts';

const PATH = ['spec', 'machines'];
const VALUE = { name: 'c', zone: 'on' };

describe('an entry of a list', () => {
  it.each([
    [
      'braces',
      '    - { name: a } # a\n    # b\n    - { name: b }',
      '    - { name: a } # a\n    - { name: c, zone: "on" }\n    # b\n    - { name: b }',
    ],
    [
      'lines',
      '  - name: a\n    x: [1] # a\n  # b\n  - name: b',
      '  - name: a\n    x: [1] # a\n  - name: c\n    zone: "on"\n  # b\n  - name: b',
    ],
  ])('is added in %s like the one above it', (_how, before, after) => {
    const file = (entries: string) => `spec:\n  machines: # all\n${entries}\n  z: 1 # end\n`;
    expect(withEntry(file(before), PATH, 0, VALUE)).toBe(file(after));
    expect(withoutEntry(file(after), PATH, 1)).toBe(file(before));
  });

  it('is added to a last line without an end, and with the line ends of the file', () => {
    expect(withEntry('spec:\r\n  machines:\r\n    - { name: a }', PATH, 0, { name: 'c' })).toBe(
      'spec:\r\n  machines:\r\n    - { name: a }\r\n    - { name: c }\r\n',
    );
  });

  it('is added to a list in brackets', () => {
    const text = withEntry('# top\nspec: { machines: [ { name: a } ] }\n', PATH, 0, { name: 'c' });
    expect(text).toBe('# top\nspec: { machines: [ { name: a }, { name: c } ] }\n');
  });

  it('stays if other lines refer to it', () => {
    const text = 'spec:\n  machines:\n    - &a { name: a }\n    - { name: b }\n  x: *a\n';
    expect(() => withoutEntry(text, PATH, 0)).toThrowError(expect.objectContaining({ code: 'SPEC_INVALID' }));
  });
});
