import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { renderCheck } from '../../../src/cli/commands/drill/check.ts';
import { renderHealing } from '../../../src/cli/commands/drill/heal.ts';
import { exitCodeOf } from '../../../src/cli/commands/drill/options.ts';
import { blastRadiusLines, renderBlastRadius } from '../../../src/cli/commands/drill/radius.ts';
import { renderDrillResult } from '../../../src/cli/commands/drill/run.ts';
import { completionsFor } from '../../../src/cli/completion/candidates.ts';
import { buildProgram } from '../../../src/cli/program.ts';
import { finishedLine } from '../../../src/cli/render/finished.ts';
import { renderFrame } from '../../../src/cli/render/frame.ts';
import type { EventCode, EventData, QuorateEvent } from '../../../src/core/events.ts';
import { processIdentity } from '../../../src/core/processes/process.ts';
import { plainLine } from '../../../src/core/terminal/progress/lines.ts';
import { EMPTY_VIEW, reduceView } from '../../../src/core/terminal/progress/view.ts';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import { assembleReport } from '../../../src/drills/judging/assemble-report.ts';
import type { DrillRunReport, Verdict } from '../../../src/drills/judging/report-model.ts';
import { blastRadius, scenarioRadius } from '../../../src/drills/planning/blast-radius.ts';
import { exportReport } from '../../../src/drills/reports.ts';
import { createRun, type ManifestInput, type StoredRun, saveManifest } from '../../../src/drills/storage/store.ts';
import { recordingContext } from '../../helpers/context.ts';
import { makeRun, makeScenario, sumUp } from '../../helpers/drills/drill.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { useDirectory } from '../../helpers/system/directory.ts';
import { cli, fakeIo } from './harness.ts';

const dir = useDirectory('QUORATE_STATE_DIR');

const SCENARIO = makeScenario({ name: 'api-server-kill' });
const manifest: ManifestInput = {
  cluster: 'demo',
  profile: 'default',
  kubernetesVersion: 'v1.36.3',
  environment: '2 cores',
  seed: 7,
  repeat: 1,
  scenarios: [{ definition: SCENARIO, repetitions: [] }],
  startedAt: '2026-11-21T21:36:00.000Z',
  operator: { pid: 1, startTicks: '1', bootId: 'b', pidNamespace: 'n' },
};
const reportOf = ({ manifest: own }: StoredRun, verdict: Verdict) =>
  assembleReport([{ manifest: own, runs: [makeRun({ scenario: SCENARIO.name, verdict })] }], {
    scenarios: [SCENARIO],
    summarize: sumUp,
  });

/** A run whose repetitions ended without a history: their verdict is unknown. */
async function storeUnknown(): Promise<StoredRun> {
  const run = await createRun(manifest);
  const repetitions = [{ repetition: 1, seed: 1, history: 'api-server-kill-1.ndjson', error: 'cp2: no answer' }];
  const whole = { ...run.manifest, scenarios: [{ definition: SCENARIO, repetitions }] };
  await saveManifest({ ...run, manifest: whole });
  return { ...run, manifest: whole };
}

describe('an invalid drill command', () => {
  it.each([
    ['no scenario', ['run'], 'no scenario was selected'],
    ['an unknown scenario', ['run', 'no-such-drill'], 'unknown scenario "no-such-drill"'],
    ['zero repetitions', ['run', '--repeat', '0'], '"0" is not a number of repetitions'],
    ['an invalid seed', ['run', '--seed', '4294967296'], '"4294967296" is not a seed'],
    ['an unknown family', ['run', '--family', 'etcd,plumbing'], 'plumbing'],
    ['an unknown scenario to show', ['show', 'no-such-drill'], 'unknown scenario "no-such-drill"'],
    ['a missing run', ['check'], "missing required argument 'drill-run'"],
  ])('%s exits with 2 before anything is touched', async (_name, argv, text) => {
    const { exitCode, stdout, stderr } = await cli(['drill', ...argv]);
    expect([exitCode, stdout]).toEqual([2, '']);
    if (!argv.includes('--family')) expect(stderr).toContain(text);
  });

  it('reports a run that does not exist', async () => {
    const { exitCode, stdout } = await cli(['drill', 'report', '-o', 'json']);
    expect([exitCode, JSON.parse(stdout).error.code]).toEqual([3, 'DRILL_RUN_NOT_FOUND']);
  });
});

