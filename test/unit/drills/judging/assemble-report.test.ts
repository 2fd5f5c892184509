import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { describe, expect, it } from 'vitest';
import type { History } from '../../../../src/drills/history/history.ts';
import { assembleReport, evaluateRepetitions } from '../../../../src/drills/judging/assemble-report.ts';
import type { Scenario } from '../../../../src/drills/scenarios/scenario.ts';
import type { RunManifest, StoredRepetition, StoredScenario } from '../../../../src/drills/storage/store.ts';
import { makeRun, makeScenario, sumUp } from '../../../helpers/drills/drill.ts';

const A = makeScenario({ name: 'a' });
const B = makeScenario({ name: 'b' });
const CATALOGUE = [B, A];

const stored = (definition: Scenario, skipped?: string): StoredScenario => ({
  definition,
  repetitions: [],
  ...(skipped === undefined ? {} : { skipped }),
});
const manifest = (fields: Partial<RunManifest>): RunManifest => ({
  version: 1,
  id: 'r1',
  cluster: 'demo',
  profile: 'default',
  kubernetesVersion: 'v1.36.3',
  environment: '2 cores',
  seed: 7,
  repeat: 1,
  scenarios: [stored(A), stored(B)],
  startedAt: '2026-11-21T21:00:00.000Z',
  endedAt: '2026-11-21T21:10:00.000Z',
  outcome: 'done',
  operator: { pid: 1, startTicks: '1', bootId: 'b', pidNamespace: 'n' },
  ...fields,
});
const assemble = (...judged: Parameters<typeof assembleReport>[0]) =>
  assembleReport(judged, { scenarios: CATALOGUE, summarize: sumUp });

