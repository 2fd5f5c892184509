// Users' files, as Notepad, PowerShell, old Macs and old code pages save them.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decodeText, type Encoding, encodeText, readUserText } from '../../../../src/core/files/user-text.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

const ENCODINGS: readonly Encoding[] = ['utf-8', 'utf-8-bom', 'utf-16le', 'utf-16le-bom', 'utf-16be', 'utf-16be-bom'];

const directory = useDirectory();
const path = join(directory, 'credentials');

const read = async (content: string | Uint8Array) => {
  await writeFile(path, content);
  return readUserText(path);
};

describe('a stored text', () => {
  it('is read in every encoding that editors offer, and written back the same', () => {
    const texts = fc.string({ unit: 'grapheme' }).map((rest) => `#${rest}`);
    fc.assert(
      fc.property(fc.constantFrom(...ENCODINGS), texts, (encoding, text) => {
        expect(decodeText(encodeText({ text, encoding }))).toEqual({ text, encoding });
      }),
      { seed: 1 },
    );
  });
});

describe('a file that a person wrote', () => {
  const text = '[default]\naws_access_key_id = EXAMPLE\n# Zoë\n';

  it.each(ENCODINGS)('reads the same in %s', async (encoding) => {
    expect(await read(encodeText({ text, encoding }))).toBe(text);
  });

  it.each(['\r\n', '\r'])('reads the same with lines that end with %j', async (end) => {
    expect(await read(text.replaceAll('\n', end))).toBe(text);
  });

  it('may end with the Ctrl-Z of DOS', async () => {
    expect(await read(`${text}\x1A`)).toBe(text);
  });

  it('may have comments in an old code page', async () => {
    expect(await read(Buffer.from(text, 'latin1'))).toBe(text.replace('ë', '\uFFFD'));
  });

  it.each([
    ['a value in an old code page', Buffer.from('# Zoë\nname = Zoë\n', 'latin1')],
    [
      'a line that PowerShell added in UTF-16',
      Buffer.concat([Buffer.from('a = 1\n'), Buffer.from('b = 2', 'utf16le')]),
    ],
  ])('is refused with the line of %s', async (_, content) => {
    await expect(read(content)).rejects.toThrow('line 2 is not UTF-8 text: save the file as UTF-8');
  });
});