describe('quorate drill check and report', () => {
  it('exit with 9 for an unknown verdict, and print one document', async () => {
    const { manifest: own } = await storeUnknown();
    const check = await cli(['drill', 'check', 'latest', '-o', 'json']);
    const document = JSON.parse(check.stdout);
    expect([check.exitCode, document.kind, document.verdict, document.runs]).toEqual([
      9,
      'DrillReport',
      'unknown',
      [own.id],
    ]);
    expect(document.scenarios[0].runs[0]).toMatchObject({ error: 'cp2: no answer', verdict: 'unknown' });
  });

  it('omit a repetition that is still running, and say so', async () => {
    const run = await createRun({ ...manifest, repeat: 3, operator: await processIdentity(process.pid) });
    const repetitions = [1, 2].map((repetition) => ({
      repetition,
      seed: 1,
      history: `api-server-kill-${repetition}.ndjson`,
    }));
    await saveManifest({ ...run, manifest: { ...run.manifest, scenarios: [{ definition: SCENARIO, repetitions }] } });
    const { stdout } = await cli(['drill', 'report', '-o', 'json']);
    const { incomplete, scenarios } = JSON.parse(stdout);
    expect(incomplete).toEqual(['still running: 1 of 3 repetitions']);
    expect(scenarios[0].runs.map(({ repetition, error }: DrillRunReport) => [repetition, error])).toEqual([
      [1, `${join(run.directory, 'api-server-kill-1.ndjson')} does not exist`],
    ]);
    const { stdout: text } = await cli(['drill', 'report', '--no-color']);
    expect(text).toContain('! still running: 1 of 3 repetitions');
  });

  it('write HTML and JUnit where they are wanted', async () => {
    await storeUnknown();
    const files = { html: join(dir, 'out.html'), junit: join(dir, 'out.xml') };
    const { exitCode } = await cli([
      'drill',
      'report',
      '--cluster',
      'demo',
      '--html',
      files.html,
      '--junit',
      files.junit,
    ]);
    expect(exitCode).toBe(9);
    expect(readFileSync(files.html, 'utf8')).toMatch(/<!doctype html>/i);
    expect(readFileSync(files.junit, 'utf8')).toContain('<testsuites');
  });
});

describe('a report that cannot be written', () => {
  it.each([
    ['--html', '/nonexistent/x.html', 'the directory does not exist', 'create it first: mkdir -p /nonexistent'],
    ['--junit', tmpdir(), 'the path is a directory', 'choose a writable path'],
    ['--html', '', 'not a file name', 'choose a writable path'],
    ['--junit', '/dev/null/x.xml', 'a path component is not a directory', 'choose a writable path'],
  ])('fails %s %s before any prompt or fault', async (option, path, reason, hint) => {
    for (const argv of [['run', 'api-server-kill', '--yes'], ['report']]) {
      const { exitCode, stdout } = await cli(['drill', ...argv, option, path, '-o', 'json']);
      const { error } = JSON.parse(stdout);
      expect([exitCode, error.code, error.hint]).toEqual([2, 'USAGE', hint]);
      expect(error.message).toBe(`${option}: cannot write ${path || '""'}: ${reason}`);
    }
  });

  it('is a warning once the drill is over, with the command to write the report again', async () => {
    const run = await createRun(manifest);
    const { events, emit } = recordingContext();
    const lost = join(dir, 'gone', 'x.html');
    const junit = join(dir, 'out.xml');
    await exportReport({ emit }, reportOf(run, 'pass'), { html: lost, junit });
    expect(events).toMatchObject([{ code: 'warning', data: { text: expect.stringContaining('report not written') } }]);
    expect(JSON.stringify(events)).toContain(`try: quorate drill report ${run.manifest.id} --html FILE`);
    expect(readFileSync(junit, 'utf8')).toContain('<testsuites');
  });
});

