// When quorate asks for a copy of the key that opens the backups.
import { readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import {
  confirmKeyCopy,
  ensureIdentity,
  exportKey,
  findUncopiedKey,
  identityPath,
} from '../../../src/backup-archive/keys.ts';
import { useDirectory } from '../../helpers/system/directory.ts';

const dir = useDirectory('QUORATE_STATE_DIR');

it('asks until the key was exported, to a file that only its owner can read', async () => {
  expect(await findUncopiedKey('prod', 'age')).toBeUndefined();
  await ensureIdentity('prod', 'age');
  expect(await findUncopiedKey('prod', 'age')).toMatchObject({ path: identityPath('prod', 'age') });
  const copy = join(dir, 'usb/prod.agekey');
  expect(await exportKey('prod', 'age', copy)).toBe(copy);
  expect(readFileSync(copy, 'utf8')).toBe(readFileSync(identityPath('prod', 'age'), 'utf8'));
  expect(statSync(copy).mode & 0o777).toBe(0o600);
  expect(await findUncopiedKey('prod', 'age')).toBeUndefined();
  await expect(exportKey('prod', 'age', copy)).rejects.toMatchObject({ code: 'FILE_EXISTS' });
});

it('asks again for a key that is newer than the copy', async () => {
  await ensureIdentity('prod', 'age');
  await confirmKeyCopy('prod', 'age');
  expect(await findUncopiedKey('prod', 'age')).toBeUndefined();
  rmSync(identityPath('prod', 'age'));
  await ensureIdentity('prod', 'age');
  expect(await findUncopiedKey('prod', 'age')).toBeDefined();
});

it('says where the key is when it is not here', async () => {
  await expect(exportKey('prod', 'age', join(dir, 'x'))).rejects.toMatchObject({ code: 'SEALING_KEY_UNUSABLE' });
});
