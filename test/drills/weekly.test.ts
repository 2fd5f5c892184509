// The drill of upstream.yml. Its other steps run in test/artifacts/online.test.ts, which has one control plane.
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';
import { expectHealthy, useSharedCluster } from '../support/checks/health.ts';
import { CLUSTER, CLUSTER_FILE, LAUNCHER, ROOT } from '../support/cli.ts';

/** Pass, fail and unknown: verdicts also depend on the speed of this host. */
const VERDICTS = [0, 8, 9];

useSharedCluster();

it('the weekly workflow runs its drill, and gets a report', async () => {
  await expectHealthy();
  const env = { REPORTS: await mkdtemp(join(tmpdir(), 'quorate-weekly-')) };
  onTestFinished(() => rm(env.REPORTS, { recursive: true }));
  const argv = ['scripts/ci/upstream.sh', 'drill', CLUSTER, LAUNCHER, '-f', CLUSTER_FILE];
  const { exitCode, stderr } = await execa('sh', argv, { cwd: ROOT, env, reject: false, stdin: 'ignore' });
  expect(VERDICTS, stderr).toContain(exitCode);
  expect(await readFile(join(env.REPORTS, 'drill.html'), 'utf8')).toContain('api-server-kill');
});
