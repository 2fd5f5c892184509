// What a repetition ends with when the cluster does not recover.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { awaitHealthy } from '../../../../src/cluster/health/await-healthy.ts';
import { EMPTY_OBSERVATION } from '../../../../src/cluster/observed.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import { readHistory } from '../../../../src/drills/history/read-history.ts';
import { startProbeProcess } from '../../../../src/drills/probes/probe-process.ts';
import { runScenario } from '../../../../src/drills/running/run-scenario.ts';
import type { DrillTools } from '../../../../src/drills/tools.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { makeScenario } from '../../../helpers/drills/drill.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

vi.mock('../../../../src/cluster/health/await-healthy.ts', () => ({ awaitHealthy: vi.fn() }));
vi.mock('../../../../src/cluster/nodes/node-timings.ts', () => ({ readNodeLossTimings: vi.fn() }));
vi.mock('../../../../src/drills/probes/workload.ts', async (original) => ({
  ...(await original<object>()),
  prepareWorkload: async () => {},
}));
vi.mock('../../../../src/drills/probes/probe-process.ts', () => ({ startProbeProcess: vi.fn() }));
vi.mock('../../../../src/drills/running/watching.ts', async (original) => ({
  ...(await original<object>()),
  awaitSteadyState: async () => {},
  observeRecovery: async () => {},
  STEADY_STATE_DEADLINE_MS: 0,
}));

/** A soak whose last reading fails, and why the cluster does not recover. */
async function endOf(problem?: QuorateError) {
  const directory = mkdtempSync(join(tmpdir(), 'run-scenario-'));
  const readFinals = async () => Promise.reject(new QuorateError('API_UNREACHABLE', 'no API server answers'));
  const start = async () => ({ slowDown: async () => {}, stop: async () => {}, readFinals });
  vi.mocked(startProbeProcess).mockResolvedValue({ series: [], registers: {}, start, end: async () => {} });
  const health = { observed: EMPTY_OBSERVATION, conditions: [], failed: [] };
  vi.mocked(awaitHealthy)
    .mockResolvedValueOnce(health)
    .mockResolvedValueOnce(problem === undefined ? health : { ...health, problem });
  const spec = makeSpec();
  const tools = {
    fleet: { spec, machines: spec.machines },
    kube: vi.fn(),
    store: { list: async () => [] },
  } as unknown as DrillTools;
  const historyPath = join(directory, 'history.ndjson');
  const scenario = makeScenario({ name: 'soak', faults: [] });
  try {
    const repetition = { scenario, run: 'r', repetition: 1, seed: 1, historyPath };
    const error = await runScenario(recordingContext(), tools, repetition).catch((reason: unknown) => reason);
    return { error, marks: (await readHistory(historyPath)).marks.map(({ mark }) => mark) };
  } finally {
    rmSync(directory, { recursive: true });
  }
}

it('reports that the cluster did not recover, even if the final reads fail', async () => {
  const problem = new QuorateError('WAIT_TIMED_OUT', 'etcd has no leader');
  expect(await endOf(problem)).toEqual({ error: problem, marks: ['steady', 'probing-ended'] });
});

it('reports the read error if the cluster recovered', async () => {
  const { error, marks } = await endOf();
  expect(error).toMatchObject({ code: 'API_UNREACHABLE' });
  expect(marks).toEqual(['steady', 'healthy', 'probing-ended']);
});
