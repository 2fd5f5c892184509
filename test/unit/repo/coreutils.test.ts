// Commands use POSIX, or behaviour that test/machines/coreutils.test.ts shows for both GNU coreutils and uutils.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { BEHAVIOURS } from '../../helpers/machines/coreutils-behaviours.ts';
import { usesBeyondPosix } from '../../helpers/machines/coreutils-uses.ts';
import { ROOT } from './sources.ts';

const SHOWN = new Set(BEHAVIOURS.flatMap(([script]) => usesBeyondPosix(script)));
const untested = (text: string) => usesBeyondPosix(text).filter((use) => !SHOWN.has(use));

const EXCEPTIONS = [
  // Not coreutils: keywords of HAProxy and rsync, and a function that runs apt-get.
  'src/node/load-balancers/haproxy.ts: chroot',
  'src/change/volumes/move/copy-volume.sh: chroot',
  'src/change/kubeadm/scripts/apt.sh: install --simulate',
  // It tells the two apart, and has its own test.
  'src/node/scripts/lib/sync.sh: sync --version',
  'src/node/scripts/lib/sync.sh: sync FILE',
];

describe('untested uses of coreutils', () => {
  it.each([
    ['install -m 0400 -o "$user" a b', 'install -o'],
    ['x=$(install -Dm644 a b)', 'install -D'],
    ["exec(ctx, ['date', '+%s%3N'])", 'date %3N'],
    ["[\n  'install',\n  '-m', mode,\n  '-g', group,\n]", 'install -g'],
    ['const SCRIPT = `cat > "$1"; sync -- "$1"`;', 'sync FILE'],
    ['exec timeout --kill-after=5 0 "$@"', 'timeout 0'],
    ['ExecStart=-/usr/bin/sort -k 2 \\\n  -uR', 'sort -R'],
    ["fix: 'run: make | sudo tee /log'", 'tee'],
    ['dd if=a oflag=direct', 'dd oflag=direct'],
  ])('are recognised: %s', (text, use) => {
    expect(untested(text)).toEqual([use]);
  });

  it('are in no script, unit or command: use POSIX, or add a row to test/helpers/machines/coreutils-behaviours.ts', () => {
    const paths = ['src', 'deploy']
      .flatMap((top) => readdirSync(join(ROOT, top), { recursive: true }).map((name) => `${top}/${name}`))
      .filter((path) => /\.(ts|sh|awk|pl|tf|tftpl|service)$/.test(path));
    const found = ['quorate', ...paths].flatMap((path) =>
      untested(readFileSync(join(ROOT, path), 'utf8')).map((use) => `${path}: ${use}`),
    );
    expect(found.sort()).toEqual([...EXCEPTIONS].sort());
  });
});
