import { afterAll, beforeAll, expect } from 'vitest';
import type { StatusReport } from '../../../src/cluster/status/status.ts';
import { CLUSTER, CLUSTER_FILE, mustRun, quorate } from '../cli.ts';
import { until } from '../wait.ts';
import { clustersOnHost } from './host-state.ts';

/** Waits until every condition of health holds, or fails with those that do not. */
export async function expectHealthy(file: string = CLUSTER_FILE): Promise<void> {
  const { exitCode, stdout, stderr } = await quorate(['health', '--wait', '10m', '-f', file]);
  if (exitCode !== 0) throw new Error(`the cluster is not healthy:\n${stdout}\n${stderr}`);
}

/**
 * Waits until `quorate status` matches `expected`, and returns it: on a busy host a part may not answer the first
 * time.
 */
export function untilStatus(expected: object, file: string = CLUSTER_FILE): Promise<StatusReport> {
  return until('the status is as expected', async () => {
    const status = JSON.parse((await mustRun(['status', '-o', 'json', '-f', file])).stdout) as StatusReport;
    expect(status).toMatchObject(expected);
    return status;
  });
}

/**
 * Each file on the shared cluster calls this first: the cluster is there, and is left healthy and as its file
 * describes it.
 */
export function useSharedCluster(): void {
  beforeAll(async () => {
    if (!(await clustersOnHost()).includes(CLUSTER)) await mustRun(['up', '--yes', '-f', CLUSTER_FILE]);
  });
  afterAll(async () => {
    // A test that turns the cluster into another one removes it; the next file builds it again.
    if (!(await clustersOnHost()).includes(CLUSTER)) return;
    await mustRun(['up', '--yes', '-f', CLUSTER_FILE]);
    // A scheduled backup may have been due during a test's fault.
    const { backups } = JSON.parse(
      (await quorate(['status', '-o', 'json', '-f', CLUSTER_FILE])).stdout,
    ) as StatusReport;
    for (const { machine } of backups.failures)
      await mustRun(['backup', 'save', '--machine', machine, '-f', CLUSTER_FILE]);
    await expectHealthy();
  });
}
