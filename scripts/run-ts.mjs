// Runs a TypeScript file of this checkout: node scripts/run-ts.mjs FILE [ARGUMENTS].
// It bundles the file first, because Node.js imports neither JSX nor shell scripts. Ctrl-C reaches the file.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build } from 'esbuild';
import { FOR_NODE } from './bundle-options.mjs';

const [file, ...args] = process.argv.slice(2);
if (file === undefined) {
  console.error('usage: node scripts/run-ts.mjs FILE [ARGUMENTS]');
  process.exit(2);
}
const directory = mkdtempSync(join(tmpdir(), 'quorate-run-'));
process.on('SIGINT', () => {});
try {
  await build({
    ...FOR_NODE,
    entryPoints: { main: file },
    outdir: directory,
    outExtension: { '.js': '.mjs' },
    // As in build.mjs, so that benchmarks measure the memory of the shipped program.
    splitting: true,
    minify: true,
  });
  const argv = ['--enable-source-maps', join(directory, 'main.mjs'), ...args];
  const { status } = spawnSync(process.execPath, argv, { stdio: 'inherit' });
  process.exitCode = status ?? 1;
} finally {
  rmSync(directory, { recursive: true, force: true });
}
