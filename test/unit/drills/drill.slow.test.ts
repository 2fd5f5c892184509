import { appendFileSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import type { OutstandingFault } from '../../../src/cluster/observe/drill-faults.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { forgetMachineFaults, healDrills, cleanUpDrills as removeWhatDrillsNeeded } from '../../../src/drills/heal.ts';
import type { History } from '../../../src/drills/history/history.ts';
import type { DrillDependencies } from '../../../src/drills/parts.ts';
import { derivedSeed } from '../../../src/drills/planning/select.ts';
import { checkDrill, reportDrills } from '../../../src/drills/reports.ts';
import type { DrillOptions } from '../../../src/drills/run.ts';
import { runDrills } from '../../../src/drills/run.ts';
import type { Repetition } from '../../../src/drills/running/run-scenario.ts';
import { openFaultJournal } from '../../../src/drills/storage/fault-journal.ts';
import { findRun } from '../../../src/drills/storage/store.ts';
import type { Fleet } from '../../../src/machines/fleet.ts';
import { recordingContext } from '../../helpers/context.ts';
import { makeRun, makeScenario, sumUp } from '../../helpers/drills/drill.ts';
import { createFakeDriver } from '../../helpers/fake-machines/driver.ts';
import { healthyCluster, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

const spec = makeSpec({ workers: 1 });
const CATALOGUE = [
  makeScenario({ name: 'api-server-kill' }),
  makeScenario({ name: 'etcd-kill', family: 'etcd' }),
  makeScenario({ name: 'quorum-loss', family: 'etcd', beyondTolerance: true }),
  makeScenario({ name: 'zone-loss', family: 'machine', needs: { zones: 3 } }),
];

let dir: string;
let healthy: Seen;
let sick: Seen;
beforeAll(async () => {
  // With a closer look, waits do not run commands on the fake machines.
  healthy = { ...(await healthyCluster(spec)), inspection: {} };
  sick = { ...healthy, endpoint: { ready: false, detail: 'no answer' } };
});
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'drill-'));
  vi.stubEnv('QUORATE_STATE_DIR', join(dir, 'state'));
  vi.stubEnv('QUORATE_RUNTIME_DIR', join(dir, 'run'));
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(dir, { recursive: true });
});

/** A runner that writes a history, and notes what it was given. */
function makeParts(meanwhile: (repetition: Repetition) => Promise<void> | void = () => {}) {
  const ran: Repetition[] = [];
  const parts: Partial<DrillDependencies> = {
    scenarios: CATALOGUE,
    observe: async () => healthy,
    summarize: sumUp,
    whyNot: async () => undefined,
    removeWorkload: async () => {},
    runScenario: async (_ctx, _tools, repetition) => {
      ran.push(repetition);
      appendFileSync(repetition.historyPath, `${JSON.stringify(repetition)}\n`);
      await meanwhile(repetition);
    },
    readHistory: async (path) => JSON.parse(readFileSync(path, 'utf8')) as History,
    judgeRun: (history, scenario) => makeRun({ ...(history as object), scenario: scenario.name }),
  };
  return { ran, parts };
}

type Settings = Partial<DrillOptions> & { readonly parts: Partial<DrillDependencies> };
const drill = (settings: Settings, ctx = recordingContext()) =>
  runDrills(ctx, spec, {
    choice: { names: ['api-server-kill', 'etcd-kill'] },
    confirm: async () => {},
    drivers: () => createFakeDriver({ power: 'running', rules: [{ when: ['sh'], answer: {} }] }),
    healthDeadlineMs: 5,
    ...settings,
  });
/** One that cannot be healed when its machine is none of the cluster. */
const fault = (id: string, machine = 'cp1'): OutstandingFault => ({
  id,
  fault: 'network-drop',
  targets: [machine],
  options: {},
  title: `${machine} is isolated`,
  run: 'r1',
  since: '2026-11-21T21:36:00.000Z',
  operator: { pid: 1, startTicks: '1', bootId: 'b', pidNamespace: 'n' },
});
const labels = (ran: readonly Repetition[]) => ran.map(({ scenario, repetition }) => `${scenario.name} ${repetition}`);

