// Everything that tells people or steps about the quorum says the same, whatever state the members are in.

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { checkQuorumGate } from '../../../../src/change/engine/gate.ts';
import { mayDisrupt } from '../../../../src/cluster/etcd/quorum.ts';
import type { ObservedMember } from '../../../../src/cluster/etcd/types.ts';
import { evaluate } from '../../../../src/cluster/findings/condition.ts';
import { HEALTH_CONDITIONS } from '../../../../src/cluster/health/health.ts';
import { etcdReport } from '../../../../src/cluster/status/etcd-status.ts';
import { statusReport } from '../../../../src/cluster/status/status.ts';
import { clusterView } from '../../../../src/cluster/view/view.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { buildClusterState } from '../../../../src/dashboard/monitor/compose.ts';
import type { MachineSample } from '../../../../src/dashboard/monitor/links/sample.ts';
import { mergeSamples } from '../../../../src/dashboard/monitor/merge.ts';
import { createFleet } from '../../../../src/machines/fleet.ts';
import { etcdMachines } from '../../../../src/spec/types.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';

skipPauses();

const STATES = ['up', 'no leader', 'corrupt', 'learner', 'never started', 'down'] as const;
interface Plane {
  readonly state: (typeof STATES)[number];
  readonly cordoned: boolean;
}

const spec = makeSpec({ controlPlanes: 5, workers: 0 });
const healthy = await healthyCluster(spec);
const fleet = createFleet(spec, () => createFakeDriver());
const planes = fc.array(fc.record({ state: fc.constantFrom(...STATES), cordoned: fc.boolean() }), {
  minLength: 5,
  maxLength: 5,
});

/** The first member that can lead; undefined: there is no leader. */
const leaderOf = (states: readonly Plane[]) => {
  const index = states.findIndex(({ state }) => state === 'up' || state === 'corrupt');
  return index < 0 ? undefined : `a${index}`;
};
const answers = ({ state }: Plane) => state !== 'down' && state !== 'never started';

function observe(states: readonly Plane[]): Seen {
  const { etcd = expect.fail('answers'), kube = expect.fail('answers') } = healthy;
  const leader = leaderOf(states) ?? '0';
  const members = etcd.members.map(({ status, ...member }, index): ObservedMember => {
    const plane = states[index] ?? expect.fail('has a state');
    const about = { ...member, isLearner: plane.state === 'learner' };
    if (plane.state === 'never started') return { ...about, name: '', clientURLs: [] };
    if (!answers(plane) || status === undefined) return about;
    return { ...about, status: { ...status, leaderId: plane.state === 'no leader' ? '0' : leader } };
  });
  const alarms = states.flatMap(({ state }, index) =>
    state === 'corrupt' ? [{ memberId: `a${index}`, alarm: 'CORRUPT' }] : [],
  );
  const nodes = kube.nodes.map((node, index) => ({ ...node, schedulable: states[index]?.cordoned !== true }));
  return { ...healthy, etcd: { members, alarms }, kube: { ...kube, nodes } };
}

/** What the dashboard sees of these members between two whole looks. */
function samples(states: readonly Plane[]): Record<string, MachineSample> {
  const leader = leaderOf(states);
  const entries = etcdMachines(spec).map(({ name }, index): [string, MachineSample] => {
    const plane = states[index] ?? expect.fail('has a state');
    const hasLeader = leader !== undefined && plane.state !== 'no leader';
    const member = { hasLeader, isLeader: leader === `a${index}`, isLearner: plane.state === 'learner' };
    return [name, { member: answers(plane) ? member : 'down' }];
  });
  return Object.fromEntries(entries);
}

/** Counted here by hand, from the states alone. */
function expected(states: readonly Plane[]) {
  const all = states.filter(({ state }) => state !== 'learner');
  const hasLeader = leaderOf(states) !== undefined;
  const up = all.filter(({ state }) => state === 'up' || (state === 'no leader' && !hasLeader)).length;
  const needed = Math.floor(all.length / 2) + 1;
  return { voters: all.length, up, needed, survives: hasLeader ? up - needed : Math.min(-1, up - needed) };
}

it('is told in one way by status, etcd status, health, the gate and the dashboard', async () => {
  await fc.assert(
    fc.property(planes, async (states) => {
      fc.pre(states.some(({ state }) => state !== 'learner'));
      const observed = observe(states);
      const quorum = expected(states);
      expect(statusReport(spec, observed).quorum).toMatchObject(quorum);
      expect(etcdReport(spec, observed.etcd ?? expect.fail('is there')).quorum).toMatchObject(quorum);

      const [condition] = evaluate(
        HEALTH_CONDITIONS.filter(({ id }) => id === 'etcd-quorum'),
        spec,
        observed,
      );
      const detail = `${quorum.up} of ${quorum.voters} voters up, ${quorum.needed} needed`;
      expect(condition).toMatchObject({ state: quorum.survives < 0 ? 'failed' : 'ok', detail });

      const latest = { nowMs: observed.takenAtMs + 1, power: {}, leaderSeenMs: 0 };
      const api = { latencyMs: 1, leases: {}, answeredAtMs: latest.nowMs };
      const whole = mergeSamples(spec, observed, { ...latest, api, machines: {} });
      expect(buildClusterState(spec, whole).status.quorum).toMatchObject(quorum);
      const fresh = mergeSamples(
        spec,
        { ...healthy, etcd: observed.etcd ?? expect.fail('is there') },
        { ...latest, api, machines: samples(states) },
      );
      expect(buildClusterState(spec, fresh).status.quorum).toMatchObject(quorum);

      // A cordoned control plane is about to be taken down: the gate does not count on it.
      const isCounted = ({ state, cordoned }: Plane) =>
        !cordoned && (state === 'up' || (state === 'no leader' && leaderOf(states) === undefined));
      const counted = states.filter(isCounted).length;
      const decision = mayDisrupt(clusterView(spec, observed).votes, { kind: 'restart', machine: 'w1' });
      expect(decision).toMatchObject({ quorum: quorum.needed, votersAfter: counted });
      const voter = states.findIndex(({ state }) => state !== 'learner') + 1;
      const asked = checkQuorumGate(silentContext(), { fleet, observe: async () => observed }, 'leave', {
        machine: `cp${voter}`,
        kind: 'remove',
      });
      const isRefused = await asked.then(
        () => false,
        () => true,
      );
      if (quorum.survives < 0) expect(isRefused).toBe(true);
    }),
    { seed: 17, numRuns: 300 },
  );
});
