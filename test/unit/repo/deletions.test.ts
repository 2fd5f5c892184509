// Directories are deleted through src/node/scripts/lib/delete.sh, which stops at mounts.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ROOT } from './sources.ts';

const RECURSIVE = [
  /\brm\b['",\s]+(?:-[\w-]+['",\s]+)*(?:-[a-zA-Z]*[rR]|--recursive)/g,
  /\bfind\b.*[\s'"]-delete\b/g,
  /\b(?:rm|rmSync|rmdir|rmdirSync)\([^;]*?recursive: true/g,
  /\b(?:rmtree|remove_tree)\b/g,
];
const countIn = (text: string) => RECURSIVE.reduce((sum, pattern) => sum + (text.match(pattern)?.length ?? 0), 0);

/** How many each file may have. */
const ALLOWED: Readonly<Record<string, number>> = {
  'node/scripts/lib/delete.sh': 1,
  // Only empty directories, and temporary files of one level.
  'change/own/wipe-machine.sh': 1,
  'machines/write-files.sh': 1,
  'machines/upload-file.sh': 1,
  // Only files that apt downloads again.
  'node/scripts/lib/apt.sh': 1,
  // A command that is only printed, for what a repair has set aside.
  'change/power/reboot/repair-node.ts': 1,
  // What students type on the machines of a lab.
  'lab/exercises/etcd-member.ts': 1,
  'lab/exercises/restore-etcd.ts': 1,
  // Directories of this host that quorate has made for its own work, and in which it mounts nothing.
  'artifacts/build/debian-programs.ts': 1,
  'artifacts/build/go-toolchain.ts': 1,
  'artifacts/build/index.ts': 1,
  'artifacts/build/modules.ts': 1,
  'artifacts/bundle/open.ts': 1,
  'artifacts/cache.ts': 2,
  'artifacts/download/apt.ts': 1,
  'artifacts/download/conda.ts': 1,
  'artifacts/download/releases.ts': 1,
  'artifacts/oci.ts': 1,
  'artifacts/signatures/update-root.ts': 1,
  'cli/operations/kubectl.ts': 1,
  'core/files/scratch.ts': 2,
  'doctor/host/disk-latency.ts': 1,
  'drills/storage/store.ts': 1,
  'machines/apt/fetch.ts': 1,
  'machines/local/images/images-store.ts': 2,
  'machines/local/images/node-image.ts': 1,
  'machines/local/images/rootfs.ts': 1,
};

describe('recursive deletions', () => {
  it.each([
    'rm -rf "$dir"',
    'rm -f -R x',
    'rm --force --recursive x',
    "exec(ctx, ['rm', '-fr', path])",
    'find "$path/" -xdev -delete',
    'await rm(join(a, b), {\n  force: true,\n  recursive: true,\n})',
  ])('are recognised: %s', (text) => {
    expect(countIn(text)).toBe(1);
  });

  it('use delete_trees in scripts, deleteCommand on machines, and deleteTrees on this host', () => {
    const names = readdirSync(join(ROOT, 'src'), { recursive: true, encoding: 'utf8' });
    const unguarded = names
      .filter((name) => /\.(tsx?|sh|pl)$/.test(name))
      .filter((name) => countIn(readFileSync(join(ROOT, 'src', name), 'utf8')) > (ALLOWED[name] ?? 0));
    expect(unguarded).toEqual([]);
  });
});
