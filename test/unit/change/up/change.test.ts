// Changes to machines that serve: upgrades, certificates, labels; and what a killed run has left.

import { createHash } from 'node:crypto';
import { beforeAll, describe, expect, it } from 'vitest';
import { refuseCordoned } from '../../../../src/change/engine/gate.ts';
import { makePlan } from '../../../../src/change/engine/plan.ts';
import { fileGroupInput } from '../../../../src/change/files/node-groups.ts';
import { PHASES } from '../../../../src/change/up/phases.ts';
import { prepareMachines } from '../../../../src/change/up/prepare-machines.ts';
import { rollWorkers } from '../../../../src/change/up/roll-workers.ts';
import { CORDON_MARK } from '../../../../src/cluster/nodes/cordon.ts';
import { recordAfterChange, recordBeforeChange } from '../../../../src/node/cluster-record.ts';
import { staticPods } from '../../../../src/node/control-plane/static-pods.ts';
import { backup } from '../../../../src/node/jobs/backup.ts';
import { LAST_GOOD_MARK } from '../../../../src/node/paths.ts';
import type { ClusterSpec, MachineSpec } from '../../../../src/spec/types.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { filesFrom } from '../../../helpers/system/files.ts';
import { facing, ledBy, outline, planned, screen, withFacts, withNode } from './scenario.ts';

const spec = makeSpec();
const before = makeSpec({ overrides: { kubernetesVersion: 'v1.36.1' } });
let healthy: Seen;
let old: Seen;
beforeAll(async () => {
  healthy = await healthyCluster(spec);
  old = await healthyCluster(before);
});

const of = (phase: string, lines: readonly string[]) =>
  lines.filter((line) => line.startsWith(`${phase}: `)).map((line) => line.slice(phase.length + 2));
const changing = (name: string, fields: Partial<MachineSpec>): ClusterSpec => ({
  ...spec,
  machines: spec.machines.map((machine) => (machine.name === name ? { ...machine, ...fields } : machine)),
});
const withRecord = (observed: Seen, of: ClusterSpec): Seen => ({
  ...observed,
  kube: { ...(observed.kube ?? expect.fail('answers')), record: recordAfterChange(of, undefined) },
});

describe('a change while a control plane is cordoned', () => {
  const refusal = (observed: Seen) => {
    const steps = makePlan(spec, observed, PHASES).flatMap((phase) => phase.steps);
    try {
      refuseCordoned(spec, observed, steps);
      return undefined;
    } catch (error) {
      return error;
    }
  };

  it('is refused before it begins, when its owner did that', () => {
    expect(refusal(withNode(old, 'cp3', { schedulable: false }))).toMatchObject({
      code: 'ETCD_QUORUM_AT_RISK',
      hint: expect.stringContaining('quorate node uncordon cp3'),
    });
  });

  it('goes on when an interrupted change did it, or nothing of it restarts a member', () => {
    expect(refusal(withNode(old, 'cp3', { schedulable: false, cordonedFor: CORDON_MARK }))).toBeUndefined();
    expect(refusal(withNode(healthy, 'cp3', { schedulable: false }))).toBeUndefined();
    expect(refusal(withNode(old, 'w1', { schedulable: false }))).toBeUndefined();
  });
});