describe('a run of drills', () => {
  it('runs the repetitions in turn with derived seeds, stores and reports them', async () => {
    const { ran, parts } = makeParts();
    const ctx = recordingContext();
    const { report, directory, stopped } = await drill({ parts, repeat: 2, seed: 7, target: 'cp2' }, ctx);
    expect(labels(ran)).toEqual(['api-server-kill 1', 'etcd-kill 1', 'api-server-kill 2', 'etcd-kill 2']);
    expect(ran.map(({ seed }) => seed).slice(2)).toEqual([
      derivedSeed(7, 'api-server-kill', 2),
      derivedSeed(7, 'etcd-kill', 2),
    ]);
    expect(ran[0]?.named).toEqual(['cp2']);
    expect([report.verdict, report.seed, report.repeat, stopped]).toEqual(['pass', 7, 2, undefined]);
    expect(readdirSync(directory).sort()).toEqual([
      'api-server-kill-1.ndjson',
      'api-server-kill-2.ndjson',
      'etcd-kill-1.ndjson',
      'etcd-kill-2.ndjson',
      'junit.xml',
      'report.html',
      'report.json',
      'run.json',
    ]);
    expect((await findRun('latest')).manifest).toMatchObject({ outcome: 'done', seed: 7, cluster: spec.name });
    const codes = ctx.events
      .map(({ code }) => code)
      .filter((code) => code.startsWith('drill.') || code.startsWith('run.'));
    const each = ['drill.run.started', 'drill.run.finished'];
    expect(codes).toEqual([
      'run.started',
      'drill.started',
      ...each,
      ...each,
      ...each,
      ...each,
      'drill.finished',
      'run.finished',
    ]);
  });

  it('confirms the blast radius before any fault, and leaves nothing behind if declined', async () => {
    const { ran, parts } = makeParts();
    const confirm = vi.fn(async () => {
      throw new QuorateError('ABORTED', 'no');
    });
    await expect(drill({ parts, confirm, seed: 3 })).rejects.toMatchObject({ code: 'ABORTED' });
    expect(confirm).toHaveBeenCalledWith(
      expect.objectContaining({ quorum: '3 voters, quorum 2, tolerates 1 failure' }),
      3,
    );
    expect(ran).toEqual([]);
    await expect(findRun('latest')).rejects.toMatchObject({ code: 'DRILL_RUN_NOT_FOUND' });
  });

  it('is refused while faults remain, the cluster is unhealthy, or the cluster is locked', async () => {
    const { ran, parts } = makeParts();
    await expect(drill({ parts: { ...parts, observe: async () => sick } })).rejects.toMatchObject({
      code: 'DRILL_NOT_STEADY',
      hint: 'run: quorate health',
      message: expect.stringContaining('no answer'),
    });
    const machines = Object.fromEntries(spec.machines.map(({ name }) => [name, { name, state: 'absent' as const }]));
    const nothing: Seen = { ...sick, machines };
    await expect(drill({ parts: { ...parts, observe: async () => nothing } })).rejects.toMatchObject({
      code: 'DRILL_NOT_STEADY',
      hint: 'run: quorate up',
    });
    const inner = makeParts(async () => {
      await expect(drill({ parts })).rejects.toMatchObject({ code: 'LOCKED' });
    });
    expect((await drill({ parts: inner.parts })).report.verdict).toBe('pass');
    await openFaultJournal(spec.name).add(fault('1'));
    await expect(drill({ parts })).rejects.toMatchObject({
      code: 'DRILL_FAULTS_LEFT',
      hint: 'run: quorate drill heal',
    });
    expect(ran).toEqual([]);
  });

  it('refuses a named scenario beyond tolerance, and skips it in a family', async () => {
    const { ran, parts } = makeParts();
    const named = { parts, choice: { names: ['quorum-loss'] } };
    await expect(drill(named)).rejects.toMatchObject({ code: 'DRILL_BEYOND_TOLERANCE' });
    const { report } = await drill({ parts, choice: { families: ['etcd'] } });
    expect(report.scenarios.map(({ scenario, skipped }) => [scenario, skipped])).toEqual([
      ['etcd-kill', undefined],
      ['quorum-loss', 'this scenario causes more failures than any cluster tolerates; --beyond-tolerance runs it'],
    ]);
    await drill({ ...named, beyondTolerance: true });
    expect(labels(ran)).toEqual(['etcd-kill 1', 'quorum-loss 1']);
  });

  it.each([
    ['a named scenario needs another topology', { names: ['etcd-kill', 'zone-loss'] }, 'zone-loss'],
    ['the machines lack what a scenario of a group needs', { all: true }, 'api-server-kill'],
    ['a group has scenarios for another topology', { all: true, exclude: ['api-server-kill'] }, undefined],
  ])('passes only without a skip: %s', async (_case, choice, skipped) => {
    const whyNot: DrillDependencies['whyNot'] = async (_ctx, _tools, _observed, { name }) =>
      name === 'api-server-kill' ? 'cp1: nft is not installed' : undefined;
    const parts = { ...makeParts().parts, whyNot };
    const ctx = recordingContext();
    const { report, directory } = await drill({ parts, choice }, ctx);
    expect(report.verdict).toBe(skipped ? 'unknown' : 'pass');
    expect((await checkDrill('latest', { parts })).report.verdict).toBe(report.verdict);
    expect(/--exclude ([\w-]+)/.exec(JSON.stringify(ctx.events))?.[1]).toBe(skipped);
    const junit = readFileSync(join(directory, 'junit.xml'), 'utf8');
    expect(junit).toContain(`failures="0" errors="${skipped ? 1 : 0}"`);
    expect(junit.includes('<error message="skipped: ')).toBe(skipped !== undefined);
    expect(readFileSync(join(directory, 'report.html'), 'utf8')).toContain(
      `<h1>${skipped ? '1 of 2 drills did not run' : 'The drill passed'}</h1>`,
    );
  });

  it('is impossible when nothing is left that the cluster and its machines can do', async () => {
    const { parts } = makeParts();
    const whyNot = async () => 'no way to cut the power';
    await expect(
      drill({ parts: { ...parts, whyNot }, choice: { names: ['etcd-kill', 'zone-loss'] } }),
    ).rejects.toMatchObject({
      code: 'DRILL_IMPOSSIBLE',
      message: expect.stringMatching(/zone-loss: needs 3 zones.*\netcd-kill: no way to cut the power/),
    });
  });

  it('continues after a repetition that failed to run, once the cluster is healthy again', async () => {
    const { ran, parts } = makeParts(({ repetition, scenario }) => {
      if (scenario.name === 'etcd-kill' && repetition === 1) throw new Error('cp2 does not answer');
    });
    const { report, stopped } = await drill({ parts, repeat: 2 });
    expect([ran.length, stopped, report.verdict]).toEqual([4, undefined, 'unknown']);
    const failed = report.scenarios.flatMap(({ runs }) => runs).filter(({ error }) => error !== undefined);
    expect(failed.map(({ scenario, error, verdict }) => [scenario, error, verdict])).toEqual([
      ['etcd-kill', 'cp2 does not answer', 'unknown'],
    ]);
  });

  it('ends when the cluster does not come back, which is a failure', async () => {
    let isDown = false;
    const { ran, parts } = makeParts(() => {
      isDown = true;
      throw new Error('not recovered in 5 min');
    });
    const observe = async () => (isDown ? sick : healthy);
    const { report, stopped } = await drill({ parts: { ...parts, observe }, repeat: 3 });
    expect([ran.length, report.verdict]).toEqual([1, 'fail']);
    expect(stopped).toMatch(/^the cluster did not recover: .*no answer/);
    expect((await findRun('latest')).manifest).toMatchObject({ outcome: 'stopped', reason: stopped });
    expect((await checkDrill('latest', { parts })).report.verdict).toBe('fail');
  });

  it('ends when a fault cannot be healed', async () => {
    const { ran, parts } = makeParts(async () => {
      await openFaultJournal(spec.name).add(fault('1', 'cp9'));
      throw new Error('nft is gone');
    });
    const { stopped } = await drill({ parts });
    expect([ran.length, stopped]).toEqual([1, 'faults not healed: cp9 is isolated: cp9 is no longer in cluster.yaml']);
  });

  it('stops at the first repetition that does not pass, with --no-keep-going', async () => {
    const { ran, parts } = makeParts();
    const judgeRun: DrillDependencies['judgeRun'] = (_history, { name }) =>
      makeRun({ scenario: name, verdict: 'unknown' });
    const { stopped } = await drill({ parts: { ...parts, judgeRun }, keepGoing: false });
    expect([ran.length, stopped]).toEqual([1, 'api-server-kill #1 did not pass']);
  });

  it('leaves a report of what there is on Ctrl-C, and says that it was aborted', async () => {
    const ctx = recordingContext();
    const { ran, parts } = makeParts(({ repetition }) => {
      if (repetition < 2) return;
      ctx.abort.abort(new QuorateError('ABORTED', 'stopped on request (SIGINT)'));
      throw new QuorateError('ABORTED', 'stopped on request (SIGINT)');
    });
    await expect(drill({ parts, repeat: 3 }, ctx)).rejects.toMatchObject({ code: 'ABORTED' });
    expect(labels(ran)).toEqual(['api-server-kill 1', 'etcd-kill 1', 'api-server-kill 2']);
    const { manifest } = await findRun('latest');
    expect(manifest).toMatchObject({ outcome: 'aborted', reason: 'stopped on request (SIGINT)' });
    const report = await reportDrills([], { parts });
    expect(report.scenarios.map(({ verdict, runs }) => [verdict, runs.length])).toEqual([
      ['unknown', 2],
      ['pass', 1],
    ]);
    const notes = ctx.events.flatMap((event) => (event.code === 'note' ? [event.data.text] : []));
    expect(notes).toEqual([`3 repetitions stored: quorate drill report ${manifest.id}`]);
  });
});

