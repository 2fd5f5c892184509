// A stand-in for Ubuntu Server, from Debian's packages and crates.
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Context } from '../../../src/core/context.ts';
import type { Machine } from '../../../src/machines/machine.ts';
import { ROOT } from '../cli.ts';
import ownBootUnit from './own-boot-unit.sh';
import { sudoRs, uutils } from './ubuntu-tools.ts';

/** They have sudo. root cannot log in. */
export const ACCOUNTS = ['alice', 'bob'] as const;

/** The machine has Debian 13, and must reboot afterwards. */
export async function makeLikeUbuntu(ctx: Context, machine: Machine): Promise<void> {
  const directory = await uutils();
  const utilities = (await readdir(directory)).filter((name) => name !== 'coreutils');
  await machine.upload(ctx, join(directory, 'coreutils'), '/root/coreutils', 0o755);
  await machine.upload(ctx, await sudoRs(), '/root/sudo', 0o755);
  await machine.writeFiles(ctx, [{ path: '/root/utilities', content: `${utilities.join('\n')}\n`, mode: 0o644 }]);
  const sysctls = await readFile(join(import.meta.dirname, 'ubuntu-sysctls.conf'));
  await machine.writeFiles(ctx, [{ path: '/etc/sysctl.d/10-ubuntu.conf', content: sysctls, mode: 0o644 }]);
  await machine.exec(ctx, ['sh', '-c', ownBootUnit]);
  const script = await readFile(join(ROOT, 'test/support/hosts/ubuntu-server.sh'), 'utf8');
  await machine.exec(ctx, ['sh', '-c', script, 'ubuntu-server', ...ACCOUNTS], { timeoutMs: 30 * 60_000 });
}
