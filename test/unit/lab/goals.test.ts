import { describe, expect, it } from 'vitest';
import { openFleet } from '../../../src/change/open/open-fleet.ts';
import { type ConditionResult, failed, ok } from '../../../src/cluster/findings/condition.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import type { Goal } from '../../../src/lab/exercise.ts';
import { checkGoals, HEALTHY_CLUSTER_GOALS } from '../../../src/lab/goals.ts';
import { recordingContext } from '../../helpers/context.ts';
import { createFakeDriver } from '../../helpers/fake-machines/driver.ts';
import { absentCluster, healthyCluster, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

const spec = makeSpec({ workers: 0 });

function inspectionOf(observed: Seen) {
  const ctx = recordingContext();
  const fleet = openFleet(ctx, spec, { drivers: () => createFakeDriver() });
  return { ctx, fleet, spec, notes: {}, observed };
}

const stateOf = async (goals: readonly Goal[], observed: Seen) =>
  (await checkGoals(goals, inspectionOf(observed))).map(({ id, state }) => `${id} ${state}`);

describe('the goals of a whole cluster', () => {
  const ids = ['etcd-members', 'api-servers', 'endpoint', 'nodes'];

  it('are reached by one that quorate has built', async () => {
    expect(await stateOf(HEALTHY_CLUSTER_GOALS, await healthyCluster(spec))).toEqual(ids.map((id) => `${id} ok`));
  });

  it('are open before there is a cluster', async () => {
    const apiServers = spec.machines.map(({ name }) => ({ machine: name, ready: false, detail: 'not installed yet' }));
    expect(await stateOf(HEALTHY_CLUSTER_GOALS, { ...absentCluster(spec), apiServers })).toEqual(
      ids.map((id) => `${id} failed`),
    );
  });

  it.each<Partial<Seen>>([
    { etcd: undefined },
    { kube: undefined },
    { endpoint: undefined },
    { apiServers: spec.machines.map(({ name }) => ({ machine: name, ready: false, detail: 'no answer' })) },
  ])('are not all reached without %o', async (blind) => {
    const states = await stateOf(HEALTHY_CLUSTER_GOALS, { ...(await healthyCluster(spec)), ...blind });
    expect(states).not.toEqual(ids.map((id) => `${id} ok`));
  });

  it('are not judged after --timeout', async () => {
    const inspection = inspectionOf(absentCluster(spec));
    inspection.ctx.abort.abort(new QuorateError('WAIT_TIMED_OUT', 'too late'));
    await expect(checkGoals(HEALTHY_CLUSTER_GOALS, inspection)).rejects.toMatchObject({ code: 'WAIT_TIMED_OUT' });
  });

  it('name the member that is missing', async () => {
    const healthy = await healthyCluster(spec);
    const members = (healthy.etcd?.members ?? []).map((one) =>
      one.name === 'cp1' ? { ...one, status: undefined } : one,
    );
    const [etcd] = await checkGoals(HEALTHY_CLUSTER_GOALS, inspectionOf({ ...healthy, etcd: { members, alarms: [] } }));
    expect(etcd).toMatchObject({ state: 'failed', detail: 'cp1 does not answer' });
  });
});

describe('a trial', () => {
  const goal = (id: string, result: ConditionResult = ok('')): Goal => ({ id, title: id, check: () => result });
  const trial = (id: string, result: ConditionResult = ok('')): Goal => ({ ...goal(id, result), isTrial: true });

  it('breaks nothing before all other goals are reached', async () => {
    const goals = [goal('a'), goal('b', failed('no')), goal('c'), trial('d')];
    expect(await stateOf(goals, absentCluster(spec))).toEqual(['a ok', 'b failed', 'c ok', 'd skipped']);
  });

  it('waits for the trials before it, too', async () => {
    const goals = [goal('a'), trial('b', failed('no')), trial('c')];
    expect(await stateOf(goals, absentCluster(spec))).toEqual(['a ok', 'b failed', 'c skipped']);
  });
});
