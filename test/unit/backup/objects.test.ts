import { describe, expect, it } from 'vitest';
import { withAccess } from '../../../src/backup/objects/access.ts';
import { addressRequest } from '../../../src/backup/objects/addresses.ts';
import type { Served, StoredObject } from '../../../src/backup/objects/catalogue.ts';
import { claimAndVolume, lostBy } from '../../../src/backup/objects/claims.ts';
import { primaryOf, withDatabases } from '../../../src/backup/objects/cloudnative-pg.ts';
import { changedFields, isDerived } from '../../../src/backup/objects/content.ts';
import { compare } from '../../../src/backup/objects/plan.ts';
import type { PlannedObject } from '../../../src/backup/objects/planned.ts';
import { prepared, rankOf } from '../../../src/backup/objects/prepare.ts';
import { requireSelection } from '../../../src/backup/objects/select.ts';
import { isTask } from '../../../src/backup/objects/tasks.ts';
import { removedApisIn } from '../../../src/cluster/observe/removed-apis.ts';
import { silentContext } from '../../../src/core/context.ts';

const object = (kind: string, rest: object = {}, metadata: object = {}, apiVersion = 'v1'): StoredObject => ({
  ...{ apiVersion, kind, metadata: { name: 'a', namespace: 'shop', uid: 'old', ...metadata } },
  ...rest,
});
const plain = (value: unknown) => JSON.parse(JSON.stringify(value));
const selected = (one: StoredObject) => ({ served: {} as Served, object: one, isNeeded: false });
const CLAIM = object('PersistentVolumeClaim', { spec: { volumeName: 'pv' } });

it.each([
  ['Pod', 'apps/v1 ReplicaSet', true],
  ['Pod', 'postgresql.cnpg.io/v1 Cluster', true],
  ['Job', 'batch/v1 CronJob', true],
  ['PersistentVolumeClaim', 'v1 Pod', true],
  ['PersistentVolumeClaim', 'apps/v1 StatefulSet', false],
  ['Service', 'apps/v1 StatefulSet', false],
  ['Secret', 'postgresql.cnpg.io/v1 Cluster', false],
  ['StatefulSet', 'monitoring.coreos.com/v1 Prometheus', false],
])('a %s of a %s comes back by itself: %s', (kind, owner, is) => {
  const [apiVersion, ownerKind] = owner.split(' ');
  expect(isDerived(object(kind, {}, { ownerReferences: [{ apiVersion, kind: ownerKind, controller: true }] }))).toBe(
    is,
  );
});

describe("a person's role binding", () => {
  const name = 'quorate:access:dana-1';
  const planned = (isNamed: boolean, expires = '2999-01-01T00:00:00Z') => {
    const annotations = { 'quorate/access': JSON.stringify({ user: 'dana', groups: [], expires, authority: '' }) };
    return compare({ ...selected(object('RoleBinding', {}, { name, annotations })), isNamed }, undefined, false);
  };

  it.each([
    ['was revoked', false, [name], [], 'skip', 'it was revoked'],
    ['was revoked, and is named', true, [name], [], 'skip', 'it was revoked'],
    ['has its anchor', false, [], [name], 'create', 'dana gets access again'],
    ['has no trace', false, [], [], 'skip', `dana may have been revoked; if not, restore rolebinding/${name}`],
    ['has no trace, and is named', true, [], [], 'create', 'dana gets access again, and may have been revoked'],
  ])('that %s', (_what, isNamed, revoked, alive, action, note) => {
    const once = withAccess(planned(isNamed), { revoked, alive });
    expect(once).toMatchObject({ action, note });
    expect(withAccess(once, { revoked, alive })).toEqual(once);
  });

  it('is left out once its certificate has expired', () => {
    expect(withAccess(planned(true, '2020-01-01T00:00:00Z'), { revoked: [], alive: [name] }).action).toBe('skip');
  });
});

