// A recovery of the quorum whose operator is killed in the middle: the next one is told so, nothing else changes the
// cluster meanwhile, and the same command ends it.
import { afterAll, describe, expect, it } from 'vitest';
import { CLUSTER_FILE, mustRun, onMachine, quorate, start } from '../support/cli.ts';
import { untilStatus, useSharedCluster } from '../support/health.ts';
import { losePermanently, RECOVER_QUORUM } from '../support/loss.ts';
import { until } from '../support/wait.ts';

useSharedCluster();
afterAll(() => mustRun(['up', '--yes', '-f', CLUSTER_FILE]));

describe('a recovery of the quorum that is killed', () => {
  it('is known as such, and ended by the same command', async () => {
    await losePermanently(['cp2', 'cp3']);
    // The survivor needs a moment to miss its leader.
    await until('the quorum is lost', async () =>
      (await quorate(['status', '-f', CLUSTER_FILE])).stdout.includes('quorum lost') ? true : undefined,
    );
    const run = start(RECOVER_QUORUM);
    await until('a stand-in runs', async () => {
      const { exitCode } = await onMachine('cp1', 'systemctl is-active --quiet "quorate-stand-in-*"');
      return exitCode === 0 ? true : undefined;
    });
    run.kill('SIGKILL');
    await run;
    const refused = await quorate(['up', '--yes', '-f', CLUSTER_FILE]);
    expect(refused.stderr).toContain('code: QUORUM_RECOVERY_UNFINISHED');
    const { stdout } = await quorate(['recover', '-o', 'json', '-f', CLUSTER_FILE]);
    expect(JSON.parse(stdout)).toMatchObject({ situations: [{ id: 'quorum-recovery-unfinished' }] });
    await mustRun(RECOVER_QUORUM);
    await untilStatus({ quorum: { voters: 3, up: 3 } });
  });
});
