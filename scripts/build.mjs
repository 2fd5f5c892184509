// Bundles the CLI and the dashboard's page: node scripts/build.mjs [OUTDIR]. The default is where the npm package has
// them. The program is one script, because V8 caches the compiled code of scripts (src/cli/start.ts).
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { build } from 'esbuild';
import { buildPage } from './build-page.mjs';
import { FOR_NODE } from './bundle-options.mjs';
import { licenceTexts } from './licences.mjs';

/** `git archive`, and so every download of the repository as an archive, puts the commit here (.gitattributes). */
const ARCHIVED_COMMIT = '$Format:%H$';

const outdir = process.argv[2] ?? 'dist/package';
rmSync(outdir, { recursive: true, force: true });
const outfile = `${outdir}/program.js`;
const SCRIPT = { ...FOR_NODE, format: 'cjs', banner: {}, minify: true, sourcesContent: false };
const program = await build({
  ...SCRIPT,
  entryPoints: ['src/cli/main.ts'],
  outfile,
  metafile: true,
  // A script that is compiled from a cache cannot import.
  supported: { 'dynamic-import': false },
  banner: { js: '"use strict"; const __url = require("node:url").pathToFileURL(__filename).href;' },
  define: { 'process.env.QUORATE_COMMIT': JSON.stringify(commit()), 'import.meta.url': '__url' },
});
// One character beyond Latin-1 makes V8 store the whole script in two bytes each, which costs every run 10 MB.
// esbuild escapes such characters everywhere but in regular expressions.
const escaped = (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
writeFileSync(outfile, readFileSync(outfile, 'utf8').replace(/[\u0080-\uffff]/g, escaped));
await build({ ...SCRIPT, entryPoints: ['src/cli/start.ts'], outfile: `${outdir}/quorate.js`, sourcemap: false });
// Node.js starts a CommonJS file without loading its loader for ES modules.
writeFileSync(`${outdir}/package.json`, '{ "type": "commonjs" }\n');
const page = await buildPage(`${outdir}/dashboard`);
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
