import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { silentContext } from '../../../src/core/context.ts';
import { removeTree } from '../../../src/machines/local/disk.ts';
import { canChroot } from '../../helpers/machines/chroot-machine.ts';

const NAME = 'the disk of a local machine stays while a directory is mounted in it (needs user namespaces)';

it.skipIf(!canChroot())(NAME, async () => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-trees-'));
  const [disk, own, mount] = [join(dir, 'cp1'), join(dir, 'own'), join(dir, 'cp1/upper/my files')];
  for (const path of [own, mount]) mkdirSync(path, { recursive: true });
  writeFileSync(join(own, 'file'), 'x');
  // Only the shell that deletes has the mount.
  const mounted = `mount --bind "${own}" "${mount}" && exec /bin/sh "$@"`;
  writeFileSync(join(dir, 'sh'), `#!/bin/sh\nexec unshare -rm /bin/sh -c '${mounted}' sh "$@"\n`, { mode: 0o755 });
  try {
    vi.stubEnv('PATH', `${dir}:${process.env.PATH}`);
    await expect(removeTree(silentContext(), disk)).rejects.toMatchObject({
      code: 'DELETE_REFUSED',
      message: expect.stringContaining(`${mount} is still mounted`),
    });
    rmSync(join(dir, 'sh'));
    await removeTree(silentContext(), disk);
    expect([existsSync(disk), existsSync(join(own, 'file'))]).toEqual([false, true]);
  } finally {
    vi.unstubAllEnvs();
    rmSync(dir, { recursive: true });
  }
});