describe('quorate drill list', () => {
  it('lists the families and suites that are asked for', async () => {
    const listed = async (...argv: string[]) => {
      const { stdout } = await cli(['drill', 'list', '-o', 'json', ...argv]);
      return JSON.parse(stdout).scenarios as readonly { readonly family: string; readonly tags: readonly string[] }[];
    };
    const all = await listed();
    const etcd = all.filter(({ family }) => family === 'etcd');
    expect(await listed('--family', 'etcd')).toEqual(etcd);
    expect(await listed('--suite', 'ci')).toEqual(all.filter(({ tags }) => tags.includes('ci')));
    const { exitCode, stderr } = await cli(['drill', 'list', '--family', 'plumbing']);
    expect([exitCode, stderr]).toEqual([2, expect.stringContaining('unknown family "plumbing"')]);
  });
});

describe('quorate drill report of one cluster', () => {
  it('shows the newest run of that cluster, whatever was drilled since', async () => {
    const file = join(dir, 'other.yaml');
    await cli(['init', '--name', 'other', '-f', file]);
    const { manifest: own } = await createRun({
      ...manifest,
      cluster: 'other',
      startedAt: '2026-11-20T00:00:00.000Z',
    });
    const { manifest: newer } = await storeUnknown();
    const runsOf = async (...argv: string[]) => {
      const { stdout } = await cli(['drill', 'report', '-o', 'json', ...argv]);
      return JSON.parse(stdout).runs;
    };
    expect(await runsOf('-f', file)).toEqual([own.id]);
    expect(await runsOf('--cluster', 'other')).toEqual([own.id]);
    expect(await runsOf()).toEqual([newer.id]);
  });
});

describe('results of drills', () => {
  it('have an exit code for each verdict', () => {
    expect((['pass', 'fail', 'unknown'] as const).map(exitCodeOf)).toEqual([0, 8, 9]);
  });

  it('show the possible impact before the confirmatione it is asked for', () => {
    const radius = blastRadius(
      makeSpec(),
      [
        SCENARIO,
        makeScenario({
          name: 'etcd-kill',
          faults: [
            { fault: 'process-kill', target: { pick: 'leader', of: 'etcd' }, atMs: 0, options: { component: 'etcd' } },
          ],
        }),
      ],
      5,
    );
    expect(renderBlastRadius(radius, 7, PLAIN_THEME)).toMatchInlineSnapshot(`
      "cluster demo: 3 voters, quorum 2, tolerates 1 failure; at the worst moment it tolerates 0 more failures
        api-server-kill  Title of api-server-kill
            hits one of cp1, cp2, cp3
            takes down no etcd member: then it tolerates 1 more failure
            clients: new connections are served again: at most 3.0 s
        etcd-kill  Title of etcd-kill
            hits the etcd leader: one of cp1, cp2, cp3
            takes down 1 etcd member at once: then it tolerates 0 more failures
            clients: new connections are served again: at most 3.0 s
      2 scenarios, 5 times each, seed 7: at least 1 min 45 s, at most 10 min 5 s, plus recovery time"
    `);
    const many = blastRadius(
      makeSpec(),
      ['a', 'b', 'c', 'd', 'e'].map((name) => makeScenario({ name, beyondTolerance: name === 'e' })),
      1,
    );
    expect(renderBlastRadius(many, 7, PLAIN_THEME)).toMatchInlineSnapshot(`
      "cluster demo: 3 voters, quorum 2, tolerates 1 failure; at the worst moment it tolerates 1 more failure
        a  Title of a
        b  Title of b
        c  Title of c
        d  Title of d
        e  Title of e  beyond tolerance
      5 scenarios, once, seed 7: at least 55.0 s, at most 5 min 5 s, plus recovery time"
    `);
  });

  it('say what is done before a drill begins', () => {
    const lines = blastRadiusLines(scenarioRadius(makeSpec(), { ...SCENARIO, prepare: 'gather-roles' }), PLAIN_THEME);
    expect(lines[0]).toBe(
      'before it starts, kube-scheduler and kube-controller-manager on the other control planes are frozen for a few seconds, and restarted if they were the leader',
    );
  });

  it('say when a verdict has changed, and why not everything was run', async () => {
    const run = await createRun(manifest);
    const report = reportOf(run, 'fail');
    expect(renderCheck({ report, former: 'pass' }, PLAIN_THEME)).toContain('the verdict was pass, and is fail now');
    expect(renderCheck({ report, former: 'fail' }, PLAIN_THEME)).not.toContain('the verdict was');
    const text = renderDrillResult({ report, directory: '/d', stopped: 'the cluster did not come back' }, PLAIN_THEME);
    expect(text).toContain('! not all scenarios ran: the cluster did not come back');
    expect(text).toContain(`show this again: quorate drill report ${run.manifest.id}; files: /d`);
  });

  it('say what was healed', () => {
    const healthy = { cluster: 'demo', healed: [], left: [], healthy: true, conditions: [] };
    expect(renderHealing(healthy, PLAIN_THEME)).toBe('no drill faults remain\ncluster demo is healthy');
  });
});

