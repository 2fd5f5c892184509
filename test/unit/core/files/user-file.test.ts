// Users' files, as editors save them and shells pass them.
import { execFileSync } from 'node:child_process';
import { statSync, truncateSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { MAX_DEPTH, requireShallowJson } from '../../../../src/core/files/limits.ts';
import { abortReadsWith, readUserFile, readUserText } from '../../../../src/core/files/user-file.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

const path = join(useDirectory(), "Zoë's credentials");
const TEXT = '[default]\naws_access_key_id = EXAMPLE\n# Zoë\n';

const read = (content: string | Uint8Array) => {
  writeFileSync(path, content);
  return readUserText(path);
};

describe('a text', () => {
  it.each([TEXT, `\uFEFF${TEXT.replaceAll('\n', '\r\n')}`, TEXT.replaceAll('\n', '\r')])(
    'reads the same as %j',
    async (content) => expect(await read(content)).toBe(TEXT),
  );

  it.each([
    ['an old code page', Buffer.from(TEXT, 'latin1'), 3],
    ['a line that PowerShell added', Buffer.concat([Buffer.from('a = 1\n'), Buffer.from('b = 2', 'utf16le')]), 2],
    ['UTF-16 without a byte order mark', Buffer.from('a = 1\n', 'utf16le'), 1],
  ])('is refused with the line of %s', async (_, content, line) => {
    await expect(read(content)).rejects.toThrow(`line ${line}: the text is not UTF-8`);
  });

  it('in UTF-16 is refused with a command that makes a private copy in UTF-8', async () => {
    const message = await read(Buffer.from(`\uFEFF${TEXT}`, 'utf16le')).catch((error: Error) => error.message);
    execFileSync('sh', ['-c', message.replace(/.* from UTF-16: /, '')]);
    expect(await readUserText(`${path}.utf8`)).toBe(TEXT);
    expect(statSync(`${path}.utf8`).mode & 0o777).toBe(0o600);
  });
});

describe('the limit', () => {
  const limit = { what: 'a sample', mib: 1 };
  const refusal = 'it is larger than 1 MiB, the limit for a sample';

  it('allows a file of its size, and no byte more', async () => {
    writeFileSync(path, '');
    truncateSync(path, 2 ** 20);
    expect((await readUserFile(path, limit)).length).toBe(2 ** 20);
    truncateSync(path, 2 ** 20 + 1);
    await expect(readUserFile(path, limit)).rejects.toThrow(refusal);
  });

  it.each(['\n', '\r\n', '\r'])('of lines counts %j as one', async (end) => {
    const yaml = { ...limit, values: 10 };
    writeFileSync(path, end.repeat(30));
    expect(await readUserText(path, yaml)).toBe('\n'.repeat(30));
    writeFileSync(path, end.repeat(31));
    await expect(readUserText(path, yaml)).rejects.toThrow('it has more than 30 lines, the limit for a sample');
  });

  it('ends a device without an end', async () => {
    await expect(readUserFile('/dev/zero', limit)).rejects.toThrow(refusal);
  });

  it('of nesting ignores brackets in the strings of JSON', () => {
    const nested = (depth: number) => `${'['.repeat(depth)}"\\"[["${']'.repeat(depth)}`;
    expect(requireShallowJson(nested(MAX_DEPTH))).toBe(nested(MAX_DEPTH));
    expect(() => requireShallowJson(nested(MAX_DEPTH + 1))).toThrow('nested more than 200 levels');
  });
});

describe('a pipe', () => {
  afterEach(() => abortReadsWith(undefined));

  it('is read when its writer comes', async () => {
    execFileSync('mkfifo', [path]);
    const [text] = await Promise.all([readUserText(path), writeFile(path, TEXT)]);
    expect(text).toBe(TEXT);
  });

  it('without a writer is given up with the command', async () => {
    execFileSync('mkfifo', [path]);
    abortReadsWith(AbortSignal.timeout(20));
    await expect(readUserText(path)).rejects.toMatchObject({ name: 'AbortError' });
  });
});
