// `make release`: writes what users download. Usage: main.ts DIRECTORY NODE_FROM [PLATFORM…]
import { mkdir, mkdtemp, readdir, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { silentContext } from '../../src/core/context.ts';
import { messageOf } from '../../src/core/errors.ts';
import { runCommand } from '../../src/core/processes/command.ts';
import { writeRelease } from './archives.ts';
import { NODE_DOWNLOADS, PLATFORMS, type Platform } from './node.ts';

const [directory = '', nodeFrom = '', ...named] = process.argv.slice(2);
const known = Object.keys(PLATFORMS);
const strangers = (await readdir(directory).catch(() => [])).filter((name) => !/^(quorate-|SHA256SUMS$)/.test(name));
if (directory === '' || named.some((platform) => !known.includes(platform))) {
  console.error(`release: PLATFORMS can have: ${known.join(' ')}`);
  process.exit(2);
}
if (strangers.length > 0) {
  console.error(`release: ${directory} has files of your own, such as ${strangers[0]}. Name another: RELEASE_DIR=DIR`);
  process.exit(2);
}

await mkdir(dirname(directory), { recursive: true });
const work = await mkdtemp(`${directory}.`);
process.env.QUORATE_CACHE_DIR = join(work, 'cache');
try {
  const ctx = silentContext();
  const [output, scratch] = [join(work, 'output'), join(work, 'scratch')];
  await Promise.all([mkdir(output), mkdir(scratch)]);
  const pack = ['npm', 'pack', '--silent', '--ignore-scripts=false', '--pack-destination', work];
  const npmPackage = join(work, (await runCommand(ctx, pack, { timeoutMs: 0 })).stdout.trim());
  const platforms = (named.length > 0 ? named : known) as Platform[];
  const request = { npmPackage, platforms, nodeFrom: nodeFrom || NODE_DOWNLOADS, output, scratch };
  await writeRelease(ctx, request, (name) => console.log(join(directory, name)));
  // An earlier release stays until this one is complete.
  await rm(directory, { recursive: true, force: true });
  await rename(output, directory);
} catch (error) {
  console.error(`release: ${messageOf(error)}`);
  console.error('  Without access to the downloads of Node.js, name a mirror: make release NODE_FROM=URL');
  console.error("  For a trial, use the copies of Node.js in npm's registry: make release NODE_FROM=npm");
  process.exitCode = 1;
} finally {
  await rm(work, { recursive: true, force: true });
}
