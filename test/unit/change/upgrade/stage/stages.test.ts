// An upgrade in stages: which workers a stage holds, and that no other plan upgrades them.

import { beforeAll, describe, expect, it } from 'vitest';
import { makePlan } from '../../../../../src/change/engine/plan.ts';
import { heldByMachines, heldWorkers } from '../../../../../src/change/open/upgrade-stage.ts';
import { PHASES } from '../../../../../src/change/up/phases.ts';
import { stageBack, stageForward } from '../../../../../src/change/upgrade/stage/choose.ts';
import { recordStage } from '../../../../../src/change/upgrade/stage/record.ts';
import { workerChoice } from '../../../../../src/cli/commands/upgrade.ts';
import { stageNotes } from '../../../../../src/cluster/findings/upgrade-stage.ts';
import { noteOf } from '../../../../../src/cluster/findings/views.ts';
import type { ObservedMachine } from '../../../../../src/cluster/observed.ts';
import {
  type ClusterRecord,
  readRecord,
  recordAfterChange,
  recordBeforeChange,
  recordObject,
} from '../../../../../src/node/cluster-record.ts';
import type { HeldWorkers } from '../../../../../src/spec/settings/held-workers.ts';
import type { ClusterSpec } from '../../../../../src/spec/types.ts';
import { API_DOWN, healthyCluster, type Seen } from '../../../../helpers/observed.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';
import { kubeadmWorker } from '../../../../support/hosts/layouts.ts';
import stored from '../../../repo/released/stored-ee2e4749.json' with { type: 'json' };

const [OLD, NEW] = ['v1.36.3', 'v1.37.3'];
const at = (kubernetesVersion: string, workers = 2) => makeSpec({ workers, overrides: { kubernetesVersion } });
const chosen = (spec: ClusterSpec, held: HeldWorkers): ClusterSpec => ({ ...spec, stage: { held, isChosen: true } });
const SPEC = at(NEW);
let before: Seen;
let after: Seen;
/** Everything is at the new version but w2. */
let staged: Seen;

const kubeOf = ({ kube }: Seen) => kube ?? expect.fail('answers');
const recordOf = (seen: Seen) => kubeOf(seen).record ?? expect.fail('is there');

function recorded(seen: Seen, fields: Partial<ClusterRecord>): Seen {
  return { ...seen, kube: { ...kubeOf(seen), record: { ...recordOf(seen), ...fields } } };
}

const changesOf = (spec: ClusterSpec, seen: Seen): readonly string[] =>
  makePlan(spec, seen, PHASES).flatMap(({ steps }) =>
    steps.flatMap(({ id, title }) => (/\/roll$/.test(id) ? `${id} ${title}` : [])),
  );

beforeAll(async () => {
  [before, after] = await Promise.all([healthyCluster(at(OLD)), healthyCluster(SPEC)]);
  const worker = (name: string, installed: Seen): ObservedMachine => {
    const facts = after.machines[name]?.facts ?? expect.fail(name);
    const { binaries = {} } = installed.machines[name]?.facts ?? {};
    return { name, state: 'running', facts: { ...facts, binaries, layout: kubeadmWorker({}) } };
  };
  const nodes = kubeOf(after).nodes.map((node) => (node.name === 'w2' ? { ...node, version: OLD } : node));
  const machines = { ...after.machines, w1: worker('w1', after), w2: worker('w2', before) };
  const mixed = { ...after, machines, kube: { ...kubeOf(after), nodes } };
  staged = recorded(mixed, { previousVersion: OLD, heldWorkers: { w2: OLD } });
});

