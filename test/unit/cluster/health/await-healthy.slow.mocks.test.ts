import { afterAll, beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { awaitHealthy, confirmHealth, type Health } from '../../../../src/cluster/health/await-healthy.ts';
import { awaitKube, connectKube } from '../../../../src/cluster/kube/connect.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { sleep } from '../../../../src/core/time/wait.ts';
import { createFleet } from '../../../../src/machines/fleet.ts';
import { type FakeApi, startApi } from '../../../helpers/api/kube-server.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import { healthyFleet, type Seen } from '../../../helpers/observed.ts';
import { CompanyPki } from '../../../helpers/pki/company-pki.ts';
import { healthyApi } from '../../../helpers/simulated-cluster/healthy.ts';
import { ciliumNetworking, makeSpec } from '../../../helpers/spec/spec.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';

skipPauses();
vi.mock('../../../../src/cluster/kube/connect.ts', () => ({ awaitKube: vi.fn(), connectKube: vi.fn() }));

const spec = makeSpec();
const ctx = silentContext();
const fleet = createFleet(spec, () => createFakeDriver({ power: 'running' }));
let healthy: Seen;
/** Whether the API says that the scheduler and the controller-manager have a leader. */
let hasLeader: () => boolean;
/** Replaces the DaemonSets by one with this many ready pods. */
let readyPods: (() => number) | undefined;
let api: FakeApi;

beforeAll(async () => {
  const { observed, material } = await healthyFleet(spec, Date.now());
  healthy = { ...observed, inspection: {} };
  const kube = observed.kube ?? expect.fail('answers');
  api = await startApi(ctx, (request) => {
    if (readyPods && request.path.endsWith('/daemonsets'))
      return { body: { items: [{ status: { desiredNumberScheduled: 1, numberReady: readyPods() } }] } };
    const isLed = hasLeader();
    const leases = Object.fromEntries(
      Object.entries(kube.leases).map(([name, lease]) => [name, isLed ? lease : { ...lease, holder: '' }]),
    );
    return healthyApi(spec, { ...kube, leases }, material.cas.ca.certificate)(request);
  });
});
afterAll(() => api.close());
beforeEach(() => {
  hasLeader = () => true;
  readyPods = undefined;
  vi.mocked(awaitKube).mockResolvedValue(api.kube);
});

/** An observation in which this machine does not answer. */
const without = (name: string): Seen => ({
  ...healthy,
  machines: { ...healthy.machines, [name]: { name, state: 'unreachable' } },
});

it('looks at the machines only once the API names nothing that fails', async () => {
  let asked = 0;
  hasLeader = () => ++asked > 30;
  const observeCluster = vi.fn(async () => {
    expect(asked).toBeGreaterThan(30);
    return healthy;
  });
  expect(await awaitHealthy(ctx, fleet, { observeCluster })).toEqual(expect.objectContaining({ failed: [] }));
  expect(observeCluster).toHaveBeenCalledOnce();
});

it('reports a CA in its last month, but lets a change end: the first stage of its rotation is one', async () => {
  const pki = new CompanyPki();
  pki.issue('root');
  pki.issue('ending', { by: 'root', days: 20 });
  const { observed } = await healthyFleet(spec, Date.now(), { ca: pki.ca('ending') });
  pki.remove();
  const observeCluster = async () => ({ ...observed, inspection: {} });
  const { problem, conditions } = await awaitHealthy(ctx, fleet, { observeCluster, mayMissMachines: true });
  expect(problem).toBeUndefined();
  expect(conditions.filter(({ state }) => state === 'failed').map(({ id }) => id)).toEqual(['certificates']);
});

it('does not say "ok: healthy" when it stops waiting for a machine that is off', async () => {
  const ends = async (seen: Seen) => {
    const recording = recordingContext();
    const { problem } = await awaitHealthy(recording, fleet, {
      observeCluster: async () => seen,
      mayMissMachines: true,
    });
    expect(problem).toBeUndefined();
    return recording.events.filter(({ code }) => code === 'condition.changed').map(({ data }) => data);
  };
  expect(await ends(healthy)).toMatchObject([{ state: 'ok' }]);
  expect(await ends(without('w1'))).toMatchObject([
    { state: 'skipped', detail: expect.stringContaining('w1 is unreachable') },
  ]);
});

it('looks at them after 15 seconds all the same, and says first what failed', async () => {
  hasLeader = () => false;
  const observeCluster = vi.fn(async () => without('w1'));
  const { failed, problem } = await awaitHealthy(ctx, fleet, { observeCluster, deadlineMs: 20_000 });
  expect(failed.map(({ id }) => id)).toEqual(['machines']);
  expect(problem?.code).toBe('WAIT_TIMED_OUT');
  expect(problem?.message).toMatch(
    /^not met: the cluster is healthy: scheduler and controller-manager have a leader: /,
  );
  // After 15 seconds, and once more for the answer.
  expect(observeCluster).toHaveBeenCalledTimes(2);
});

it('postpones the inspection of machines while pods become ready, but not for a crash loop', async () => {
  hasLeader = () => false;
  // Each poll lists the nodes once. The clock follows the polls, so the speed of the host does not count.
  const polls = () => api.requests.filter(({ path }) => path === '/api/v1/nodes').length;
  const [before, startMs] = [polls(), Date.now()];
  const seconds = () => 5 * (polls() - before);
  Date.now = () => startMs + 1000 * seconds();
  readyPods = () => 1 + (seconds() <= 30 ? seconds() : seconds() % 10);
  await awaitHealthy(ctx, fleet, { observeCluster: async () => healthy });
  expect(seconds()).toBeGreaterThanOrEqual(40);
  expect(seconds()).toBeLessThanOrEqual(50);
});

it.each([
  ['flannel', spec, 5],
  ['Cilium', { ...spec, networking: ciliumNetworking() }, 15],
])('gives a cluster with %s the time that its pods need', async (_, wanted, minutes) => {
  vi.mocked(awaitKube).mockRejectedValue(new Error('no answer'));
  const machines = createFleet(wanted, () => createFakeDriver({ power: 'running' }));
  const observeCluster = vi.fn(() => sleep(60_000, ctx).then(() => without('w1')));
  const startMs = Date.now();
  expect((await awaitHealthy(ctx, machines, { observeCluster })).problem?.code).toBe('WAIT_TIMED_OUT');
  // A slow host only makes the wait longer and the looks fewer.
  expect(Date.now() - startMs).toBeGreaterThan(minutes * 60_000 - 1_000);
  expect(observeCluster.mock.calls.length).toBeLessThanOrEqual(minutes);
});

it('is content with a cluster that serves where machines may be missing', async () => {
  const observeCluster = async () => without('w1');
  const { conditions, failed, problem } = await awaitHealthy(ctx, fleet, { observeCluster, mayMissMachines: true });
  expect([failed, problem]).toEqual([[], undefined]);
  expect(conditions.find(({ id }) => id === 'machines')).toMatchObject({ state: 'failed' });
});

it('does not wait for a member that has lost its data', async () => {
  const { etcd = expect.fail('answers') } = healthy;
  const members = etcd.members.map(({ status, ...member }) =>
    member.name === 'cp2' || !status ? member : { ...member, status },
  );
  const { cp2 } = healthy.machines;
  const facts = cp2?.facts && { ...cp2.facts, hasEtcdData: false };
  const machines = { ...healthy.machines, cp2: { name: 'cp2', state: 'running' as const, ...(facts && { facts }) } };
  const observeCluster = vi.fn(async () => ({ ...healthy, machines, etcd: { ...etcd, members } }));
  const { problem } = await awaitHealthy(ctx, fleet, { observeCluster });
  expect(problem?.code).toBe('ETCD_MEMBER_LOST');
  expect(observeCluster).toHaveBeenCalledOnce();
});

it('asks the machines when no API server answers', async () => {
  vi.mocked(awaitKube).mockRejectedValue(new Error('no answer'));
  const observeCluster = vi.fn(async () => healthy);
  expect((await awaitHealthy(ctx, fleet, { observeCluster, successes: 2 })).failed).toEqual([]);
  expect(observeCluster).toHaveBeenCalledTimes(2);
});

it('waits until every node can use Services, and not for a DNS cache that the owner installs', async () => {
  const { inspection: _, ...seen } = healthy;
  vi.mocked(connectKube).mockResolvedValue(api.kube);
  const wait = (result: () => string) => {
    const answer = () => ({ stdout: `used\tmachine\t${result()}\n` });
    const driver = createFakeDriver({ power: 'running', rules: [{ when: ['sh'], answer }] });
    const observeCluster = async () => seen;
    return awaitHealthy(
      ctx,
      createFleet(spec, () => driver),
      { observeCluster, mayMissMachines: true },
    );
  };
  const stateIn = ({ conditions, problem }: Health) => [
    conditions.find(({ id }) => id === 'service-access')?.state,
    problem,
  ];
  let attempts = 0;
  expect(stateIn(await wait(() => `10.43.0.10\tok\t${++attempts > 7 ? '10.43.0.1' : 'timeout'}`))).toEqual([
    'ok',
    undefined,
  ]);
  // Five nodes, three times.
  expect(attempts).toBe(15);
  expect(stateIn(await wait(() => '169.254.20.10\tok\ttimeout'))).toEqual(['failed', undefined]);
});

it('ends a change with the checks of health that it did not wait for', async () => {
  vi.mocked(connectKube).mockResolvedValue(api.kube);
  const waited = await awaitHealthy(ctx, fleet, { seen: healthy, mayMissMachines: true });
  expect(waited.failed).toEqual([]);
  // These machines answer no probe.
  expect((await confirmHealth(ctx, fleet, waited, false)).failed.map(({ id }) => id)).toContain('pod-network');
});