describe('a restored object', () => {
  it('has its finalizers, but no owner, UID or status', () => {
    const stored = object(
      'Order',
      { spec: {}, status: {} },
      { ownerReferences: [{}], finalizers: ['f', 'foregroundDeletion'] },
    );
    expect(plain(prepared(stored))).toEqual({
      apiVersion: 'v1',
      kind: 'Order',
      metadata: { name: 'a', namespace: 'shop', finalizers: ['f'] },
      spec: {},
    });
  });

  it('takes only the addresses that somebody chose to another cluster', () => {
    const managedFields = [
      { fieldsV1: { 'f:spec': { 'f:ports': { 'k:{"port":80,"protocol":"TCP"}': { 'f:nodePort': {} } } } } },
    ];
    const ports = [80, 443].map((port) => ({ port, nodePort: 30_000 + port }));
    const specOf = (clusterIP: string) =>
      plain(prepared(object('Service', { spec: { clusterIP, ports } }, { managedFields })).spec);
    expect(specOf('10.96.0.7')).toEqual({ ports: [{ port: 80, nodePort: 30_080 }, { port: 443 }] });
    expect(specOf('None').clusterIP).toBe('None');
  });

  it('asks MetalLB for its address, unless it asks already', () => {
    const status = { loadBalancer: { ingress: [{ ip: '192.0.2.7' }] } };
    const annotations = { 'metallb.io/ip-allocated-from-pool': 'p' };
    expect(addressRequest(object('Service', { spec: {}, status }, { annotations }))).toEqual({
      'metallb.io/loadBalancerIPs': '192.0.2.7',
    });
    expect(
      addressRequest(object('Service', { spec: { loadBalancerIP: '192.0.2.7' }, status }, { annotations })),
    ).toBeUndefined();
  });

  it('is a Job without the labels of its former UID', () => {
    const labels = { 'batch.kubernetes.io/controller-uid': 'old', app: 'a' };
    const spec = { selector: {}, template: { metadata: { labels } } };
    expect(plain(prepared(object('Job', { spec }, { labels }, 'batch/v1')).spec)).toEqual({
      template: { metadata: { labels: { app: 'a' } } },
    });
  });

  it('comes after what it needs', () => {
    const kinds = [
      'CustomResourceDefinition',
      'Namespace',
      'PersistentVolume',
      'PersistentVolumeClaim',
      'Secret',
      'StatefulSet',
      'Order',
      'ResourceQuota',
    ];
    expect(kinds.toReversed().sort((a, b) => rankOf({ kind: a }) - rankOf({ kind: b }))).toEqual(kinds);
  });
});

describe('a claim', () => {
  const volume = (policy: string, name = 'a') => ({
    spec: { persistentVolumeReclaimPolicy: policy, claimRef: { namespace: 'shop', name, uid: 'old' } },
  });

  it.each([
    ['Retain', volume('Retain'), undefined],
    ['Delete', volume('Retain'), undefined],
    ['Retain', undefined, undefined],
    ['Delete', undefined, 'volume pv was deleted with its claim'],
    ['Delete', volume('Delete'), 'volume pv is being deleted'],
    ['Retain', volume('Retain', 'other'), 'volume pv belongs to claim shop/other'],
  ])('whose volume had the policy %s: case %#', (policy, present, why) => {
    expect(lostBy(CLAIM, volume(policy), present)).toBe(why);
  });

  it('that exists is never overwritten, and the plan names its old volume', () => {
    const kept = compare(selected(CLAIM), object('PersistentVolumeClaim', { spec: { volumeName: 'empty' } }), true);
    expect(
      claimAndVolume(kept, compare(selected(object('PersistentVolume', { spec: {} })), undefined, true), {
        data: 'survived',
        why: '',
      }),
    ).toMatchObject([{ action: 'keep', note: expect.stringContaining('for the old data') }]);
  });
});

