// Runs a TypeScript file of this checkout: node scripts/run-ts.mjs FILE [ARGUMENTS].
// It bundles the file first, because Node.js imports neither JSX nor shell scripts. Ctrl-C and SIGTERM reach the file.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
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
  const child = spawn(process.execPath, argv, { stdio: 'inherit' });
  // A terminal sends SIGINT to the whole process group, but make passes SIGTERM only to this process.
  process.on('SIGTERM', () => child.kill('SIGTERM'));
  const [status] = await once(child, 'exit');
  process.exitCode = status ?? 1;
} finally {
  rmSync(directory, { recursive: true, force: true });
}
