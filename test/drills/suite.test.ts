// The drills that CI runs, on the shared cluster: every fault bites, no write is lost, and the cluster comes back.
// What was measured is printed; its limits are for hosts whose machines do not share two cores.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import type { DrillReport } from '../../src/drills/judging/report-model.ts';
import { expectHealthy, untilStatus, useSharedCluster } from '../support/checks/health.ts';
import { CLUSTER_FILE, onCluster, quorate } from '../support/cli.ts';
import { directoryOf, expectCorrect, scenariosRun, verdictOf } from '../support/faults/drill-report.ts';
import { expectNoWorkload } from '../support/faults/killed-drill.ts';

useSharedCluster();

let report: DrillReport;

beforeAll(async () => {
  await expectHealthy();
  report = await verdictOf('drill', 'run', '--suite', 'ci', '--seed', '23', '--yes', '-f', CLUSTER_FILE);
  process.stdout.write(`${(await quorate(['drill', 'report', ...report.runs])).stdout}\n`);
});

describe('the suite of drills', () => {
  it('runs every scenario to its end, loses no acknowledged write, and reads nothing that was not written', async () => {
    expect(scenariosRun(report).length).toBeGreaterThanOrEqual(12);
    await expectCorrect(report);
  });

  it('is judged again from its histories, with the same verdict', async () => {
    expect((await verdictOf('drill', 'check', report.runs[0] ?? '')).verdict).toBe(report.verdict);
  });

  it('leaves its reports in files that need nothing else', async () => {
    const html = await readFile(join(directoryOf(report), 'report.html'), 'utf8');
    expect(html).toContain("default-src 'none'");
    for (const { title } of scenariosRun(report)) expect(html).toContain(title);
    const junit = await readFile(join(directoryOf(report), 'junit.xml'), 'utf8');
    expect(junit.match(/<testcase/g)).toHaveLength(report.scenarios.length);
  });

  it('leaves a healthy cluster with no fault and nothing of its own', async () => {
    await expectHealthy();
    await expectNoWorkload();
    expect(await onCluster('drill', 'heal')).toMatch(/no drill faults/);
    await untilStatus({ leases: [{ holder: expect.stringMatching(/./) }, { holder: expect.stringMatching(/./) }] });
  });
});

describe('drills are refused', () => {
  it('where they take more than the cluster tolerates, unless asked for', async () => {
    const refused = await quorate(['drill', 'run', 'control-planes-two-power-off', '--yes', '-f', CLUSTER_FILE]);
    expect(refused.exitCode).toBe(3);
    expect(refused.stderr).toContain('DRILL_BEYOND_TOLERANCE');
  });
});
