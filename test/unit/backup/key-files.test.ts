// Keys of backups in files, as editors and shells save them.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { readKeys, readPassphrase } from '../../../src/backup/key-files.ts';
import { recordingContext } from '../../helpers/context.ts';
import { useDirectory } from '../../helpers/system/directory.ts';

const directory = useDirectory();
const path = join(directory, 'key');

/** `'secret word' > key` in Windows PowerShell. */
const powerShell = (text: string) => Buffer.from(`\uFEFF${text}\r\n`, 'utf16le');

describe('a passphrase', () => {
  it.each([
    ['in a plain file', 'secret word\n'],
    ['of Notepad', '\uFEFFsecret word\r\n'],
  ])('%s is what was typed, and appears in no output', async (_, content) => {
    writeFileSync(path, content);
    const ctx = recordingContext();
    expect(await readPassphrase(ctx, path)).toBe('secret word');
    expect(ctx.redactor.redact('secret word')).not.toContain('secret');
  });

  it.each(['\uFEFFsecret word', powerShell('secret word')])(
    'also opens what was locked with the bytes of its file: %#',
    async (content) => {
      writeFileSync(path, content);
      const { passphrases } = await readKeys(recordingContext(), 'none', { passphraseFile: path });
      expect([passphrases[0], passphrases.at(-1)]).toEqual([
        'secret word',
        Buffer.from(content)
          .toString('utf8')
          .replace(/\r?\n$/, ''),
      ]);
    },
  );

  it.each(['secret word \n', 'secret word\n\n'])('%j unlocks with and without its spaces', async (content) => {
    writeFileSync(path, content);
    const { passphrases } = await readKeys(recordingContext(), 'none', { passphraseFile: path });
    expect(passphrases).toEqual([content.slice(0, -1), 'secret word']);
  });

  it('is refused for a new key if nobody could type it', async () => {
    writeFileSync(path, Buffer.from('Zoë', 'latin1'));
    await expect(readPassphrase(recordingContext(), path)).rejects.toThrow('line 1: the text is not UTF-8');
    writeFileSync(path, '\n');
    await expect(readPassphrase(recordingContext(), path)).rejects.toMatchObject({ code: 'USAGE' });
  });
});

describe('identities', () => {
  const text = '# created: 2026-12-20\n# Zoë\nAGE-SECRET-KEY-1EXAMPLE\n';
  it.each([
    ['of Notepad', `\uFEFF${text.replaceAll('\n', '\r\n')}`],
    ['without a last line end', text.trimEnd()],
  ])('in a file %s are found', async (_, content) => {
    writeFileSync(path, content);
    const { identities } = await readKeys(recordingContext(), 'demo', { identityFile: path });
    expect(identities).toEqual(['AGE-SECRET-KEY-1EXAMPLE']);
  });
});
