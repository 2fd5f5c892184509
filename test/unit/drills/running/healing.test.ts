// What is left of drills is undone, wherever it ended.
import { expect, it } from 'vitest';
import type { OutstandingFault } from '../../../../src/cluster/observe/drill-faults.ts';
import { healOutstanding } from '../../../../src/drills/running/healing.ts';
import type { DrillTools } from '../../../../src/drills/tools.ts';
import { createFleet } from '../../../../src/machines/fleet.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { makeToolbox } from '../../../helpers/toolbox.ts';

const spec = makeSpec({ workers: 1 });
const stopped: OutstandingFault = {
  id: 'r-1',
  fault: 'process-stop',
  targets: ['cp2'],
  options: { component: 'kube-apiserver' },
  title: 'kube-apiserver of cp2 is stopped and stays down',
  run: 'r',
  since: '2026-11-21T21:36:00.000Z',
  operator: { pid: 1, startTicks: '1', bootId: 'b', pidNamespace: 'n' },
};

/** A cluster whose machines are all off, as after a reboot of their host, and its journal. */
function afterReboot(faults: readonly OutstandingFault[]) {
  const driver = createFakeDriver({ power: 'stopped', rules: [{ when: ['sh'], answer: {} }] });
  const left = new Map(faults.map((fault) => [fault.id, fault]));
  const tools: DrillTools = {
    ...makeToolbox(spec, () => {
      throw new Error('not used');
    }),
    fleet: createFleet(spec, () => driver),
    store: { add: async () => {}, remove: async (id) => void left.delete(id), list: async () => [...left.values()] },
  };
  const running = () =>
    spec.machines.map(({ name }) => name).filter((name) => driver.inside(spec, name).power === 'running');
  return { driver, tools, left, running };
}

it('machines of this host that are off are started first, those too that a lost member needs', async () => {
  const { tools, left, running } = afterReboot([stopped]);
  expect(await healOutstanding(recordingContext(), tools)).toEqual({ healed: [stopped], failures: [] });
  expect([...left.keys()]).toEqual([]);
  expect(running()).toEqual(['cp1', 'cp2', 'cp3', 'w1']);
});

it('a machine that does not start is reported, and the others are still healed', async () => {
  const { driver, tools, running } = afterReboot([stopped]);
  driver.inside(spec, 'w1').failures.push({ operation: 'start', code: 'MACHINE_FAILED', message: 'w1 does not boot' });
  const ctx = recordingContext();
  expect(await healOutstanding(ctx, tools)).toEqual({ healed: [stopped], failures: [] });
  expect(running()).toEqual(['cp1', 'cp2', 'cp3']);
  expect(ctx.events.filter(({ code }) => code === 'warning')).toHaveLength(1);
});

it('no machine is started if there is nothing to heal: its owner may have stopped it', async () => {
  const { tools, running } = afterReboot([]);
  await healOutstanding(recordingContext(), tools);
  expect(running()).toEqual([]);
});
