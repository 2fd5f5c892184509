// The Rust programs that Ubuntu 26.04 has in place of GNU coreutils and sudo. No Debian release has their versions.
import { mkdir, rename, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { silentContext } from '../../../src/core/context.ts';
import { exists } from '../../../src/core/files/file.ts';
import { withLock } from '../../../src/core/files/lock.ts';
import { cacheDir } from '../../../src/core/files/paths.ts';

/** The crates' own profiles take several times as long to compile. */
const QUICK_BUILD = {
  CARGO_PROFILE_RELEASE_LTO: 'off',
  CARGO_PROFILE_RELEASE_CODEGEN_UNITS: '16',
  CARGO_PROFILE_RELEASE_OPT_LEVEL: '1',
  CARGO_PROFILE_RELEASE_STRIP: 'true',
};

/** Installs a crate into the cache once, and returns the directory of its binaries. */
async function installed(
  crate: string,
  flags: readonly string[],
  finish?: (bin: string) => Promise<void>,
): Promise<string> {
  const root = join(cacheDir(), 'test-tools', crate.replace('@', '-'));
  await withLock(silentContext(), `${root}.lock`, crate, async () => {
    if (await exists(root)) return;
    const unfinished = `${root}.tmp`;
    await rm(unfinished, { recursive: true, force: true });
    await mkdir(unfinished, { recursive: true });
    await execa('sh', [join(import.meta.dirname, '../../../scripts/setup-host.sh'), 'rust']);
    await execa('cargo', ['install', crate, '--locked', '--root', unfinished, ...flags], { env: QUICK_BUILD });
    await finish?.(join(unfinished, 'bin'));
    await rename(unfinished, root);
  });
  return join(root, 'bin');
}

/** A directory with the binary `coreutils` and a link to it for each utility. */
export function uutils(): Promise<string> {
  const features = 'feat_Tier1 feat_require_unix_core feat_require_unix_hostid feat_require_unix_utmpx';
  return installed('coreutils@0.8.0', ['--features', features], async (bin) => {
    const { stdout } = await execa(join(bin, 'coreutils'), ['--list'], { lines: true });
    // Ubuntu takes these from other packages.
    const others = ['coreutils', 'hostname', 'kill', 'more', 'uptime'];
    for (const name of stdout.filter((one) => !others.includes(one))) await symlink('coreutils', join(bin, name));
  });
}

/** The binary, without the setuid bit. */
export async function sudoRs(): Promise<string> {
  return join(await installed('sudo-rs@0.2.13', ['--bin', 'sudo']), 'sudo');
}
