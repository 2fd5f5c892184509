// Each read of a command fails in turn, on simulated hosts with a simulated API.

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { enterStage } from '../../../../bench/growth/players.ts';
import { growthSpec } from '../../../../bench/growth/spec.ts';
import { setStage } from '../../../../bench/growth/stage.ts';
import type { ChangeOptions, ChangeReport } from '../../../../src/change/engine/change-cluster.ts';
import type { PlanReport } from '../../../../src/change/engine/plan.ts';
import { Evidence } from '../../../../src/change/plan/irreversible.ts';
import { health } from '../../../../src/cli/commands/health.ts';
import { replaceMachine } from '../../../../src/cli/commands/machine/replace.ts';
import { resetMachine } from '../../../../src/cli/commands/reset.ts';
import { plan } from '../../../../src/cli/operations/plan.ts';
import { up } from '../../../../src/cli/operations/up.ts';
import type { Context } from '../../../../src/core/context.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import type { MachineDriver } from '../../../../src/machines/machine.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { directTransport } from '../../../helpers/api/kube-server.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { loopbackNetwork } from '../../../helpers/system/loopback.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';

skipPauses(60);
// The cache is empty, and a real pull would compile Kubernetes.
vi.mock('../../../../src/artifacts/pull.ts', () => ({ pullArtifacts: async () => [] }));
// Nothing on these hosts restarts.
vi.mock('../../../../src/change/machine/await-node.ts', () => ({ waitUntilHealthy: async () => {} }));
// The last checks of a change decide no step, and the case `health` loses each of their reads.
vi.mock(import('../../../../src/cluster/health/await-healthy.ts'), async (original) => ({
  ...(await original()),
  confirmHealth: async (_ctx, _fleet, health) => health,
}));
vi.mock(import('../../../../src/cluster/kube/transport.ts'), async (original) => ({
  ...(await original()),
  createTransport: async () => directTransport(answer),
}));

const SEED = 59;
const LOST = 'the read was lost';
const built = growthSpec(5, loopbackNetwork());
/** A worker leaves, which needs early phases and late ones. */
const edited: ClusterSpec = {
  ...built,
  machines: built.machines.slice(0, -1),
};

type Answer = Parameters<typeof directTransport>[0];

let directory = '';
let close = async () => {};
let answer: Answer;
let isLost = (_read: string) => false;
/** The command that has not returned yet. */
let running: { readonly loss: object; readonly ctx: ReturnType<typeof recordingContext> } | undefined;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'quorate-unread-'));
  vi.stubEnv('QUORATE_CACHE_DIR', directory);
  close = await setStage(built, directory, (healthy) => {
    answer = losingReads(healthy);
    return answer;
  });
});

// A command that hangs keeps its lock, which must not fail the other cases.
beforeEach(async () => {
  vi.stubEnv('QUORATE_RUNTIME_DIR', await mkdtemp(join(directory, 'run-')));
});

afterEach(() => {
  if (running === undefined) return;
  const { loss, ctx } = running;
  running = undefined;
  const lastEvents = ctx.events.slice(-4).map(({ code, data }) => `${code} ${JSON.stringify(data).slice(0, 200)}`);
  const waitsFor = process.getActiveResourcesInfo();
  ctx.abort.abort();
  throw new Error(`the command did not return: ${JSON.stringify({ loss, waitsFor, lastEvents })}`);
});

function losingReads(healthy: Answer): Answer {
  return (request) => {
    const { method, path, query } = request;
    if (method !== 'GET') return healthy(request);
    const selector = `${query.get('labelSelector') ?? ''}${query.get('fieldSelector') ?? ''}`;
    // One loop lists quorate's objects of each kind.
    if (isLost(selector.endsWith('managed-by=quorate') ? selector : `${path} ${selector}`))
      return { status: 500, body: { kind: 'Status', message: LOST } };
    return healthy(request);
  };
}

afterAll(async () => {
  await close();
  vi.unstubAllEnvs();
  await rm(directory, { recursive: true, force: true });
});

/** Commands without an answer of their own succeed. */
async function hosts(ctx: Context): Promise<MachineDriver> {
  const { driver } = await enterStage(ctx, directory, 0);
  for (const { name } of built.machines)
    driver
      .inside(built, name)
      .rules.push(
        { when: ({ argv }) => argv[0] === 'systemctl', answer: {} },
        { when: ({ argv }) => argv[3] === 'keep-last-good', answer: ({ argv }) => ({ stdout: argv[4] }) },
      );
  const machine: MachineDriver['machine'] = (spec, wanted) => {
    const real = driver.machine(spec, wanted);
    const read = (what: string | undefined) => {
      if (what && isLost(`${wanted.name} ${what}`)) throw new QuorateError('MACHINE_UNREACHABLE', LOST);
    };
    const kindOf = (argv: readonly string[]) =>
      ({ facts: 'facts', 'etcd-status': 'status' })[argv[3] ?? ''] ??
      ['list', 'status', 'services'].find((word) => argv.includes(word));
    return {
      ...real,
      exec: async (own, argv, options) => read(kindOf(argv)) ?? real.exec(own, argv, options),
      readFile: async (own, path) => read(path) ?? real.readFile(own, path),
    };
  };
  return { ...driver, machine };
}

