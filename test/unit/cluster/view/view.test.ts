// Where a machine stands, for every combination that an observation can show.

import { beforeAll, describe, expect, it } from 'vitest';
import { checkGuards } from '../../../../src/change/engine/guards/guard.ts';
import { startControlPlane } from '../../../../src/change/up/start-control-plane.ts';
import type { ObservedMember } from '../../../../src/cluster/etcd/types.ts';
import { EMPTY_OBSERVATION } from '../../../../src/cluster/observed.ts';
import { type ClusterLifecycle, clusterView, type Stage } from '../../../../src/cluster/view/view.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import { unread } from '../../../../src/core/reading.ts';
import { FORMED_PATH } from '../../../../src/node/paths.ts';
import { controlPlanes } from '../../../../src/spec/types.ts';
import { absentCluster, healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { ledBy, withFacts, withMembers } from '../../change/up/scenario.ts';

const spec = makeSpec({ workers: 0 });
const stageOf = (name: string, observed: Seen) => clusterView(spec, observed).machine(name).stage;
const lifeOf = (observed: Seen) => clusterView(spec, observed).life;
let healthy: Seen;
beforeAll(async () => {
  healthy = await healthyCluster(spec);
});

/** What is known of cp2's member. */
type Member = 'voter' | 'silent' | 'configured' | 'learner' | 'none';
/** What is known of its machine. */
type Disk = 'absent' | 'unreachable' | 'data' | 'empty';

const MEMBERS: Record<Member, (member: ObservedMember) => ObservedMember | undefined> = {
  voter: (member) => member,
  silent: ({ status: _gone, ...member }) => member,
  configured: ({ status: _gone, ...member }) => ({ ...member, name: '', clientURLs: [] }),
  learner: (member) => ({ ...member, isLearner: true }),
  none: () => undefined,
};

function seen(
  life: ClusterLifecycle,
  disk: Disk,
  member: Member,
  formed = life === 'running' || life === 'down',
): Seen {
  const members = (healthy.etcd?.members ?? []).flatMap((one) =>
    one.name === 'cp2' ? (MEMBERS[member](one) ?? []) : [one],
  );
  const { etcd: _etcd, ...rest } = healthy;
  let observed: Seen = life === 'running' ? { ...rest, etcd: { alarms: [], members } } : rest;
  for (const { name } of spec.machines) {
    const hasEtcdData = (life === 'running' || life === 'down') && (name !== 'cp2' || disk === 'data');
    const isUp = life === 'running' && (name !== 'cp2' || member === 'voter');
    observed = withFacts(observed, name, ({ files }) => ({
      hasEtcdData,
      running: isUp ? ['etcd', 'kube-apiserver'] : [],
      files: formed ? files : Object.fromEntries(Object.entries(files).filter(([path]) => path !== FORMED_PATH)),
    }));
  }
  if (disk === 'data' || disk === 'empty') return observed;
  return { ...observed, machines: { ...observed.machines, cp2: { name: 'cp2', state: disk } } };
}

describe('the stage of a member', () => {
  it.each<[life: ClusterLifecycle, disk: Disk, member: Member, stage: Stage]>([
    // Nothing holds data: all begin together.
    ['new', 'absent', 'none', 'start'],
    ['new', 'empty', 'none', 'start'],
    ['new', 'unreachable', 'none', 'waiting'],
    // Nobody shows anything, and one cannot be asked: it may hold all there is.
    ['unknown', 'unreachable', 'none', 'waiting'],
    // There is data and no quorum: who has data is started; who has none could only do harm.
    ['down', 'data', 'none', 'start'],
    ['down', 'empty', 'none', 'waiting'],
    ['down', 'absent', 'none', 'waiting'],
    ['down', 'unreachable', 'none', 'waiting'],
    // etcd answers.
    ['running', 'data', 'voter', 'running'],
    ['running', 'empty', 'voter', 'running'],
    ['running', 'data', 'silent', 'start'],
    ['running', 'empty', 'silent', 'lost'],
    ['running', 'absent', 'silent', 'lost'],
    ['running', 'empty', 'configured', 'start'],
    ['running', 'absent', 'configured', 'start'],
    ['running', 'empty', 'none', 'join'],
    ['running', 'absent', 'none', 'join'],
    ['running', 'data', 'learner', 'join'],
    ['running', 'empty', 'learner', 'join'],
    ['running', 'unreachable', 'voter', 'waiting'],
    ['running', 'unreachable', 'none', 'waiting'],
  ])('%s etcd, machine %s, member %s: %s', (life, disk, member, stage) => {
    expect(stageOf('cp2', seen(life, disk, member))).toBe(stage);
  });

  it("begins nothing beside a machine that does not answer: a second cluster would take the first one's place", () => {
    const observed = seen('unknown', 'unreachable', 'none');
    expect(lifeOf(observed)).toBe('unknown');
    expect(stageOf('cp1', observed)).toBe('waiting');
    expect(() => startControlPlane.plan(spec, observed)).toThrow('cp2: no answer, so cannot check whether a cluster');
  });

  it('says first of all why hosts of a new cluster cannot be reached', () => {
    const error = { code: 'MACHINE_UNREACHABLE', message: 'No route to host', hint: 'test: ssh a' } as const;
    const machines = Object.fromEntries(spec.machines.map(({ name }) => [name, { name, state: 'unreachable', error }]));
    const kube = unread(new QuorateError('API_UNREACHABLE', 'no API server is ready'));
    const observed = { ...EMPTY_OBSERVATION, machines, kube, stored: { copies: [] } } as unknown as Seen;
    const withNodeLocal = { ...spec, loadBalancer: { ...spec.loadBalancer, nodeLocal: true } };
    checkGuards('planning', { spec: withNodeLocal, observed, phases: [startControlPlane], mode: 'normal' });
    expect(() => startControlPlane.plan(spec, observed)).toThrow(/^no control plane can be reached.*No route to host/s);
  });

  it('begins nothing where a cluster has been and every disk is empty', () => {
    const observed = seen('new', 'empty', 'none', true);
    expect(lifeOf(observed)).toBe('down');
    expect(() => startControlPlane.plan(spec, observed)).toThrow('no machine has any etcd data left');
  });

  it('is start for an empty disk beside data as long as the cluster has never been whole', () => {
    const observed = seen('down', 'empty', 'none', false);
    expect(clusterView(spec, observed).hasFormed).toBe(false);
    expect(stageOf('cp2', observed)).toBe('start');
  });
});

describe('a process that runs and does not answer', () => {
  const busy = (life: ClusterLifecycle) =>
    withFacts(seen(life, 'data', 'silent'), 'cp2', () => ({ running: ['etcd', 'kube-apiserver'] }));

  it('is rolled through the gate in a running cluster, never started beside others', () => {
    expect(stageOf('cp2', busy('running'))).toBe('running');
  });

  it('is let be while nobody answers: it may be electing a leader with the others', () => {
    expect(stageOf('cp2', busy('down'))).toBe('waiting');
  });
});

describe('the life of the cluster', () => {
  it('is told by etcd and by what lies on disks', () => {
    expect(lifeOf(healthy)).toBe('running');
    expect(lifeOf(seen('down', 'data', 'none'))).toBe('down');
    expect(lifeOf(absentCluster(spec))).toBe('new');
  });
});

describe('a control plane without a member of its own', () => {
  const external = makeSpec({ etcdMachines: 3, workers: 0 });
  const plane = controlPlanes(external)[0] ?? expect.fail('is there');

  it('runs while its API server is a process, else it is started', async () => {
    const observed = await healthyCluster(external);
    expect(clusterView(external, observed).machine(plane.name).stage).toBe('running');
    expect(clusterView(external, { ...observed, apiServers: [] }).machine(plane.name).stage).toBe('running');
    const ended = withFacts(observed, plane.name, () => ({ running: [] }));
    expect(clusterView(external, ended).machine(plane.name).stage).toBe('start');
    const machines = { ...observed.machines, cp1: { name: 'cp1', state: 'unreachable' as const } };
    expect(clusterView(external, { ...observed, machines }).machine(plane.name).stage).toBe('waiting');
    expect(clusterView(external, absentCluster(external)).machine(plane.name).stage).toBe('start');
  });
});

describe('members and machines', () => {
  it('belong together by the peer URL, and only then by name', () => {
    const unnamed = withMembers(healthy, (member) => ({ ...member, name: '' }));
    expect(clusterView(spec, unnamed).machine('cp2').member?.id).toBe('a1');
    const elsewhere = withMembers(healthy, (member) =>
      member.name === 'cp2' ? { ...member, peerURLs: ['https://10.99.0.1:2380'] } : member,
    );
    expect(clusterView(spec, elsewhere).machine('cp2').member?.id).toBe('a1');
    expect(() => clusterView(spec, healthy).machine('cp9')).toThrow('has no machine "cp9"');
  });

  it('come with the leader last', () => {
    const names = (observed: Seen) =>
      clusterView(spec, observed)
        .leaderLast(spec.machines)
        .map(({ name }) => name);
    expect(names(healthy)).toEqual(['cp2', 'cp3', 'cp1']);
    expect(names(ledBy(healthy, 'cp3'))).toEqual(['cp1', 'cp2', 'cp3']);
    expect(names(absentCluster(spec))).toEqual(['cp1', 'cp2', 'cp3']);
  });
});