const at = <C extends EventCode>(t: number, code: C, data: EventData[C]) => ({ t, code, data }) as QuorateEvent;
const place = { scenario: 'api-server-kill', repetition: 2 };
const EVENTS: readonly QuorateEvent[] = [
  at(0, 'drill.started', { run: 'r1', cluster: 'demo', scenarios: 6, repeat: 5, total: 30, seed: 7 }),
  at(0, 'drill.run.started', {
    ...place,
    title: 'One API server is killed',
    repeat: 5,
    position: 7,
    total: 30,
    seed: 1,
  }),
  at(5_000, 'drill.fault', {
    ...place,
    fault: 'process-kill',
    title: 'kube-apiserver of cp2 gets SIGKILL',
    targets: ['cp2'],
    phase: 'injected',
  }),
  at(5_100, 'machine.changed', { machine: 'cp2', state: 'stopped' }),
  at(6_000, 'drill.progress', {
    ...place,
    operations: 1204,
    failed: 3,
    silent: [{ series: 'api-write-new', sinceMs: 800 }],
  }),
  at(20_000, 'drill.run.finished', { ...place, verdict: 'pass', durationMs: 20_000 }),
];
const viewAt = (t: number) => EVENTS.filter((event) => event.t <= t).reduce(reduceView, EMPTY_VIEW);

describe('a drill while it runs', () => {
  it('is two lines: where it stands and what is being done, and what clients see', () => {
    expect(renderFrame(viewAt(6_000), 7_000, PLAIN_THEME).join('\n')).toMatchInlineSnapshot(`
      "⠋ api-server-kill 2/5, 7 of 30  injected: kube-apiserver of cp2 gets SIGKILL · 7s
          1204 operations, 3 failed; api-write-new has been failing for 800 ms"
    `);
    expect(renderFrame(viewAt(20_000), 20_000, PLAIN_THEME)).toEqual([]);
  });

  it('is a line for each repetition and each fault in a log, and one for the run on a terminal', () => {
    const lines = EVENTS.map((event, index) => {
      const before = EVENTS.slice(0, index).reduce(reduceView, EMPTY_VIEW);
      return [plainLine(event, before, PLAIN_THEME, false), finishedLine(event, before, PLAIN_THEME, false)];
    });
    expect(lines.flatMap(([plain]) => plain ?? []).join('\n')).toMatchInlineSnapshot(`
      "run r1: 30 repetitions of 6 scenarios, seed 7
      api-server-kill 2/5, 7 of 30: One API server is killed
        injected: kube-apiserver of cp2 gets SIGKILL"
    `);
    expect(lines.flatMap(([, pretty]) => pretty ?? []).join('\n')).toMatchInlineSnapshot(
      `"· run r1: 30 repetitions of 6 scenarios, seed 7"`,
    );
  });
});

describe('completion', async () => {
  const program = await buildProgram({ io: fakeIo().io, exitCode: 0 }, 'all');

  it('looks up scenarios, runs and machines where they are wanted', () => {
    const wants = (...before: string[]) => completionsFor(program, ['drill', ...before], '').wants;
    expect(wants('show')).toBe('scenarios');
    expect(wants('run', 'api-server-kill')).toBe('scenarios');
    expect(wants('run', '--exclude')).toBe('scenarios');
    expect(wants('run', '--target')).toBe('machines');
    expect(wants('report', 'r1')).toBe('drill-runs');
    expect(wants('run', '--html')).toBe('files');
  });

  it('knows the stored runs', async () => {
    const { manifest: own } = await createRun(manifest);
    const { stdout } = await cli(['__complete', '--', 'drill', 'check', '']);
    expect(stdout.trim().split('\n')).toEqual(['latest', own.id]);
  });
});
