import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { watchLateMachines } from '../../../../src/cluster/observe/late-machines.ts';
import type { Observation } from '../../../../src/cluster/observed.ts';
import { statusReport } from '../../../../src/cluster/status/status.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { createFleet } from '../../../../src/machines/fleet.ts';
import { machineFromExec } from '../../../../src/machines/remote-files.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const spec = makeSpec();
const { machines } = await healthyCluster(spec);
const members = spec.machines.slice(0, 3).map(({ name, address }, index) => ({
  ...{ ID: index + 1, name },
  ...{ peerURLs: [`https://${address}:2380`], clientURLs: [`https://${address}:2379`] },
}));
const statuses = [2, 3].map((id) => ({ Status: { header: { member_id: id }, leader: 2 } }));

function watch() {
  const commands: string[] = [];
  const answer = (line: string) =>
    line.includes('member list') ? { members } : line.includes('alarm') ? {} : statuses;
  const fleet = createFleet(spec, (kind) => ({
    kind,
    machine: (_spec, machine) => ({
      ...machineFromExec(() => expect.fail(), machine),
      exec: async (_ctx, argv) => {
        commands.push(argv.join(' '));
        const stdout = JSON.stringify(answer(argv.join(' ')));
        return {
          machine: machine.name,
          argv,
          stdout,
          stderr: '',
          exitCode: 0,
          signal: null,
          timedOut: false,
          durationMs: 0,
        };
      },
    }),
  }));
  let show: (observed: Observation) => void = () => {};
  const shown = new Promise<Observation>((resolve) => {
    show = resolve;
  });
  const onMachine = watchLateMachines(silentContext(), fleet, show);
  const answerAllBut = (...names: readonly string[]) => {
    for (const machine of Object.values(machines)) if (!names.includes(machine.name)) onMachine(machine);
  };
  return { commands, shown, onMachine, answerAllBut };
}

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }));
afterEach(() => void vi.useRealTimers());

it('shows the quorum while a machine has not answered', async () => {
  const { shown, answerAllBut } = watch();
  answerAllBut('cp1');
  vi.runOnlyPendingTimers();
  const { quorum, machines: rows } = statusReport(spec, await shown);
  expect(quorum).toMatchObject({ up: 2, voters: 3, survives: 0 });
  expect(rows.filter(({ state }) => state !== 'running')).toMatchObject([{ name: 'cp1', state: 'unreachable' }]);
});

it('does not wait for the member of a machine that is off', async () => {
  const { shown, commands, onMachine, answerAllBut } = watch();
  onMachine({ name: 'cp1', state: 'stopped' });
  answerAllBut('cp1');
  await shown;
  expect(members.map(({ clientURLs }) => commands.join().includes(clientURLs.join()))).toEqual([false, true, true]);
});

it.each([[[]], [['cp2', 'cp3', 'w1']]])('starts nothing when all have answered, or most have not: %j', (late) => {
  const { answerAllBut } = watch();
  answerAllBut(...late);
  expect(vi.getTimerCount()).toBe(0);
});
