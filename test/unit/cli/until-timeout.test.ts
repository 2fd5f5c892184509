import { expect, it } from 'vitest';
import type { Result, Session } from '../../../src/cli/command.ts';
import { exitCodeOf, partialReading, untilTimeout } from '../../../src/cli/operations/until-timeout.ts';
import { inspect } from '../../../src/cluster/observe/inspect-cluster.ts';
import { stateOf } from '../../../src/core/check.ts';
import { silentContext } from '../../../src/core/context.ts';
import { DeadlineError, QuorateError } from '../../../src/core/errors.ts';
import { sleep } from '../../../src/core/time/wait.ts';
import { createFleet } from '../../../src/machines/fleet.ts';
import type { MachineDriver } from '../../../src/machines/machine.ts';
import { healthyCluster } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { until } from '../../support/wait.ts';
import { withDead } from '../change/up/scenario.ts';

const spec = makeSpec({ driver: 'ssh' });
const LATER = ['the network and add-ons', 'logs and host settings'];

/** cp1 refuses the login, and the other machines never respond. */
async function stoppedBy(reason: QuorateError): Promise<Result> {
  const stop = new AbortController();
  const ctx = { ...silentContext(), signal: stop.signal };
  const machine: MachineDriver['machine'] = (_spec, { name, address }) => {
    const exec = () => (name === 'cp1' ? Promise.reject(new QuorateError('SSH_AUTH_FAILED', name)) : sleep(1e6, ctx));
    return { name, address, exec } as never;
  };
  const fleet = createFleet(spec, () => ({ kind: 'ssh', machine }) as MachineDriver);
  return untilTimeout(
    { ctx, options: { timeoutMs: 1 } } as Session,
    spec,
    async (progress) => {
      void until('cp1 is read', async () => progress?.soFar.machines[0], { everyMs: 5 }).then(() => stop.abort(reason));
      return { data: await inspect(ctx, fleet, { progress }), text: () => '' };
    },
    (look) => ({ data: look, text: () => '', exitCode: exitCodeOf(look) }),
  );
}

it('names what was not read, and takes no late machine for a broken one', async () => {
  expect(await stoppedBy(new DeadlineError('late'))).toMatchObject({
    exitCode: 12,
    data: { machines: [{ name: 'cp1' }], unread: ['cp2', 'cp3', 'w1', 'w2', 'etcd', 'the API', ...LATER] },
  });
});

it('leaves Ctrl-C an error', async () => {
  await expect(stoppedBy(new QuorateError('ABORTED', 'Ctrl-C'))).rejects.toMatchObject({ code: 'ABORTED' });
});

it('knows only the quorum while a machine is late', async () => {
  const early = withDead(await healthyCluster(spec), 'w1');
  const machines = Object.values(early.machines).filter(({ name }) => name !== 'w1');
  const look = partialReading(spec, { machines, early }, '');
  const decided = look.conditions.filter((one) => stateOf(one) !== 'unknown').map(({ id }) => id);
  expect([decided, look.unread, exitCodeOf(look)]).toEqual([
    ['etcd-quorum', 'etcd-leader'],
    ['w1', 'the API', ...LATER],
    12,
  ]);
});

it('never passes, and reports a failure that it has seen', async () => {
  const healthy = await healthyCluster(spec);
  const looks = [healthy, withDead(healthy, 'w1')].map((observed) =>
    partialReading(spec, { machines: [], observed }, ''),
  );
  expect(looks.map((look) => [exitCodeOf(look), look.unread])).toEqual([
    [12, LATER],
    [7, LATER],
  ]);
});
