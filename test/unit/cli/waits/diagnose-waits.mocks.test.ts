// `diagnose` waits once for a peer that does not respond, and for all such peers at the same time.

import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { probeApiServer } from '../../../../src/cluster/kube/probe.ts';
import { inspectMachine } from '../../../../src/cluster/machines/machine-facts.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import { EventBus } from '../../../../src/core/events.ts';
import { sleep } from '../../../../src/core/time/wait.ts';
import { diagnose } from '../../../../src/diagnosis/diagnose.ts';
import type { Machine, MachineDriver } from '../../../../src/machines/machine.ts';
import { machineFromExec } from '../../../../src/machines/remote-files.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

vi.mock('../../../../src/cluster/kube/probe.ts', { spy: true });
vi.mock('../../../../src/cluster/machines/machine-facts.ts', { spy: true });
vi.mock('../../../../src/core/time/wait.ts', { spy: true });

useDirectory('QUORATE_RUNTIME_DIR', 'QUORATE_STATE_DIR', 'QUORATE_CACHE_DIR');
beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }));
afterEach(() => void vi.useRealTimers());

const spec = makeSpec();
const healthy = await healthyCluster(spec);
const MEMBERS = spec.machines.slice(0, 3).map(({ name, address }, index) => ({
  ID: index + 1,
  name,
  peerURLs: [`https://${address}:2380`],
  clientURLs: [`https://${address}:2379`],
}));
const TIMEOUT_MS = 5_000;

type Request = 'list' | 'own list' | 'own status' | 'all statuses' | 'peer port';

function requestOf(argv: readonly string[]): Request | undefined {
  if (argv.includes('member')) return argv.includes('--consistency=s') ? 'own list' : 'list';
  if (argv.includes('status')) return 'own status';
  if (argv.includes('etcd-status')) return 'all statuses';
  return argv.includes('peer-members') ? 'peer port' : undefined;
}

interface Trace {
  /** The requests that waited for their timeout. Those of one round overlap. */
  readonly rounds: string[][];
  readonly inspected: string[];
  readonly progress: string[];
}

/** `hung`: members that respond to nothing. `dead`: machines. */
async function trace(hung: readonly string[], dead: readonly string[] = []): Promise<Trace> {
  const seen: Trace = { rounds: [], inspected: [], progress: [] };
  const up = MEMBERS.filter(({ name }) => ![...hung, ...dead].includes(name));
  const leader = up.length > 1 ? up[0]?.ID : 0;
  let waiting = 0;
  const timeOut = async (what: string): Promise<void> => {
    if (waiting++ === 0) seen.rounds.push([]);
    seen.rounds.at(-1)?.push(what);
    await new Promise((resolve) => setTimeout(resolve, TIMEOUT_MS));
    waiting--;
  };
  const respond = async (name: string, request: Request): Promise<unknown> => {
    if (hung.includes(name) || (request === 'list' && leader === 0)) return timeOut(`${name} ${request}`);
    if (request === 'all statuses' && hung.length > 0) await timeOut(`${name} ${request}`);
    if (request.endsWith('list')) return { members: MEMBERS };
    const asked = up.filter((one) => request === 'all statuses' || one.name === name);
    return asked.map(({ ID }) => ({ Status: { header: { member_id: ID }, leader } }));
  };
  const logins = new Map<string, Promise<void>>();
  const logIn = async (name: string): Promise<never> => {
    if (!logins.has(name))
      logins.set(
        name,
        timeOut(`${name} login`).finally(() => logins.delete(name)),
      );
    await logins.get(name);
    throw new QuorateError('MACHINE_UNREACHABLE', 'no login');
  };
  const machine: MachineDriver['machine'] = (_spec, wanted): Machine => ({
    ...machineFromExec(() => expect.fail(), wanted),
    readFile: async () => undefined,
    exec: async (_ctx, argv, options) => {
      // The readings of a machine share one login.
      if (dead.includes(wanted.name)) await logIn(wanted.name);
      const request = requestOf(argv);
      const stdout = JSON.stringify(request && (await respond(wanted.name, request))) ?? '';
      if (stdout === '' && !options?.allowFailure) throw new QuorateError('COMMAND_FAILED', 'deadline exceeded');
      const exitCode = stdout === '' ? 1 : 0;
      return { machine: wanted.name, argv, stdout, stderr: '', exitCode, signal: null, timedOut: false, durationMs: 0 };
    },
  });
  vi.mocked(sleep).mockImplementation((ms) => new Promise((resolve) => setTimeout(resolve, ms)));
  vi.mocked(probeApiServer).mockReset().mockResolvedValue({ ready: false });
  vi.mocked(inspectMachine)
    .mockReset()
    .mockImplementation(async (_ctx, { name }) => {
      seen.inspected.push(name);
      if (!dead.includes(name)) return { facts: healthy.machines[name]?.facts ?? expect.fail() };
      return logIn(name);
    });
  const bus = new EventBus();
  bus.subscribe(({ code, data }) => {
    if (code === 'condition.changed' && data.state === 'running') seen.progress.push(data.detail ?? data.condition);
  });
  let isOver = false;
  const drivers = (kind: MachineDriver['kind']): MachineDriver => ({ kind, machine });
  const running = diagnose({ ...silentContext(), emit: bus.emit }, spec, { drivers }).finally(() => {
    isOver = true;
  });
  // Between the facts and the first probe, files of this host are read. That takes no time on the test's clock.
  const readsFiles = () =>
    vi.mocked(inspectMachine).mock.settledResults.every(({ type }) => type !== 'incomplete') &&
    vi.mocked(probeApiServer).mock.calls.length === 0;
  while (!isOver) {
    await new Promise(setImmediate);
    if (!readsFiles()) await vi.advanceTimersToNextTimerAsync();
  }
  await running;
  return seen;
}

it.each([[['cp1']], [['cp3']], [['cp2', 'cp3']], [['cp1', 'cp2']]])('hung members cost one wait: %j', async (hung) => {
  const { rounds } = await trace(hung);
  expect(rounds).toHaveLength(1);
  expect(rounds[0]).toEqual([...new Set(rounds[0])]);
});

it('asks etcd again if no member confirms the lost quorum, because all may only be slow', async () => {
  const { rounds } = await trace(['cp1', 'cp2', 'cp3']);
  expect(rounds.flat().filter((request) => request === 'cp1 list')).toHaveLength(3);
});

it('tries dead machines once, and names them while it waits', async () => {
  const { rounds, inspected, progress } = await trace([], ['cp1', 'cp2']);
  // The first list was asked for beside the facts, which then showed that two of its machines are dead.
  expect(rounds.map((round) => round.sort())).toEqual([['cp1 login', 'cp2 login', 'cp3 list', 'cp3 list']]);
  expect(inspected.filter((name) => name === 'w1')).toHaveLength(1);
  expect(progress[0]).toBe('machines are inspected');
  expect(progress.slice(-4)).toEqual([
    'no response yet from cp2',
    'etcd and the API are queried',
    'the network and add-ons are probed',
    'paths, logs and host settings are examined',
  ]);
});
