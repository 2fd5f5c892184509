// Two operators at once: the second learns who holds the lock, and takes over when the holder has died.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { access, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { withLock } from '../../../../src/core/files/lock.ts';
import { processIdentity } from '../../../../src/core/processes/process.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

const directory = useDirectory();
const path = join(directory, 'locks', 'demo.lock');

const take = (work: () => Promise<string>) => withLock(recordingContext(), path, 'cluster demo', work, 'fail');

describe('a lock', () => {
  it('is refused with the pid of its live owner, and is taken over once the owner is killed', async () => {
    const other = spawn('sleep', ['infinity']);
    await once(other, 'spawn');
    const owner = { ...(await processIdentity(other.pid ?? 0)), since: Date.now() };
    // Makes the directory.
    await take(async () => 'done');
    await writeFile(path, JSON.stringify(owner));
    try {
      await expect(take(async () => 'done')).rejects.toMatchObject({
        code: 'LOCKED',
        message: expect.stringContaining(`cluster demo is in use: process ${other.pid}`),
      });
    } finally {
      other.kill('SIGKILL');
      await once(other, 'exit');
    }
    expect(await take(async () => 'done')).toBe('done');
    await expect(access(path)).rejects.toThrow();
  });

  it('is held while the work lasts, and released when it fails', async () => {
    const failing = take(async () => {
      await expect(take(async () => 'second')).rejects.toMatchObject({
        code: 'LOCKED',
        message: 'cluster demo is in use: another step of this command holds the lock',
      });
      throw new Error('broken');
    });
    await expect(failing).rejects.toThrow('broken');
    expect(await take(async () => 'third')).toBe('third');
  });
});