describe('an upgrade', () => {
  it('prints a readable plan', async () => {
    await expect(screen(spec, ledBy(old, 'cp2'))).toMatchFileSnapshot('../../../golden/plan/upgrade.txt');
  });

  it('saves a backup first, then goes machine by machine, the leader last, workers after the control plane', () => {
    const lines = outline(spec, ledBy(old, 'cp2'));
    expect(of('roll-control-planes', lines)).toEqual(['snapshot', 'cp1/roll', 'cp3/roll', 'cp2/roll']);
    expect(of('roll-workers', lines)).toEqual(['w1/roll', 'w2/roll']);
    expect(lines.indexOf('roll-workers: w1/roll')).toBeGreaterThan(
      lines.findLastIndex((line) => line.startsWith('form-cluster')),
    );
    expect(lines.indexOf('roll-control-planes: cp2/roll')).toBeLessThan(
      lines.findIndex((line) => line.startsWith('form-cluster')),
    );
  });

  it('brings images beforehand, and touches no program of a machine that runs', () => {
    const lines = outline(spec, old);
    expect(of('prepare-machines', lines)).toEqual(spec.machines.map(({ name }) => `${name}/images`));
    expect(of('form-cluster', lines)).not.toContainEqual(expect.stringContaining('/kubelet'));
  });

  it('passes every control plane through the gate, and no worker', () => {
    const steps = planned(spec, old).filter(({ id }) => id.endsWith('/roll'));
    expect(steps.map(({ machine, quorum }) => [machine, quorum])).toEqual([
      ...['cp2', 'cp3', 'cp1'].map((name) => [name, '3 voters, 1 planned down, tolerance left 0']),
      ['w1', undefined],
      ['w2', undefined],
    ]);
    expect(steps.every(({ title }) => title === 'change Kubernetes from v1.36.1 to v1.36.3')).toBe(true);
    expect(steps[0]?.details).toContain('install kubelet, kubectl, kubeadm: v1.36.1 to v1.36.3');
  });

  it('resumes with the remaining machines after an interruption, and keeps its record', () => {
    const kube = old.kube ?? expect.fail('answers');
    const record = recordBeforeChange(spec, kube.record ?? expect.fail('is there'), [], 0);
    // cp2 is through: programs, images, static pods and what its backups say are those of the new version.
    const cp2 = spec.machines.find(({ name }) => name === 'cp2') ?? expect.fail('is there');
    const done = withFacts(old, 'cp2', (facts) => {
      const input = fileGroupInput(spec, old, cp2) ?? expect.fail('answers');
      const written = filesFrom([staticPods, backup], input);
      const files = written.map(({ path, content, mode }) => {
        const sha256 = createHash('sha256').update(content).digest('hex');
        return [path, { sha256, mode, mtimeMs: 0 }] as const;
      });
      const { binaries = {}, images = [] } = healthy.machines.cp2?.facts ?? {};
      return { files: { ...facts.files, ...Object.fromEntries(files) }, binaries, images };
    });
    const half = withNode(done, 'cp2', { version: 'v1.36.3' });
    const lines = outline(spec, { ...half, kube: { ...(half.kube ?? kube), record } });
    expect(lines).not.toContain('announce-change: record');
    expect(of('roll-control-planes', lines)).toEqual(['snapshot', 'cp3/roll', 'cp1/roll']);
    expect(lines.at(-1)).toBe('finish-change: record');
  });

  it('back to the patch release before is planned alike', () => {
    const lines = outline(before, healthy);
    expect(of('roll-control-planes', lines)).toEqual(['snapshot', 'cp2/roll', 'cp3/roll', 'cp1/roll']);
  });

  it('changes a tenth of the workers at a time', () => {
    const many = makeSpec({ workers: 21 });
    const facts = healthy.machines.w1?.facts ?? expect.fail('answers');
    const kube = healthy.kube ?? expect.fail('answers');
    const workers = many.machines.filter(({ role }) => role === 'worker');
    const observed: Seen = {
      ...healthy,
      machines: Object.fromEntries(
        workers.map(({ name }) => [name, { name, state: 'running', facts: { ...facts, binaries: {} } }]),
      ),
      kube: {
        ...kube,
        nodes: workers.flatMap(({ name }) => kube.nodes.filter((n) => n.name === 'w1').map((n) => ({ ...n, name }))),
      },
    };
    const lanes = rollWorkers.plan(many, observed).map(({ lane }) => lane);
    expect(lanes).toHaveLength(21);
    expect(new Set(lanes)).toEqual(new Set(['batch-0', 'batch-1']));
  });
});

