// `import terraform --yes` against a cluster that has the given machines.
import { importTerraform } from '../../../src/cli/commands/import/terraform.ts';
import { openSession } from '../../../src/cli/session.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import { fakeIo } from '../../unit/cli/harness.ts';

interface Verdict {
  readonly exitCode: number;
  readonly text: string;
  readonly code?: string;
  readonly data?: object;
}

export async function importOnce(
  source: string,
  file: string,
  has: readonly string[] | 'unreachable' | 'foreign' = 'unreachable',
  flags: object = {},
): Promise<Verdict> {
  const options = { file, output: 'plain', debug: false, color: false, yes: true } as const;
  const { session, close } = openSession(fakeIo().io, options, false);
  const inspectMachines = async () => {
    if (has === 'unreachable') throw new QuorateError('MACHINE_UNREACHABLE', 'no answer');
    if (has === 'foreign') return { isBuilt: false, foreign: ['cp1'], has: () => false, isSetUp: () => false };
    return { isBuilt: has.length > 0, has: (name: string) => has.includes(name), isSetUp: () => false };
  };
  try {
    const {
      data,
      text,
      exitCode = 0,
    } = await importTerraform(session, { args: [source], options: flags }, inspectMachines);
    return { exitCode, data, text: text(PLAIN_THEME) };
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
    return { exitCode: error.exitCode, code: error.code, text: `${error.message}\n${error.hint}` };
  } finally {
    await close();
  }
}
