// The checks and tests that need no cluster. Every `make test` runs them, so their results are not recorded.
import { spawnSync } from 'node:child_process';
import { isInstalled } from '../../test/helpers/machines/programs.ts';
import { Recorder } from './results.ts';
import { uncheckedScripts } from './shell-scripts.ts';
import { command, pullArtifacts, vitest } from './stages.ts';

const projects = (...names: readonly string[]) => names.map((name) => `--project=${name}`);

export const UNRECORDED: Readonly<Record<string, () => Promise<unknown>>> = {
  check: () => Promise.all([vitest('unit', projects('unit', 'unit-mocks')), checkSources()]),
  slow: () => vitest('slow', projects('unit-slow', 'unit-mocks-slow')),
  browser: () => vitest('browser', projects('browser')),
  balancers: () => vitest('balancers', projects('balancers')),
  binaries: () => pullArtifacts('main').then(() => vitest('binaries', projects('binaries'))),
};

async function checkSources(): Promise<void> {
  await command('check', 'lint', ['biome', 'ci', '--error-on-warnings', '.']);
  // The unit tests keep all cores busy, and each further checker repeats a part of the work.
  await command('check', 'types', ['tsc', '--noEmit', '--checkers', '1']);
  await command('check', 'types of the dashboard page', ['node', 'scripts/check-page-types.mjs']);
  await command('check', 'Perl scripts', ['sh', 'scripts/lint-perl.sh']);
  await checkShellScripts();
}

async function checkShellScripts(): Promise<void> {
  const name = 'shell scripts';
  // In CI, the missing program fails the command.
  if (!process.env.CI && !isInstalled('shellcheck')) {
    new Recorder().add({ suite: 'check', name, durationMs: 0, state: 'skipped' });
    return console.log(`- ${name}  skipped: shellcheck is not installed (make setup-tests)`);
  }
  const { paths, markPassed } = uncheckedScripts('.', String(spawnSync('shellcheck', ['--version']).stdout));
  const argv = ['sh', '-c', '[ $# = 0 ] || shellcheck "$@"', 'sh', ...paths];
  if (await command('check', `${name} (${paths.length} changed)`, argv)) markPassed();
}