describe('what drills put into the cluster', () => {
  it('is removed once, after the last repetition', async () => {
    const steps: string[] = [];
    const { parts } = makeParts(({ repetition }) => void steps.push(`repetition ${repetition}`));
    const removeWorkload = async () => void steps.push('removed');
    await drill({ parts: { ...parts, removeWorkload }, choice: { names: ['etcd-kill'] }, repeat: 2 });
    expect(steps).toEqual(['repetition 1', 'repetition 2', 'removed']);
  });

  it('is removed after Ctrl-C, too', async () => {
    const ctx = recordingContext();
    const { parts } = makeParts(() => ctx.abort.abort(new QuorateError('ABORTED', 'stopped on request (SIGINT)')));
    const removeWorkload = vi.fn<DrillDependencies['removeWorkload']>(async ({ signal }) => signal.throwIfAborted());
    await expect(drill({ parts: { ...parts, removeWorkload } }, ctx)).rejects.toMatchObject({ code: 'ABORTED' });
    await expect(removeWorkload.mock.results[0]?.value).resolves.toBeUndefined();
  });

  it('may stay with a warning, and the drills have passed all the same', async () => {
    const ctx = recordingContext();
    const { parts } = makeParts();
    const removeWorkload = async () => {
      throw new QuorateError('ETCD_UNAVAILABLE', 'no etcd member answers\n  cp1: no');
    };
    expect((await drill({ parts: { ...parts, removeWorkload } }, ctx)).report.verdict).toBe('pass');
    expect(ctx.events).toContainEqual(
      expect.objectContaining({
        code: 'warning',
        data: {
          text: 'namespace quorate-drill and the keys under /quorate-drill/ in etcd may remain: no etcd member answers; quorate drill heal removes them',
          isLeftUndone: true,
        },
      }),
    );
  });

  it('is left alone when somebody else has the cluster meanwhile: they may be drilling', async () => {
    const removeWorkload = vi.fn(async () => {});
    const signal = AbortSignal.abort(new QuorateError('LOCKED', 'cp1: another operator has taken the cluster over'));
    await removeWhatDrillsNeeded({ ...recordingContext(), signal }, {} as Fleet, { removeWorkload });
    expect(removeWorkload).not.toHaveBeenCalled();
  });
});

