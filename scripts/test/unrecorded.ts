// The suites that need no cluster. Every `make test` runs them, so their results are not recorded.
import { isInstalled } from '../../test/helpers/programs.ts';
import { Recorder } from './results.ts';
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
  await command('check', 'types', ['tsc', '--noEmit']);
  await command('check', 'types of the dashboard page', ['node', 'scripts/check-page-types.mjs']);
  await command('check', 'Perl scripts', ['sh', 'scripts/lint-perl.sh']);
  const name = 'shell scripts';
  // In CI, the missing program fails the command.
  if (process.env.CI || isInstalled('shellcheck'))
    return command('check', name, ['sh', '-c', "find src scripts -name '*.sh' -exec shellcheck {} +"]);
  new Recorder().add({ suite: 'check', name, durationMs: 0, state: 'skipped' });
  console.log(`- ${name}  skipped: shellcheck is not installed (make setup-tests)`);
}