describe('a run that was killed while it waited for a machine to be good', () => {
  const mark = { sha256: '', mode: 0o600, mtimeMs: 0 };
  const unknown = (name: string) =>
    withFacts(healthy, name, ({ files }) => ({ files: { ...files, [LAST_GOOD_MARK]: mark } }));

  it('is continued: the machine is seen to be good, or put back, through the gate', () => {
    const [step, ...others] = planned(spec, unknown('cp2'));
    expect(others).toEqual([]);
    expect(step).toMatchObject({
      id: 'cp2/roll',
      disruptive: true,
      title: 'check its health after the last change',
      why: 'the last run was interrupted before the health check',
    });
    expect(outline(spec, unknown('w1'))).toEqual(['roll-workers: w1/roll']);
  });
});

describe('a machine that an ended run has begun', () => {
  it('comes before all others: as long as it is planned down, the gate lets no other go', () => {
    const begun = withNode(ledBy(old, 'cp3'), 'cp3', { schedulable: false, cordonedFor: CORDON_MARK });
    const rolls = of('roll-control-planes', outline(spec, begun));
    expect(rolls).toEqual(['snapshot', 'cp3/roll', 'cp1/roll', 'cp2/roll']);
  });
});

describe('a worker whose kubelet crashes', () => {
  it('keeps its programs until the control plane is through', () => {
    const state = { active: false, enabled: true, activeSinceMs: 0, state: 'activating' };
    const crashing = withFacts(old, 'w1', ({ units }) => ({ units: { ...units, 'kubelet.service': state } }));
    const lines = outline(spec, crashing);
    expect(lines).not.toContain('prepare-machines: w1/binaries');
    expect(lines.indexOf('form-cluster: w1/binaries')).toBeGreaterThan(
      lines.findLastIndex((line) => line.startsWith('roll-control-planes')),
    );
  });
});

describe('a cluster whose etcd has machines of its own', () => {
  const external = makeSpec({ etcdMachines: 3 });

  it('needs nothing when it is as specified', async () => {
    expect(outline(external, await healthyCluster(external))).toEqual([]);
  });

  it('is upgraded members first, their leader last, and API servers pass the gate too', async () => {
    const observed = ledBy(await healthyCluster({ ...external, kubernetesVersion: 'v1.36.1' }), 'etcd1');
    const steps = planned(external, observed).filter(({ phase }) => phase === 'roll-control-planes');
    expect(steps.map(({ id, disruptive }) => `${id} ${disruptive}`)).toEqual([
      'snapshot false',
      'etcd2/roll true',
      'etcd3/roll true',
      'etcd1/roll true',
      'cp1/roll true',
      'cp2/roll true',
      'cp3/roll true',
    ]);
  });
});

describe('another name in the certificates', () => {
  it('renews one control plane after the other, outside the gate', () => {
    const named = { ...spec, certSANs: [...spec.certSANs, 'k8s.example.com'] };
    const steps = planned(named, healthy).filter(({ phase }) => phase === 'prepare-machines');
    expect(steps.map(({ id, why }) => `${id}: ${why}`)).toEqual(
      ['cp1', 'cp2', 'cp3'].map((name) => `${name}/certificates: not valid for k8s.example.com`),
    );
    expect(steps.some(({ disruptive }) => disruptive)).toBe(false);
  });

  it('is in one lane, so that a wrong one meets one machine first', () => {
    const named = { ...spec, certSANs: [...spec.certSANs, 'k8s.example.com'] };
    const lanes = prepareMachines.plan(named, healthy).map(({ lane }) => lane);
    expect(new Set(lanes)).toEqual(new Set(['one-at-a-time']));
  });
});