interface Outcome {
  /** Every step that was shown for confirmation. */
  readonly planned: readonly string[];
  readonly ran: readonly string[];
  /** The command's result admits a gap, or the command failed. */
  readonly isPartial: boolean;
  /** Errors, warnings and reasons. */
  readonly said: string;
}

const idsOf = ({ phases }: PlanReport) => phases.flatMap(({ id, steps }) => steps.map((step) => `${id} ${step.id}`));

async function outcomeOf(
  command: (ctx: Context, options: ChangeOptions) => Promise<string[]>,
  loss: object = {},
): Promise<Outcome> {
  const ctx = recordingContext();
  running = { loss, ctx };
  const driver = await hosts(ctx);
  const planned: string[] = [];
  const confirm = async (report: PlanReport) => void planned.push(...idsOf(report));
  const gaps = await command(ctx, { drivers: () => driver, confirm }).catch((error: unknown) => {
    if (error instanceof QuorateError) return [error.message];
    throw error;
  });
  // The next case owns the shared state.
  ctx.signal.throwIfAborted();
  running = undefined;
  const ran = ctx.events.flatMap(({ code, data }) => (code === 'step.started' ? `${data.phase} ${data.step}` : []));
  return { planned, ran, isPartial: gaps.length > 0, said: gaps.join('\n') };
}

const gapsOf = ({ skipped }: ChangeReport) => skipped.map(({ name, reason }) => `${name}: ${reason}`);
const stock = async () => ({ official: 0, built: 0, fromBundle: 0, notCached: 0 });

const COMMANDS: Readonly<Record<string, Parameters<typeof outcomeOf>[0]>> = {
  plan: async (ctx, options) => {
    const report = await plan(ctx, edited, options);
    await options.confirm?.(report, new Evidence());
    return report.skipped.map(({ reason }) => reason).concat(report.incomplete ?? []);
  },
  up: async (ctx, options) => gapsOf(await up(ctx, edited, { ...options, stock })),
  'machine replace': async (ctx, options) => gapsOf(await replaceMachine(ctx, built, 'worker2', options)),
  reset: async (ctx, options) => gapsOf(await resetMachine(ctx, built, 'worker2', options)),
  health: async (ctx, options) => {
    const { healthy, conditions } = await health(ctx, built, options);
    return healthy ? [] : conditions.flatMap(({ state, detail }) => (state === 'ok' ? [] : detail));
  },
};

/** What wipes a machine, or removes something from the cluster. */
const DELETION = /wipe|leave-etcd|\/node$|retire|delete|remove/;

describe.each(Object.entries(COMMANDS))('%s', { timeout: 600_000 }, (name, command) => {
  it('gives the right result, or says what it could not read', async ({ annotate }) => {
    const reads = new Map<string, number>();
    isLost = (read) => !reads.set(read, (reads.get(read) ?? 0) + 1);
    const whole = await outcomeOf(command);
    expect({ said: whole.said, hasSteps: whole.planned.length > 0 }).toEqual({ said: '', hasSteps: name !== 'health' });
    const draws = await fc.sample(fc.tuple(fc.nat(), fc.constantFrom(1, 2, 4, Infinity)), {
      seed: SEED,
      numRuns: reads.size,
    });
    let partial = 0;
    for (const [index, [lost, total]] of [...reads].sort().entries()) {
      const [draw = 0, times = 1] = draws[index] ?? [];
      const from = draw % total;
      let seen = 0;
      isLost = (read) => read === lost && seen++ >= from && seen - from <= times;
      const { planned, ran, isPartial, said } = await outcomeOf(command, { lost, from, times });
      const about = { lost, from, times, said };
      const invented = [...planned, ...ran].filter((id) => DELETION.test(id) && !whole.planned.includes(id));
      const unconfirmed = ran.filter((id) => DELETION.test(id) && !planned.includes(id));
      expect({ ...about, invented, unconfirmed }).toEqual({ ...about, invented: [], unconfirmed: [] });
      if (isPartial) {
        partial++;
        expect({
          ...about,
          isNamed: /the read was lost|HTTP 500|unreachable|no API server is ready/.test(said),
        }).toEqual({ ...about, isNamed: true });
      } else {
        const left = (all: readonly string[], some: readonly string[]) => all.filter((id) => !some.includes(id));
        const missing = [...left(whole.planned, planned), ...left(whole.ran, ran)];
        expect({ ...about, missing, more: left(planned, whole.planned) }).toEqual({ ...about, missing: [], more: [] });
      }
    }
    expect(partial).toBeGreaterThan(0);
    await annotate(`${reads.size} reads failed in turn; ${partial} runs said so, and the others were right`);
  });
});
