import { beforeAll, describe, expect, it } from 'vitest';
import { buildClusterState, stateFingerprint } from '../../../../src/dashboard/monitor/compose.ts';
import type { MachineSample, MemberSample } from '../../../../src/dashboard/monitor/links/sample.ts';
import { type LatestSamples, mergeSamples } from '../../../../src/dashboard/monitor/merge.ts';
import type { ClusterState } from '../../../../src/dashboard/monitor/picture.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const spec = makeSpec();
let whole: Seen;
beforeAll(async () => {
  whole = await healthyCluster(spec);
});

const member = (more: Partial<MemberSample> = {}): MemberSample => ({
  hasLeader: true,
  isLeader: false,
  isLearner: false,
  ...more,
});
const UP = { cp1: 'UP', cp2: 'UP', cp3: 'UP' };
const sample = (more: Partial<MachineSample> = {}): MachineSample => ({
  holdsVip: false,
  backends: UP,
  member: member(),
  ...more,
});
const leading = sample({ member: member({ isLeader: true }) });

/** All is well: cp1 leads and holds the address. */
function samples(more: Partial<LatestSamples> = {}): LatestSamples {
  const nowMs = whole.takenAtMs + 5_000;
  return {
    nowMs,
    power: Object.fromEntries(spec.machines.map(({ name }) => [name, 'running'])),
    machines: { cp1: { ...leading, holdsVip: true }, cp2: sample(), cp3: sample() },
    api: { latencyMs: 3, leases: {}, answeredAtMs: nowMs, endpoint: { ready: true } },
    leaderSeenMs: nowMs,
    ...more,
  };
}
const pictureOf = (seen: LatestSamples): ClusterState => buildClusterState(spec, mergeSamples(spec, whole, seen));
const roles = ({ status }: ClusterState) => Object.fromEntries(status.etcd.map(({ name, role }) => [name, role]));

describe('a full inspection merged with later probes', () => {
  it('stays as it is while nothing happens: only numbers move', () => {
    const picture = pictureOf(samples());
    expect(picture.status).toMatchObject({
      quorum: { survives: 1, up: 3 },
      warnings: [],
      endpoint: { vipHolders: ['cp1'] },
    });
    const later = samples({ nowMs: whole.takenAtMs + 9_000 });
    expect(stateFingerprint(pictureOf(later))).toBe(stateFingerprint(picture));
  });

  it('shows a powered-off control plane at once: member, API server, address and the fix', () => {
    const { status, situations } = pictureOf(samples({ power: { ...samples().power, cp1: 'stopped' } }));
    expect(status.machines[0]).toMatchObject({ name: 'cp1', state: 'stopped' });
    expect(status.apiServers[0]).toMatchObject({ ready: false, detail: 'the machine is stopped' });
    expect(status.endpoint.vipHolders).toEqual([]);
    expect(status.quorum).toMatchObject({ up: 2, survives: 0 });
    expect(situations).toMatchObject([{ command: 'quorate machine start cp1' }]);
  });

  it('shows a host that stops responding as unreachable', () => {
    const seen = samples({ power: {}, machines: { ...samples().machines, cp3: 'silent' } });
    const picture = pictureOf(seen);
    expect(picture.status.machines[2]).toMatchObject({ state: 'unreachable' });
    expect(roles(picture)).toEqual({ cp1: 'leader', cp2: 'follower', cp3: 'down' });
  });

  it('names the new leader and the new holder of the address as soon as they say so', () => {
    const machines = { cp1: 'silent', cp2: { ...leading, holdsVip: true }, cp3: sample() } as const;
    const picture = pictureOf(samples({ machines }));
    expect(roles(picture)).toEqual({ cp1: 'down', cp2: 'leader', cp3: 'follower' });
    expect(picture.status.endpoint.vipHolders).toEqual(['cp2']);
  });

  it('believes the newer of two members that claim to lead', () => {
    expect(roles(pictureOf(samples({ machines: { cp1: leading, cp2: leading, cp3: sample() } })))).toMatchObject({
      cp1: 'follower',
      cp2: 'leader',
    });
  });

  it('shows a member that is down on a machine that is up', () => {
    const later = { ...whole, takenAtMs: whole.takenAtMs + 600_000, kube: undefined };
    const seen = samples({
      nowMs: later.takenAtMs,
      machines: { ...samples().machines, cp2: sample({ member: 'down' }) },
    });
    const picture = buildClusterState(spec, mergeSamples(spec, later, seen));
    expect(roles(picture)).toMatchObject({ cp2: 'down' });
    expect(picture.situations).toMatchObject([{ command: 'quorate machine logs cp2 --component etcd' }]);
  });

  it('believes the load balancers about API servers, the majority of them', () => {
    const backends = { ...UP, cp3: 'DOWN' };
    const two = { cp1: { ...leading, backends }, cp2: sample({ backends }), cp3: sample() };
    expect(pictureOf(samples({ machines: two })).status.apiServers.map(({ ready }) => ready)).toEqual([
      true,
      true,
      false,
    ]);
  });

  it('takes nodes and leases from the API, and knows nothing of them once no API server has answered for a while', () => {
    const nodes = [{ name: 'w1', ready: false, schedulable: false, version: 'v1.36.3' }];
    const leases = { 'kube-scheduler': { holder: 'cp3', renewedMs: whole.takenAtMs, transitions: 2 } };
    const { status } = pictureOf(samples({ api: { ...samples().api, nodes, leases } }));
    expect(status.machines.find(({ name }) => name === 'w1')).toMatchObject({ node: 'NotReady', schedulable: false });
    expect(status.leases.find(({ name }) => name === 'kube-scheduler')?.holder).toBe('cp3');
    const later = samples({ nowMs: whole.takenAtMs + 60_000, api: { latencyMs: null, leases: {}, answeredAtMs: 0 } });
    expect(pictureOf(later).status).toMatchObject({ leases: [], machines: [{ node: 'unknown' }, {}, {}, {}, {}] });
  });
});

describe('etcd without a leader', () => {
  const leaderless = { cp1: 'silent', cp2: sample({ member: member({ hasLeader: false }) }) } as const;

  it('keeps its quorum for a few seconds while a majority elects a leader', () => {
    const machines = { ...leaderless, cp3: leaderless.cp2 };
    const justLost = samples({ machines, leaderSeenMs: samples().nowMs - 2_000 });
    expect(pictureOf(justLost).status.quorum).toMatchObject({ up: 2, survives: 0 });
    const longLost = samples({ machines, leaderSeenMs: samples().nowMs - 8_000 });
    expect(pictureOf(longLost).status.quorum).toMatchObject({ up: 2, survives: -1 });
  });

  it('has lost its quorum with a minority, and the picture names the recovery command', () => {
    const power = { ...samples().power, cp1: 'stopped', cp3: 'stopped' } as const;
    const { status, situations } = pictureOf(samples({ power, machines: leaderless }));
    expect(status.quorum).toMatchObject({ up: 1, needed: 2, survives: -1 });
    expect(situations).toMatchObject([{ id: 'quorum-lost-machines-down', command: 'quorate machine start cp1 cp3' }]);
  });
});
