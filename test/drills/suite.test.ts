// The drills that CI runs, on the shared cluster: every fault bites, no write is lost, and the cluster comes back.
// What was measured is printed; its limits are for hosts whose machines do not share two cores.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { readHistory } from '../../src/drills/history/read-history.ts';
import type { DrillReport, ScenarioReport } from '../../src/drills/judging/report-model.ts';
import { historyName } from '../../src/drills/storage/store.ts';
import { CLUSTER, CLUSTER_FILE, onCluster, quorate } from '../support/cli.ts';
import { expectHealthy, untilStatus, useSharedCluster } from '../support/health.ts';
import { expectNoWorkload } from '../support/killed-drill.ts';

/** What a history proves on any host. The check of the probes' clock is about figures only. */
const CORRECT = [
  ...['recording', 'processes', 'values', 'probes'],
  ...['lost-writes', 'registers', 'watch', 'leases', 'replicas'],
];

useSharedCluster();

let report: DrillReport;
let directory: string;

beforeAll(async () => {
  await expectHealthy();
  report = await verdictOf('drill', 'run', '--suite', 'ci', '--seed', '23', '--yes', '-f', CLUSTER_FILE);
  const [run = ''] = report.runs;
  directory = join(process.env.QUORATE_STATE_DIR ?? '/var/lib/quorate', 'drills', CLUSTER, run);
  process.stdout.write(`${(await quorate(['drill', 'report', run])).stdout}\n`);
});

/** 0 pass, 8 fail, 9 unknown: verdicts over figures too. Any other exit code is an error. */
async function verdictOf(...args: readonly string[]): Promise<DrillReport> {
  const { exitCode, stdout, stderr } = await quorate([...args, '-o', 'json']);
  expect([0, 8, 9], `${stderr}\n${stdout}`).toContain(exitCode);
  return JSON.parse(stdout) as DrillReport;
}

const ran = (): readonly ScenarioReport[] => report.scenarios.filter(({ verdict }) => verdict !== 'skipped');

describe('the suite of drills', () => {
  it('runs every scenario to its end', () => {
    expect(ran().length).toBeGreaterThanOrEqual(12);
    const errors = ran().flatMap(({ runs }) => runs.flatMap(({ scenario, error }) => error && `${scenario}: ${error}`));
    expect(errors.filter(Boolean)).toEqual([]);
  });

  it('writes before the fault and after it, loses no acknowledged write, and reads nothing that was not written', async () => {
    for (const { scenario, runs } of ran()) {
      const { operations } = await readHistory(join(directory, historyName(scenario, 1)));
      const writes = operations.filter(({ type, name }) => type === 'ok' && (name === 'write' || name === 'add'));
      const hitMs = runs[0]?.faults[0]?.injectedMs ?? expect.fail(`${scenario}: no fault`);
      expect(
        writes.some(({ complete }) => complete < hitMs),
        `${scenario}: before the fault`,
      ).toBe(true);
      expect(
        writes.some(({ invoke }) => invoke > hitMs),
        `${scenario}: after the fault`,
      ).toBe(true);
    }
    expect(report.lost).toBe(0);
    const checks = ran().flatMap(({ scenario, checks }) =>
      checks.filter(({ check }) => CORRECT.includes(check)).map((result) => ({ scenario, ...result })),
    );
    expect(checks).toHaveLength(ran().length * CORRECT.length);
    expect(checks.filter(({ verdict }) => verdict !== 'pass')).toEqual([]);
  });

  it('is judged again from its histories, with the same verdict', async () => {
    expect((await verdictOf('drill', 'check', report.runs[0] ?? '')).verdict).toBe(report.verdict);
  });

  it('leaves its reports in files that need nothing else', async () => {
    const html = await readFile(join(directory, 'report.html'), 'utf8');
    expect(html).toContain("default-src 'none'");
    for (const { title } of ran()) expect(html).toContain(title);
    const junit = await readFile(join(directory, 'junit.xml'), 'utf8');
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
