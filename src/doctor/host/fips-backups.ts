import { opensslProblem } from '../../backup-archive/openssl.ts';
import type { Observation } from '../../cluster/observed.ts';
import { workDir } from '../../core/files/paths.ts';
import { createScratchDir } from '../../core/files/scratch.ts';
import { cipherNameOf } from '../../spec/settings/backup-ciphers.ts';
import { isNewMachine } from '../machines/types.ts';
import { failed, type HostCheck, ok, skipped } from './types.ts';

export const fipsBackupsCheck: HostCheck = {
  id: 'fips-backups',
  title: 'openssl decrypts FIPS backups',
  run: async (ctx, { spec }) => {
    if (cipherNameOf(spec) !== 'cms') return skipped('the cluster does not use fips');
    await using scratch = await createScratchDir(workDir(), 'openssl');
    const problem = await opensslProblem(ctx, scratch.path);
    return problem === undefined ? ok('it decrypted a sample') : failed(problem.text, problem.fix);
  },
};

/** That check refuses only a new cluster: any operator must be able to repair one that exists. */
export function relaxedIfBuilt<T extends { readonly id: string; readonly state: string }>(
  result: T,
  { machines, wipeForeign }: Pick<Observation, 'machines' | 'wipeForeign'>,
): T {
  if (result.id !== fipsBackupsCheck.id || result.state !== 'failed') return result;
  const isBuilt = Object.values(machines).some(
    ({ name, state, facts }) =>
      state === 'stopped' || (facts !== undefined && !isNewMachine(facts) && !wipeForeign?.includes(name)),
  );
  return isBuilt ? { ...result, state: 'warning' } : result;
}