describe('a stage', () => {
  it('holds the workers that it does not take', () => {
    expect(stageForward(at(OLD), before, [], NEW).held).toEqual({ w1: OLD, w2: OLD });
    expect(stageForward(at(OLD), before, ['w1'], NEW).held).toEqual({ w2: OLD });
    expect(stageForward(SPEC, staged, ['w1'], NEW).held).toEqual({ w2: OLD });
    expect(stageForward(SPEC, staged, ['w2'], NEW).held).toEqual({});
  });

  it.each([
    ['duringStage', { kubernetesVersion: OLD, upgradingTo: NEW }],
    ['afterStage', { kubernetesVersion: NEW, previousVersion: OLD }],
  ] as const)('that ee2e4749 has recorded (%s) still holds its worker', (moment, versions) => {
    const record = readRecord(stored.records[moment]).record ?? expect.fail('unreadable');
    expect(record).toMatchObject({ ...versions, heldWorkers: { w2: OLD }, machines: { length: 5 } });
    const seen = { ...staged, kube: { ...kubeOf(staged), record } };
    expect(heldWorkers(SPEC, seen)).toEqual({ w2: OLD });
    expect(changesOf(SPEC, seen)).toEqual([]);
  });

  it('keeps each version when the control planes go further', () => {
    expect(stageForward(SPEC, staged, [], 'v1.37.4').held).toEqual({ w1: NEW, w2: OLD });
  });

  it('changes the control planes and its workers, and no other', () => {
    const ids = changesOf(chosen(SPEC, { w2: OLD }), before).map((line) => line.split('/')[0]);
    expect(ids.toSorted()).toEqual(['cp1', 'cp2', 'cp3', 'w1']);
  });

  it('takes a worker back to the version of the held ones, or else to the previous one', () => {
    expect(stageBack(SPEC, staged, ['w1'])).toEqual({ version: NEW, held: { w1: OLD, w2: OLD } });
    expect(stageBack(SPEC, recorded(after, { previousVersion: OLD }), ['w1']).held).toEqual({ w1: OLD });
    expect(changesOf(chosen(SPEC, { w1: OLD, w2: OLD }), staged)).toEqual([
      `w1/roll change Kubernetes from ${NEW} to ${OLD}`,
    ]);
    expect(() => stageBack(SPEC, after, ['w1'])).toThrow('no upgrade to roll back');
  });

  it('keeps to the skew policy, and takes no control plane back', () => {
    const behind = recorded(staged, { heldWorkers: { w2: 'v1.34.4' } });
    expect(stageForward(SPEC, behind, [], NEW).held).toEqual({ w2: 'v1.34.4' });
    expect(() => stageForward(SPEC, behind, [], 'v1.38.0')).toThrow('w2 (v1.34.4) would be more than 3 minor versions');
    expect(() => stageForward(SPEC, staged, ['w1'], 'v1.37.2')).toThrow('cannot go back');
  });

  it('is recorded before cluster.yaml changes, and only once', () => {
    const phase = recordStage(async () => {});
    expect(phase.plan(chosen(SPEC, { w2: OLD }), before)).toHaveLength(1);
    expect(phase.plan(chosen(SPEC, { w2: OLD }), staged)).toEqual([]);
  });

  it.each([{ workers: [''] }, { workers: [' , '] }, { zone: [''] }, { selector: ' ' }])('refuses %o', (flags) => {
    expect(() => workerChoice(flags)).toThrow('is empty');
  });

  it('takes lists with commas or spaces', () => {
    expect(workerChoice({ workers: ['w1,w2', 'w3'] })).toEqual({ names: ['w1', 'w2', 'w3'] });
    expect([workerChoice({ controlPlanesOnly: true }), workerChoice({})]).toEqual([{ names: [] }, undefined]);
  });
});

describe('between the stages', () => {
  it('up changes no version, and the last stage changes the rest', () => {
    expect(changesOf(SPEC, staged)).toEqual([]);
    expect(changesOf(chosen(SPEC, {}), staged)).toEqual([`w2/roll change Kubernetes from ${OLD} to ${NEW}`]);
  });

  it('a new worker gets the old version', () => {
    expect(heldWorkers(at(NEW, 3), staged)).toEqual({ w2: OLD, w3: OLD });
    expect(heldWorkers(at(NEW, 3), after)).toEqual({});
  });

  it('a held worker cannot become a control plane', () => {
    const machines = SPEC.machines.map((one) =>
      one.name === 'w2' ? { ...one, role: 'control-plane' as const, takesWorkloads: true as const } : one,
    );
    expect(() => makePlan({ ...SPEC, machines }, staged, PHASES)).toThrow('w2 cannot become a control plane');
  });

  it("without the API, etcd's record counts, and else what the workers have installed", () => {
    const down = { ...staged, kube: API_DOWN };
    const record = { ...recordOf(staged), heldWorkers: { w1: OLD } };
    expect(heldWorkers(SPEC, { ...down, stored: { copies: [], record } })).toEqual({ w1: OLD });
    expect(heldWorkers(SPEC, { ...down, stored: { copies: [] } })).toEqual({ w2: OLD });
  });

  it('a restore believes the workers, and the backup only for those that it cannot read', () => {
    expect(heldByMachines(SPEC, staged, { w1: OLD })).toEqual({ w2: OLD });
    const machines = { ...staged.machines, w1: { name: 'w1', state: 'unreachable' } } as const;
    expect(heldByMachines(SPEC, { ...staged, machines }, { w1: OLD })).toEqual({ w1: OLD, w2: OLD });
    expect(heldByMachines(SPEC, before)).toEqual({});
  });

  it('the record keeps the stage, and loses it with the last held worker or a rollback', () => {
    const [record, spec] = [recordOf(staged), chosen(SPEC, { w2: OLD })];
    const { data } = recordObject(recordAfterChange(spec, record)) as { data?: Record<string, string> };
    expect(readRecord(data).record?.heldWorkers).toEqual({ w2: OLD });
    expect(recordBeforeChange(spec, record, [], 0).heldWorkers).toEqual({ w2: OLD });
    expect(recordAfterChange(chosen(at(NEW, 1), { w2: OLD }), record, [{ name: 'w2' }])).not.toHaveProperty(
      'heldWorkers',
    );
    expect(recordBeforeChange(chosen(at(OLD), { w2: OLD }), record, [], 0)).not.toHaveProperty('heldWorkers');
  });

  it('the note has the next command, but not as a fix', () => {
    const text = `w2 stays at ${OLD}; to finish the upgrade: quorate upgrade --to ${NEW}`;
    expect(stageNotes(staged).map(noteOf)).toEqual([
      { id: 'upgrade-staged', severity: 'note', text, more: expect.any(String) },
    ]);
    expect(stageNotes(after).map(noteOf)).toEqual([]);
  });
});