describe('labels and taints', () => {
  const taint = { key: 'gpu', value: 'yes', effect: 'NoSchedule' as const };
  const marked = changing('w1', { labels: { disk: 'ssd' }, taints: [taint] });

  it('are added to the node when they are new', () => {
    const step = planned(marked, healthy).find(({ id }) => id === 'w1/labels');
    expect(step?.why).toBe('missing: disk, gpu:NoSchedule');
  });

  it('are removed when they are in the record but no longer in cluster.yaml', () => {
    const node = healthy.kube?.nodes.find(({ name }) => name === 'w1') ?? expect.fail('is there');
    const observed = withRecord(
      withNode(healthy, 'w1', { labels: { ...node.labels, disk: 'ssd' }, taints: [...node.taints, taint] }),
      marked,
    );
    expect(planned(spec, observed).filter(({ phase }) => phase === 'finish-change')).toMatchObject([
      { id: 'w1/unmark', title: 'remove from the node: disk, gpu:NoSchedule', why: 'no longer in cluster.yaml' },
      { id: 'record', why: 'the record is outdated' },
    ]);
  });

  it('stay when someone else set them', () => {
    const node = healthy.kube?.nodes.find(({ name }) => name === 'w1') ?? expect.fail('is there');
    expect(outline(spec, withNode(healthy, 'w1', { labels: { ...node.labels, theirs: 'x' } }))).toEqual([]);
  });
});

describe('what a killed run has left', () => {
  it('is undone on a control plane that is cordoned and out of the load balancers', () => {
    const drained = withFacts(healthy, 'cp1', () => ({ backends: { cp1: 'UP', cp2: 'DRAIN', cp3: 'UP' } }));
    const observed = withNode(drained, 'cp2', { schedulable: false, cordonedFor: CORDON_MARK });
    expect(planned(spec, observed)).toMatchObject([
      { id: 'cp2/rotation', title: 'put its API server back into the load balancers' },
      { id: 'cp2/uncordon', title: 'uncordon the node' },
    ]);
  });

  it.each(['DRAIN', 'MAINT', 'no check', 'DRAIN (agent)'])('is undone in a load balancer that reports %s', (state) => {
    const observed = withFacts(healthy, 'cp3', () => ({ backends: { cp1: state, cp2: 'UP', cp3: 'UP' } }));
    expect(outline(spec, observed)).toEqual(['return-machines: cp1/rotation']);
  });

  it.each(['UP', 'DOWN', 'UP 1/2', 'L7TOUT'])('nothing in a balancer that says %s', (state) => {
    const observed = withFacts(healthy, 'cp3', () => ({ backends: { cp1: state, cp2: 'UP', cp3: 'UP' } }));
    expect(outline(spec, observed)).toEqual([]);
  });

  it('is undone on a worker that quorate cordoned', () => {
    const observed = withNode(healthy, 'w1', { schedulable: false, cordonedFor: CORDON_MARK });
    expect(outline(spec, observed)).toEqual(['return-machines: w1/uncordon']);
  });

  it.each(['cp1', 'w1'])('nothing on %s, which its owner has cordoned', (name) => {
    expect(outline(spec, withNode(healthy, name, { schedulable: false }))).toEqual([]);
  });

  it('is undone by the change itself on a machine that still has one before it', () => {
    const observed = withNode(old, 'cp2', { schedulable: false, cordonedFor: CORDON_MARK });
    expect(of('roll-control-planes', outline(spec, observed))).toEqual([
      'snapshot',
      'cp2/roll',
      'cp3/roll',
      'cp1/roll',
    ]);
  });

  it('a machine that has left and is in the record still', () => {
    const smaller = makeSpec({ workers: 1 });
    const { w2: _gone, ...machines } = healthy.machines;
    const kube = healthy.kube ?? expect.fail('answers');
    const gone: Seen = {
      ...healthy,
      machines: { ...machines, w2: { name: 'w2', state: 'absent' } },
      kube: { ...kube, nodes: kube.nodes.filter(({ name }) => name !== 'w2') },
    };
    const lines = outline(smaller, facing(smaller, gone));
    expect(lines.filter((line) => line.includes('w2'))).toEqual([]);
    expect(lines.at(-1)).toBe('finish-change: record');
  });
});
