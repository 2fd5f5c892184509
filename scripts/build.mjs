// Bundles the CLI and the dashboard's page: node scripts/build.mjs [OUTDIR]. The default is where the npm package has
// them. Commands are loaded lazily, so the bundle is split: `quorate --help` reads a few kilobytes, and only a
// command that talks to the Kubernetes API reads its client.
import { execFileSync } from 'node:child_process';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { build } from 'esbuild';
import { buildPage } from './build-page.mjs';
import { FOR_NODE } from './bundle-options.mjs';
import { licenceTexts, packageOf } from './licences.mjs';
import { splitCommands } from './split-commands.mjs';

/** `git archive`, and so every download of the repository as an archive, puts the commit here (.gitattributes). */
const ARCHIVED_COMMIT = '$Format:%H$';

const outdir = process.argv[2] ?? 'dist/package';
rmSync(outdir, { recursive: true, force: true });
const program = await build({
  ...FOR_NODE,
  // The probes of drills run in a process of their own, which starts from a file of its own.
  entryPoints: { quorate: 'src/cli/main.ts', 'probe-main': 'src/cli/probe-main.ts' },
  outdir,
  splitting: true,
  // Minified code takes less memory to load.
  minify: true,
  sourcesContent: false,
  metafile: true,
  plugins: [splitCommands],
  define: { 'process.env.QUORATE_COMMIT': JSON.stringify(commit()) },
});
const page = await buildPage(`${outdir}/dashboard`);
removeForeignMaps(program.metafile);
writeFileSync(`${outdir}/THIRD-PARTY-LICENSES.txt`, licenceTexts([program.metafile, page]));

/**
 * The commit of the sources, with `-dirty` when they were changed since. Empty when neither git nor an archive tells
 * it.
 */
function commit() {
  if (!existsSync('.git')) return ARCHIVED_COMMIT.startsWith('$') ? '' : ARCHIVED_COMMIT.slice(0, 12);
  const argv = ['-c', 'safe.directory=*', 'describe', '--always', '--exclude=*', '--abbrev=12', '--dirty'];
  try {
    return execFileSync('git', argv, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).trim();
  } catch {
    return '';
  }
}

/** Source maps give stacks readable names. Those of other people's code are four times as large as ours, and no use. */
function removeForeignMaps({ outputs }) {
  for (const [file, { inputs }] of Object.entries(outputs)) {
    if (Object.keys(inputs).every((path) => packageOf(path) !== undefined)) rmSync(`${file}.map`, { force: true });
  }
}