describe('stored runs', () => {
  it('are judged again from their histories, next to the original verdict', async () => {
    const { parts } = makeParts();
    await drill({ parts, seed: 1 });
    const judgeRun: DrillDependencies['judgeRun'] = (_history, { name }) => makeRun({ scenario: name }, 1);
    const today = { parts: { ...parts, judgeRun } };
    const check = await checkDrill('latest', today);
    expect([check.former, check.report.verdict, check.report.lost]).toEqual(['pass', 'fail', 2]);
    expect((await reportDrills(['latest'], today)).verdict).toBe('fail');
  });

  it('become one report, each of them once', async () => {
    const { parts } = makeParts();
    const first = await drill({ parts, choice: { names: ['etcd-kill'] } });
    const second = await drill({ parts });
    const ids = [first, second].flatMap(({ report }) => report.runs);
    const report = await reportDrills([...ids, 'latest'], { parts });
    expect(report.runs).toEqual(ids);
    expect(report.scenarios.map(({ scenario, runs }) => [scenario, runs.length])).toEqual([
      ['api-server-kill', 1],
      ['etcd-kill', 2],
    ]);
  });
});

describe('healing', () => {
  const options = (parts: Partial<DrillDependencies>) => ({
    parts,
    healthDeadlineMs: 5,
    drivers: () => createFakeDriver({ power: 'running', rules: [{ when: ['sh'], answer: {} }] }),
  });

  it('cleans up and reports cluster health even with nothing to heal', async () => {
    const removeWorkload = vi.fn();
    const { parts } = makeParts();
    const report = await healDrills(recordingContext(), spec, options({ ...parts, removeWorkload }));
    expect(report).toMatchObject({ healed: [], left: [], healthy: true });
    expect(removeWorkload).toHaveBeenCalledOnce();
  });

  it('heals the remaining journal entries when one fails, and reports that it is incomplete', async () => {
    const journal = openFaultJournal(spec.name);
    for (const left of [fault('1'), fault('2', 'cp9')]) await journal.add(left);
    const removeWorkload = vi.fn();
    const { parts } = makeParts();
    const ctx = recordingContext();
    const heal = () => healDrills(ctx, spec, options({ ...parts, removeWorkload }));
    expect(await heal()).toMatchObject({ healed: [fault('1')], left: [fault('2', 'cp9')], healthy: false });
    expect(ctx.events).toContainEqual(
      expect.objectContaining({
        code: 'warning',
        data: { text: 'faults not healed: cp9 is isolated: cp9 is no longer in cluster.yaml' },
      }),
    );
    expect(removeWorkload).toHaveBeenCalledOnce();
    await forgetMachineFaults(recordingContext(), spec.name, 'cp9');
    expect(await heal()).toMatchObject({ healed: [], left: [], healthy: true });
  });

  it('is not needed for a machine that is gone', async () => {
    await openFaultJournal(spec.name).add(fault('1'));
    await forgetMachineFaults(recordingContext(), spec.name, 'cp1');
    expect(await openFaultJournal(spec.name).list()).toEqual([]);
  });
});
