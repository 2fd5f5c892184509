// Scripts work with Debian's GNU coreutils, and with Ubuntu's uutils, mawk and dash.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, describe, expect, it } from 'vitest';
import syncLibrary from '../../src/node/scripts/lib/sync.sh';
import { BEHAVIOURS, PREPARATION } from '../helpers/machines/coreutils-behaviours.ts';
import { uutils } from '../support/hosts/ubuntu-tools.ts';
import { ROOT, sourcesBelow } from '../unit/repo/sources.ts';

/** Lays out /usr as Ubuntu does, because many scripts set their own PATH. Arguments: uutils, a directory, argv. */
const AS_UBUNTU = `mount -t tmpfs usr "$2"
programs=lib/cargo/bin/coreutils
mkdir -p "$2/bin" "$2/$programs"
cp -a "$1"/* "$2/$programs"
(cd "$2/bin" && ln -s ../$programs/* . && ln -s mawk awk && ln -s dash sh)
for name in lib bin; do mount -t overlay usr -o "lowerdir=$2/$name:/usr/$name" /usr/$name; done
shift 2
exec "$@"`;

const top = mkdtempSync(join(tmpdir(), 'quorate-coreutils-'));
const newDirectory = () => mkdtempSync(join(top, 'run-'));
afterAll(() => rmSync(top, { recursive: true, force: true }));

type Coreutils = 'GNU' | 'uutils';

/** Mounts end with the command. */
async function run(coreutils: Coreutils, argv: readonly string[], cwd: string) {
  const enter = coreutils === 'GNU' ? [] : ['sh', '-ec', AS_UBUNTU, 'sh', await uutils(), newDirectory()];
  const env = { LANG: 'C.UTF-8', LC_ALL: undefined, NO_COLOR: '1' };
  return execa('unshare', ['--mount', ...enter, ...argv], { cwd, env, all: true, stdin: 'ignore', reject: false });
}

describe.each<Coreutils>(['GNU', 'uutils'])('with %s', (coreutils) => {
  async function outputOf(script: string): Promise<string> {
    const cwd = newDirectory();
    const { all, exitCode } = await run(coreutils, ['sh', '-ec', PREPARATION + script], cwd);
    expect(exitCode, all).toBe(0);
    return all.replaceAll(cwd, '.').trim().replace(/\s+/g, ' ');
  }

  it('/usr/bin has these programs', async () => {
    expect(await outputOf('/usr/bin/install --version')).toContain(`(${coreutils} coreutils)`);
  });

  for (const [script, output] of BEHAVIOURS) it(script, async () => expect(await outputOf(script)).toBe(output));

  it('sync_directories syncs only its directories', async () => {
    const output = await outputOf(`syncs sh <<'EOT'\n${syncLibrary}sync_directories d\nEOT`);
    expect(output).toBe(coreutils === 'GNU' ? 'fsync' : 'fdatasync');
  });
});

const RUNS_PROGRAMS = /node:child_process|\brunCommand\b|(chroot|rooted|backup)-machine|faults-here|kubeadm-host/;

it('the unit tests that run programs pass with uutils, mawk and dash', async () => {
  const files = sourcesBelow('test/unit')
    .filter(({ path, text }) => path.endsWith('.test.ts') && RUNS_PROGRAMS.test(text))
    .map(({ path }) => path);
  expect(files).toContain('test/unit/node/control-plane/etcd-files.test.ts');
  const { all, exitCode } = await run('uutils', ['npx', 'vitest', 'run', '--project=unit*', ...files], ROOT);
  expect(exitCode, all).toBe(0);
});
