// When an edited object or a webhook is the finding, and when it is not.

import { beforeAll, describe, expect, it } from 'vitest';
import { countDrift } from '../../../src/cluster/addons/edits/drift.ts';
import type { ObjectEdit } from '../../../src/cluster/addons/edits/edit.ts';
import { editNotes } from '../../../src/cluster/addons/edits/notes.ts';
import { noteOf } from '../../../src/cluster/findings/views.ts';
import { suspectNames } from '../../../src/diagnosis/advice/suspects.ts';
import { situationsOf } from '../../../src/diagnosis/situations.ts';
import { unexplainedProblems } from '../../../src/diagnosis/unexplained.ts';
import { healthyCluster, longAfterBoot, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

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
    expect(editNotes(edited(COREFILE, ADDITION)).map(noteOf)).toMatchObject([{ text, fix: RESTORE }]);
  });

  it.each<[string, ObjectEdit, number]>([
    ['a changed field', COREFILE, 1],
    ['an added field', ADDITION, 1],
    ['a restart', { ...ADDITION, added: [{ ...field, path: 'spec.template.metadata.annotations' }] }, 0],
    ["an object that is the user's to edit", { ...COREFILE, isSeed: true }, 0],
    ['an edit that a step overwrites', { ...COREFILE, method: 'pending' }, 0],
  ])('counts as drift or not: %s', (_what, edit, drift) => {
    expect(countDrift(edited(edit), [])).toBe(drift);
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
    expect(editNotes({ ...healthy, inspection: { errors: { edits: 'refused' } } }).map(noteOf)).toMatchObject([
      { id: 'objects-unchecked' },
    ]);
  });
});

it('a webhook that blocks a Lease is the cause of the missing leader', () => {
  const by = [
    { resource: 'validatingwebhookconfiguration', name: 'engine', webhook: 'a.example.com', failure: 'hangs' } as const,
  ];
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
    {
      id: 'writes-blocked',
      command: `quorate kubectl patch validatingwebhookconfiguration engine -p '{"webhooks":[{"name":"a.example.com","failurePolicy":"Ignore","timeoutSeconds":1}]}'`,
    },
  ]);
  expect(found[0]?.consequences).toContain('kube-scheduler has no leader');
  expect(unexplainedProblems(spec, observed, found)).toEqual([]);
});

it("a webhook that refuses flannel's pods is narrowed, and the workers get no command", () => {
  const by = [
    { resource: 'validatingwebhookconfiguration', name: 'policy', webhook: 'a.example.com', failure: 'down' } as const,
  ];
  const subject = 'DaemonSet kube-flannel/kube-flannel-ds';
  const flannel = {
    kind: 'DaemonSet',
    namespace: 'kube-flannel',
    name: 'kube-flannel-ds',
    desired: 5,
    ready: 3,
  } as const;
  const sandboxes = ['w1', 'w2'].map((node) => ({
    node,
    pod: 'shop/policy',
    attempts: 4,
    error: 'no lease',
    isNetwork: true,
  }));
  const observed = longAfterBoot({
    ...healthy,
    kube: { ...kube(), workloads: [flannel] },
    inspection: {
      sandboxes,
      workloads: { [subject]: { reason: 'failed calling webhook', nodes: [] } },
      blockedWrites: [{ purpose: 'pods', what: 'new pods of kube-flannel-ds', subject, reason: 'refused', by }],
    },
  });
  const found = situationsOf(spec, observed);
  expect(found).toHaveLength(1);
  expect(found[0]?.command).toMatch(
    /^quorate kubectl patch validatingwebhookconfiguration policy .*not-pods-of-kube-flannel/,
  );
  expect(found[0]?.command).not.toContain('Ignore');
  expect(found[0]?.consequences).toEqual(expect.arrayContaining(['w1 cannot start pods', 'w2 cannot start pods']));
  expect(suspectNames(found, unexplainedProblems(spec, observed, found))).toEqual([]);
});

it('a deleted Service kube-dns explains the failed lookups, so no machine is compared', () => {
  const { 'Service/kube-system/kube-dns': _digest, ...addons } = kube().addons;
  const attempts = [{ origin: 'pod', service: 'ok', dns: 'timeout', servers: [spec.networking.dnsServiceIP] }] as const;
  const services = { nodes: spec.machines.map(({ name }) => ({ node: name, attempts })) };
  const observed = longAfterBoot({ ...healthy, kube: { ...kube(), addons }, inspection: { services } });
  const found = situationsOf(spec, observed);
  expect(found).toMatchObject([{ command: 'quorate up', found: ['Service kube-system/kube-dns'] }]);
  expect(unexplainedProblems(spec, observed, []).map(({ condition }) => condition)).toContain('service-access');
  expect(suspectNames(found, unexplainedProblems(spec, observed, found))).toEqual([]);
});

it.each(['/flannel-standby', 'DaemonSet/kube-system/flannel-standby'])('up restores a deleted %s', (suffix) => {
  const addons = Object.fromEntries(Object.entries(kube().addons).filter(([key]) => !key.endsWith(suffix)));
  expect(commands({ ...healthy, kube: { ...kube(), addons } })).toEqual(['quorate up']);
});
