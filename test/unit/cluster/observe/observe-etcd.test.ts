import { expect, it } from 'vitest';
import { observeEtcd } from '../../../../src/cluster/observe/observe-etcd.ts';
import { readAhead } from '../../../../src/cluster/observe/read-ahead.ts';
import type { Observation, ObservedMachine } from '../../../../src/cluster/observed.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { isPresent } from '../../../../src/core/reading.ts';
import { sharing } from '../../../../src/core/sharing.ts';
import { createFleet } from '../../../../src/machines/fleet.ts';
import { controlPlanes } from '../../../../src/spec/types.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import type { FakeAnswer, FakeCommand } from '../../../helpers/fake-machines/fake-machine.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { makeFacts } from '../../node/helpers.ts';

const spec = makeSpec({ workers: 2 });
const MEMBERS = JSON.stringify({
  members: controlPlanes(spec).map(({ name, address }, at) => ({
    ID: String(at + 1),
    name,
    peerURLs: [`https://${address}:2380`],
  })),
});

type States = Readonly<Record<string, ObservedMachine['state']>>;

const needsQuorum = ({ argv }: FakeCommand): boolean => argv.includes('member') && !argv.includes('--consistency=s');

/** Observes a cluster whose members have no leader until `failures` readings have timed out. */
async function observeWith(states: States, failures: number, isAhead = false) {
  let timeouts = 0;
  const answer = (command: FakeCommand): FakeAnswer => {
    if (needsQuorum(command) && timeouts < failures) {
      timeouts += 1;
      return { exitCode: 1, stderr: 'Error: context deadline exceeded' };
    }
    if (command.argv.includes('member')) return { stdout: MEMBERS };
    if (!command.argv.includes('endpoint')) return {};
    return {
      stdout: JSON.stringify([{ Status: { header: { member_id: '3' }, leader: timeouts < failures ? '0' : '3' } }]),
    };
  };
  const driver = createFakeDriver({ power: 'running', rules: [{ when: () => true, answer }] });
  for (const name of Object.keys(states)) driver.inside(spec, name).power = 'stopped';
  const fleet = createFleet(spec, () => driver);
  const facts = makeFacts({ hasEtcdData: true, running: ['etcd'] });
  const machines: Observation['machines'] = Object.fromEntries(
    spec.machines.map(({ name }) => [
      name,
      states[name] ? { name, state: states[name] } : { name, state: 'running', facts },
    ]),
  );
  const etcd = await sharing(silentContext(), async (ctx) => {
    const ahead = isAhead ? readAhead(ctx, fleet) : undefined;
    await Promise.allSettled([ahead?.etcd()]);
    return observeEtcd(ctx, fleet, machines, { acceptsLostQuorum: true, ahead });
  });
  return { isRead: isPresent(etcd), timeouts };
}

it('waits for no timeout if two of three members are off', async () => {
  expect(await observeWith({ cp1: 'stopped', cp2: 'stopped' }, Infinity)).toEqual({ isRead: false, timeouts: 0 });
});

it('takes unreachable members for running ones, and waits for one timeout', async () => {
  const states: States = { cp1: 'unreachable', cp2: 'unreachable' };
  expect(await observeWith(states, Infinity)).toEqual({ isRead: false, timeouts: 1 });
  expect(await observeWith(states, Infinity, true)).toEqual({ isRead: false, timeouts: 1 });
});

it('does not ask running members again whose reading has timed out beside the facts', async () => {
  expect(await observeWith({}, Infinity, true)).toEqual({ isRead: false, timeouts: 3 });
});

it('waits for an election, however many workers are off', async () => {
  const states: States = { cp1: 'stopped', w1: 'stopped', w2: 'stopped' };
  expect(await observeWith(states, 1)).toEqual({ isRead: true, timeouts: 1 });
});

it('reads a quorum that has returned after a timeout', async () => {
  expect(await observeWith({ cp1: 'unreachable' }, 2, true)).toEqual({ isRead: true, timeouts: 2 });
});