describe('a report', () => {
  it('lists the scenarios of one run in catalogue order, and sums their writes', () => {
    const report = assemble({
      manifest: manifest({}),
      runs: [makeRun({ scenario: 'a' }), makeRun({ scenario: 'b' }, 2)],
    });
    expect(report.scenarios.map(({ scenario, verdict }) => [scenario, verdict])).toEqual([
      ['b', 'fail'],
      ['a', 'pass'],
    ]);
    expect(report).toMatchObject({
      runs: ['r1'],
      verdict: 'fail',
      acknowledged: 200,
      lost: 2,
      durationMs: 600_000,
      seed: 7,
    });
  });

  it('says that a run goes on, was killed, or was stopped, and how far it got', () => {
    const { endedAt: _endedAt, ...running } = manifest({ outcome: 'running', repeat: 5 });
    const runs = [makeRun({ scenario: 'a' })];
    expect(assemble({ manifest: running, runs, isInProgress: true }).incomplete).toEqual([
      'still running: 1 of 10 repetitions',
    ]);
    expect(assemble({ manifest: running, runs }).incomplete).toEqual([
      'ended early: quorate was killed; 1 of 10 repetitions',
    ]);
    const stopped = manifest({ outcome: 'stopped', reason: 'cp2 is gone', scenarios: [stored(A), stored(B, 'why')] });
    expect(assemble({ manifest: stopped, runs: [] }, { manifest: manifest({ id: 'r2' }), runs }).incomplete).toEqual([
      'r1: ended early: cp2 is gone; 0 of 1 repetitions',
    ]);
    expect(assemble({ manifest: manifest({}), runs }).incomplete).toBeUndefined();
  });

  it('counts a scenario without a repetition as skipped, with the reason, and not as passed', () => {
    const report = assemble({
      manifest: manifest({ scenarios: [stored(A), stored(B, 'needs 2 zones')] }),
      runs: [],
    });
    expect(report.scenarios.map(({ scenario, verdict, skipped }) => [scenario, verdict, skipped])).toEqual([
      ['b', 'skipped', 'needs 2 zones'],
      ['a', 'skipped', 'the run ended before this scenario started'],
    ]);
    expect(report.verdict).toBe('unknown');
  });

  describe('in which one scenario passes', () => {
    const beside = (entry: StoredScenario) => ({
      manifest: manifest({ scenarios: [stored(A), entry] }),
      runs: [makeRun({ scenario: 'a' })],
    });
    const notApplicable = beside({ ...stored(B, 'needs 2 zones'), notApplicable: true });
    // Also what earlier releases stored for every skip.
    const skipped = beside(stored(B, 'needs 2 zones'));

    it.each([
      ['unknown', 'was skipped', [skipped]],
      ['unknown', 'has not started', [beside(stored(B))]],
      ['pass', 'does not apply', [notApplicable]],
      ['unknown', 'was needed by one of two runs', [notApplicable, skipped]],
    ])('has the verdict %s if the other %s', (verdict, _case, runs) => {
      expect(assemble(...runs).verdict).toBe(verdict);
    });
  });

  it('puts runs together: the same scenario and profile in one, other profiles beside it', () => {
    const fast = { id: 'r2', cluster: 'quick', profile: 'fast', seed: 9, repeat: 5, environment: '8 cores' } as const;
    const report = assemble(
      { manifest: manifest({ scenarios: [stored(A), stored(B, 'why')] }), runs: [makeRun({ scenario: 'a' })] },
      {
        manifest: manifest({ ...fast, startedAt: '2026-11-20T09:00:00.000Z', endedAt: '2026-11-20T09:01:00.000Z' }),
        runs: [makeRun({ scenario: 'a', profile: 'fast', run: 'r2' }), makeRun({ scenario: 'b', profile: 'fast' })],
      },
      {
        manifest: manifest({ id: 'r3' }),
        runs: [makeRun({ scenario: 'a', run: 'r3', verdict: 'unknown' }), makeRun({ scenario: 'b' })],
      },
    );
    expect(
      report.scenarios.map(({ scenario, profile, verdict, runs }) => [scenario, profile, verdict, runs.length]),
    ).toEqual([
      ['b', 'default', 'pass', 1],
      ['b', 'fast', 'pass', 1],
      ['a', 'default', 'unknown', 2],
      ['a', 'fast', 'pass', 1],
    ]);
    expect(report).toMatchObject({
      runs: ['r1', 'r2', 'r3'],
      cluster: 'demo, quick',
      environment: '2 cores; 8 cores',
      startedAt: '2026-11-20T09:00:00.000Z',
      durationMs: 1_260_000,
      repeat: 5,
      verdict: 'unknown',
    });
  });

  it('uses the stored copy of a scenario that is no longer in the catalogue', () => {
    const gone = makeScenario({ name: 'gone', title: 'Of an earlier release' });
    const report = assemble({
      manifest: manifest({ scenarios: [stored(gone)] }),
      runs: [makeRun({ scenario: 'gone' })],
    });
    expect(report.scenarios.map(({ title }) => title)).toEqual(['Of an earlier release']);
  });

  it('ends a killed run at the end of its last repetition', () => {
    const { endedAt: _endedAt, ...killed } = manifest({ outcome: 'running' });
    const run = makeRun({ scenario: 'a', startedAt: '2026-11-21T21:03:00.000Z' });
    expect(assemble({ manifest: killed, runs: [run] }).durationMs).toBe(200_000);
  });
});

describe('a stored repetition', () => {
  const judge = async (repetition: Partial<StoredRepetition>, readable = true) => {
    const directory = mkdtempSync(`${tmpdir()}/judge-`);
    try {
      const repetitions = [{ repetition: 1, seed: 1, history: 'a-1.ndjson', ...repetition }];
      const run = { directory, manifest: manifest({ scenarios: [{ definition: A, repetitions }] }) };
      const [report] = await evaluateRepetitions(run, {
        scenarios: CATALOGUE,
        readHistory: async (path) => {
          if (!readable) throw new Error(`no ${path.slice(directory.length + 1)}`);
          return {} as History;
        },
        judgeRun: (_history, scenario) => makeRun({ scenario: scenario.name }),
      });
      return [report?.verdict, report?.error];
    } finally {
      rmSync(directory, { recursive: true });
    }
  };

  it('is what its history proves', async () => expect(await judge({})).toEqual(['pass', undefined]));
  it('does not pass when it ended early', async () => {
    expect(await judge({ error: 'cp2: no answer' })).toEqual(['unknown', 'cp2: no answer']);
  });
  it('has failed when the cluster did not come back', async () => {
    expect(await judge({ error: 'etcd has no leader', isUnrecovered: true })).toEqual(['fail', 'etcd has no leader']);
  });
  it('is unknown without a history, and prefers its own error to the read error', async () => {
    expect(await judge({}, false)).toEqual(['unknown', 'no a-1.ndjson']);
    expect(await judge({ error: 'not steady' }, false)).toEqual(['unknown', 'not steady']);
  });
});