it.each([
  ['a standby 2, b primary 2', 'b'],
  ['a primary 1, b primary 2', 'b'],
  ['a primary 2, b primary 2', undefined],
  ['a primary 1, b standby 2', undefined],
  ['a primary 1, b', undefined],
])('the last primary of %s is %s', (text, primary) => {
  const instances = text.split(', ').map((one) => one.split(' '));
  expect(
    primaryOf(
      instances.map(([name = '', role, line]) => ({ name, role: role as 'primary', timeline: Number(line ?? 0) })),
    ),
  ).toBe(primary);
});

describe('a CloudNativePG whose volumes cannot be read', () => {
  const planned = (id: string, one: StoredObject) =>
    ({ served: { id }, object: one, body: one, action: 'create', data: 'unchecked' }) as PlannedObject;
  const instance = (name: string, instanceRole: string) => {
    const labels = Object.entries({ cluster: 'db', pvcRole: 'PG_DATA', instanceName: name, instanceRole });
    const metadata = { name, labels: Object.fromEntries(labels.map(([key, value]) => [`cnpg.io/${key}`, value])) };
    return planned('persistentvolumeclaims', object('PersistentVolumeClaim', {}, metadata));
  };
  const cluster = planned('clusters.postgresql.cnpg.io', object('Cluster', {}, { name: 'db' }));
  const plan = (...confirmed: readonly string[]) =>
    withDatabases(silentContext(), [cluster, instance('db-1', 'replica'), instance('db-2', 'primary')], confirmed);

  it.each([
    [[], 'shop/db-2', ['replica', 'primary']],
    [['shop/db-1'], 'shop/db-1', ['primary', 'replica']],
  ])('with --confirm %j needs the name %s, and starts from that instance', async (confirmed, name, roles) => {
    const [first, ...claims] = await plan(...confirmed);
    expect(first?.irreversible).toMatchObject({ effect: 'deletes-data', name });
    expect(claims.map(({ body }) => body.metadata.labels?.['cnpg.io/instanceRole'])).toEqual(roles);
  });

  it('has only one primary', () => expect(plan('shop/db-1', 'shop/db-2')).rejects.toMatchObject({ code: 'USAGE' }));
});

it.each([
  ['PerconaXtraDBClusterRestore', {}, true],
  ['PipelineRun', {}, true],
  ['Load', { status: { completionTime: '2026-01-01T00:00:00Z' } }, true],
  ['ScheduledBackup', {}, false],
  ['Backup', { spec: { schedule: { cron: '0 0 * * *' } } }, false],
  ['ScaledJob', {}, false],
  ['Canary', { status: { phase: 'Succeeded' } }, false],
])('a %s with %j is one-time work: %s', (kind, rest, is) => {
  expect(isTask({ id: 'x.example.test', isCustom: true } as Served, object(kind, rest))).toBe(is);
});

it('changed fields are named without their values', () => {
  expect(changedFields({ data: { a: 'x' }, list: [{ b: 1 }] }, { data: { a: 'y', c: 'z' }, list: [{ b: 2 }] })).toEqual(
    ['data.a', 'data.c', 'list[0].b'],
  );
});

it('a restore of objects needs a selection', () => {
  expect(() => requireSelection({ names: [] }, 'latest')).toThrow('name a namespace');
  expect(() => requireSelection({ names: ['web'] }, 'latest')).toThrow('KIND/NAME');
});

describe('before an upgrade', () => {
  it('clients of removed APIs are named', () => {
    const line = (release: string, version: string) =>
      `apiserver_requested_deprecated_apis{group="g",removed_release="${release}",resource="r",subresource="",version="${version}"} 1`;
    const metrics = [line('1.32', 'v1beta3'), line('1.40', 'v1beta4'), line('', 'v1')].join('\n');
    const audit = JSON.stringify({
      user: { username: 'ci' },
      userAgent: 'helm/3 (linux)',
      objectRef: { apiGroup: 'g', apiVersion: 'v1beta3', resource: 'r' },
    });
    expect(removedApisIn(metrics, audit, 'v1.32.3')).toEqual([
      { api: 'g/v1beta3 r', removedIn: 'v1.32', clients: ['ci (helm/3)'] },
    ]);
  });
});
