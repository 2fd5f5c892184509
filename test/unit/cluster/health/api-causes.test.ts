// When an edited object or a webhook is the finding, and when it is not.
import { beforeAll, describe, expect, it } from 'vitest';
import type { ObjectEdit } from '../../../../src/cluster/edits/edit.ts';
import { editNotes } from '../../../../src/cluster/edits/notes.ts';
import { situationsOf } from '../../../../src/cluster/health/situations.ts';
import { unexplainedProblems } from '../../../../src/cluster/health/unexplained.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec.ts';

const spec = makeSpec();
const field = { path: 'data.Corefile', change: 'differs', manager: 'kubectl-edit' };
const COREFILE: ObjectEdit = {
  key: 'ConfigMap/kube-system/coredns',
  addon: 'dns',
  changed: [field],
  added: [],
  method: 'apply',
};
const ADDITION: ObjectEdit = { ...COREFILE, key: 'Deployment/kube-system/coredns', changed: [], added: [field] };
const UNRELATED: ObjectEdit = { ...COREFILE, key: 'Service/kube-system/metrics-server', addon: 'metrics' };
const RESTORE = 'quorate up --restore-objects configmap/coredns';

let healthy: Seen;
beforeAll(async () => {
  healthy = await healthyCluster(spec);
});

const kube = () => healthy.kube ?? expect.fail('no API');
const commands = (observed: Seen) => situationsOf(spec, observed).map(({ command }) => command);
const edited = (...edits: ObjectEdit[]): Seen => ({ ...healthy, inspection: { edits: { edits, unchecked: [] } } });

function withoutDns({ inspection }: Seen, nodes: readonly string[] = []): Seen {
  return {
    ...healthy,
    kube: { ...kube(), workloads: kube().workloads.map((one) => ({ ...one, ready: 0 })) },
    inspection: { ...inspection, workloads: { 'Deployment kube-system/coredns': { reason: 'forwrad', nodes } } },
  };
}

describe('an edit', () => {
  it('is only a note while no check fails, and an added field is not even that', () => {
    expect(commands(edited(COREFILE, ADDITION))).toEqual([]);
    const text = 'configmap/coredns was changed by hand in kube-system: data.Corefile differs (by kubectl-edit)';
    expect(editNotes(edited(COREFILE, ADDITION))).toMatchObject([{ text, fix: RESTORE }]);
  });

  it.each<[ObjectEdit[], string]>([
    [[COREFILE, ADDITION, UNRELATED], RESTORE],
    [[ADDITION], 'quorate up --restore-objects deployment/coredns --remove-added-fields'],
    [[{ ...COREFILE, method: 'pending' }], 'quorate up'],
    [[UNRELATED], 'quorate kubectl -n kube-system describe deployment coredns'],
  ])('is restored only if it could explain the failure (%#)', (edits, command) => {
    const found = situationsOf(spec, withoutDns(edited(...edits)));
    expect(found).toMatchObject([{ id: 'addon-broken', command }]);
    expect(found[0]?.found.join()).toContain('forwrad');
  });

  it('is not blamed for the pods of a machine that is down', () => {
    const machines = { ...healthy.machines, w2: { name: 'w2', state: 'stopped' as const } };
    expect(commands({ ...withoutDns(edited(COREFILE), ['w2', 'w2']), machines })).toEqual(['quorate machine start w2']);
  });

  it('that drops the label is not taken for a deletion', () => {
    const { [COREFILE.key]: _digest, ...addons } = kube().addons;
    expect(commands({ ...edited(COREFILE), kube: { ...kube(), addons } })).toEqual([RESTORE]);
  });

  it('that could not be looked for is a note', () => {
    expect(editNotes({ ...healthy, inspection: { errors: { edits: 'refused' } } })).toMatchObject([
      { id: 'objects-unchecked' },
    ]);
  });
});

it('a webhook that blocks a Lease is the cause of the missing leader', () => {
  const by = [{ resource: 'validatingwebhookconfiguration', name: 'engine' }];
  const { 'kube-scheduler': _lease, ...leases } = kube().leases;
  const observed: Seen = {
    ...healthy,
    kube: { ...kube(), leases },
    inspection: {
      refusal: { reason: 'timeout', isTimeout: true },
      blockedWrites: [{ purpose: 'election', what: 'the Lease', subject: 'kube-scheduler', reason: 'hangs', by }],
    },
  };
  const found = situationsOf(spec, observed);
  expect(found).toMatchObject([
    { id: 'writes-blocked', command: 'quorate kubectl delete validatingwebhookconfiguration engine' },
  ]);
  expect(found[0]?.consequences).toContain('kube-scheduler has no leader');
  expect(unexplainedProblems(spec, observed, found)).toEqual([]);
});
