// What the page shows beside the picture: runs of earlier days, the real catalogue of drills, one stored drill.

import type { RunOutcome, RunReport, RunSummary } from '../../../src/change/records/run-report.ts';
import { runSummary } from '../../../src/change/records/run-report.ts';
import { silentContext } from '../../../src/core/context.ts';
import type { RecordStore } from '../../../src/dashboard/server/records.ts';
import { listScenarios, showScenario } from '../../../src/drills/catalogue.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';

const MINUTE = 60_000;

function run(
  verb: string,
  startedMs: number,
  durationMs: number,
  outcome: RunOutcome,
  machines: readonly string[],
): RunReport {
  const id = `${new Date(startedMs).toISOString().replace(/[-:]|\.\d+/g, '')}-${verb}`;
  const phase = (phaseId: string, title: string, share: number) => ({
    id: phaseId,
    title,
    startedMs,
    durationMs: durationMs * share,
    outcome: 'ok' as const,
    steps: machines.map((machine) => ({
      id: `${phaseId}-${machine}`,
      machine,
      title: title.toLowerCase(),
      startedMs,
      durationMs: durationMs * share * 0.9,
      outcome: 'ok' as const,
    })),
  });
  const phases = [phase('start-machines', 'Start the machines', 0.1), phase('form-cluster', 'Form the cluster', 0.8)];
  return {
    id,
    verb,
    cluster: 'demo',
    startedMs,
    durationMs,
    outcome,
    steps: 2 * machines.length,
    path: `${id}.ndjson`,
    phases,
    damagedLines: 0,
  };
}

/**
 * Records of a cluster that was built, changed, and drilled. `started` is told which drills the page asks for;
 * without it the page may start none.
 */
export async function recordsOf(
  spec: ClusterSpec,
  now: number,
  started?: (scenario: string) => void,
): Promise<RecordStore> {
  const names = spec.machines.slice(0, 5).map(({ name }) => name);
  const runs = [
    run('up', now - 3000 * MINUTE, 53_500, 'ok', names),
    run('upgrade', now - 1500 * MINUTE, 412_000, 'ok', names),
    run('apply', now - 190 * MINUTE, 1_200, 'failed', names.slice(0, 1)),
    run('apply', now - 180 * MINUTE, 38_000, 'ok', names.slice(0, 2)),
  ];
  const entries = await listScenarios(silentContext(), spec);
  const catalogue = entries.map((entry) => ({ ...entry, radius: showScenario(spec, entry.name).radius }));
  const drill = {
    id: '20261119T213600Z-demo',
    startedAt: new Date(now - 900 * MINUTE).toISOString(),
    outcome: 'done' as const,
    scenarios: ['api-server-kill', 'etcd-leader-kill', 'vip-holder-power-off'],
    verdict: 'pass' as const,
    hasReport: true,
  };
  return {
    runs: async (): Promise<readonly RunSummary[]> => runs.map(runSummary),
    run: async (id) => runs.find((candidate) => candidate.id === id) ?? Promise.reject(new Error('no such run')),
    drills: async () => ({ catalogue, runs: [drill] }),
    drillReport: async () => '<!doctype html><title>Report</title><p>A report of drills.</p>',
    ...(started === undefined ? {} : { startDrill: async (scenario: string) => started(scenario) }),
  };
}
