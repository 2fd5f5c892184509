// Objects come back as they were, or the restore says how they differ. Needs no cluster.
import { beforeEach, expect, it } from 'vitest';
import type { StoredObject } from '../../src/backup/objects/catalogue.ts';
import { diffObjects } from '../../src/backup/objects/diff.ts';
import { awaitReadiness } from '../../src/backup/objects/readiness.ts';
import { exported } from '../../src/backup/objects/restore.ts';
import { selectObjects } from '../../src/backup/objects/select.ts';
import { applyAddonObject } from '../../src/cluster/addons/apply-addon.ts';
import { stampAddon } from '../../src/cluster/kube/addons.ts';
import type { KubeClient } from '../../src/cluster/kube/client.ts';
import { readKube } from '../../src/cluster/observe/read-kube.ts';
import { addonObjects } from '../../src/node/addons/index.ts';
import { until } from '../support/wait.ts';
import {
  addWebhook,
  apply,
  ctx,
  define,
  enterNamespace,
  kube,
  make,
  namespace,
  RESTORE,
  read,
  remove,
  restore,
  save,
  setStatus,
  spec,
  withSnapshot,
} from './restore-objects/stage.ts';

beforeEach(enterNamespace);

const containers = [{ name: 'main', image: 'none' }];
const labels = { app: 'web' };
const deployment = () =>
  make('apps/v1 Deployment web', {
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } },
  });
const service = (name: string, more: object = {}, metadata: object = {}) =>
  make(`v1 Service ${name}`, { spec: { ports: [{ port: 80 }], ...more } }, metadata);
const claim = (more: object, metadata: object = {}) =>
  make(
    'v1 PersistentVolumeClaim data',
    { spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } }, ...more } },
    metadata,
  );
const ownedBy = ({ apiVersion, kind, metadata: { name, uid } }: StoredObject) => ({
  ownerReferences: [{ apiVersion, kind, name, uid, controller: true }],
});
const saying = (text: string) => expect.stringContaining(text);
const removeNamespace = () => remove(make(`v1 Namespace ${namespace}`));

/** Creates, saves and deletes them. */
async function lose(...objects: readonly StoredObject[]) {
  for (const one of objects) await apply(one);
  const saved = await save();
  await remove(...objects);
  return saved;
}

it('gives fields back to their managers, and keeps finalizers', async () => {
  const finalizers = ['example.test/keep'];
  const settings = (data: object) => make('v1 ConfigMap settings', { data }, { finalizers });
  await apply(make('v1 ConfigMap settings', { data: { other: '1' } }), 'colleague');
  const before = await apply(settings({ colour: 'blue', dropped: '1' }));
  const saved = await lose(settings({ colour: 'blue', dropped: '1' }));
  for (const overwrite of [false, true]) {
    expect((await restore(saved, { overwrite })).result.settings?.differs).toEqual([]);
    expect((await read(before)).metadata).toMatchObject({ finalizers, managedFields: before.metadata.managedFields });
    expect((await apply(settings({ colour: 'red' }))).data).toEqual({ colour: 'red', other: '1' });
    await expect(apply(settings({ other: '2' }))).rejects.toThrow('conflict with "colleague"');
  }
});

it('restores a namespace without a difference, and then has nothing to do', async () => {
  const account = make('v1 ServiceAccount default', { imagePullSecrets: [{ name: 'registry' }] });
  const ports = ['TCP', 'UDP'].map((protocol) => ({ name: protocol.toLowerCase(), port: 53, protocol }));
  const balanced = await apply(service('balanced', { type: 'LoadBalancer', externalTrafficPolicy: 'Local', ports }));
  const quota = make('v1 ResourceQuota quota', { spec: { hard: { secrets: '5' } } });
  const others = [
    service('headless', { clusterIP: 'None' }),
    service('alias', { type: 'ExternalName', externalName: 'a.test' }),
  ];
  for (const one of [account, deployment(), make('v1 Pod bare', { spec: { containers } }), claim({}), quota, ...others])
    await apply(one);
  const saved = await save();
  await removeNamespace();
  const { plan, result } = await restore(saved);
  expect(
    [plan, result].flatMap(Object.entries).filter(([, one]) => one.differs.length > 0 || one.note || one.error),
  ).toEqual([]);
  expect((await read(balanced)).spec).toEqual(balanced.spec);
  await apply({ ...account, imagePullSecrets: [{ name: 'mirror' }] });
  const again = Object.entries((await restore(saved, { overwrite: true })).result);
  expect(again.flatMap(([name, { action, error }]) => (action === 'keep' ? [] : (error ?? name)))).toEqual(['default']);
});

it('names addresses that were taken, also after the plan, and never replaces a chosen one', async () => {
  const all = [
    await apply(service('early')),
    await apply(service('late', { type: 'NodePort' })),
    await apply(service('chosen', { clusterIP: '10.43.0.99' })),
  ];
  const [early, late, chosen] = all.map((one) => one.spec as object);
  const saved = await save();
  await remove(...all);
  await apply(service('a', early));
  await apply(service('b', chosen));
  const { plan, result } = await restore(saved, {}, () => apply(service('c', late)));
  const differs = ['spec.clusterIP', 'spec.clusterIPs[0]'];
  for (const one of [plan.early, result.early])
    expect(one).toMatchObject({ differs, note: saying(`gone to Service ${namespace}/a`) });
  expect(result.late).toMatchObject({ differs: ['spec.ports[0].nodePort', ...differs], isWarning: true });
  expect([plan.chosen?.note, result.chosen?.error]).toEqual([saying('give it up'), saying('already allocated')]);
});

it('gives kube-dns its address, and replaces one at another address', async () => {
  const [dns] = addonObjects(spec, { caCertificate: '' })
    .filter(({ metadata }) => metadata.name === 'kube-dns')
    .map(stampAddon) as [StoredObject];
  const right = { spec: { clusterIP: spec.networking.dnsServiceIP } };
  await applyAddonObject(kube, dns);
  const { objects } = await selectObjects(kube, 'backup', { namespace: 'kube-system', names: ['service/kube-dns'] });
  await remove(dns);
  await restore(objects);
  expect([await read(dns), ...exported(ctx, objects)]).toMatchObject([right, right]);
  await remove(dns);
  await apply({ ...dns, spec: { ...(dns.spec as object), clusterIP: undefined } });
  expect((await restore(objects)).plan['kube-dns']?.note).toContain('delete this Service');
  expect((await readKube(kube, spec)).addons).toEqual({ 'Service/kube-system/kube-dns': '' });
  const squatter = await apply(service('squatter', right.spec));
  await expect(applyAddonObject(kube, dns)).rejects.toThrow('squatter has to give up');
  await remove(squatter);
  await applyAddonObject(kube, dns);
  expect([await read(dns), (await readKube(kube, spec)).misplaced]).toMatchObject([right, undefined]);
});

it('brings a token back only if it is named and its ServiceAccount survived', async () => {
  const annotations = { 'kubernetes.io/service-account.name': 'ci' };
  await apply(make('v1 ServiceAccount ci'));
  const secret = await apply(make('v1 Secret token', { type: 'kubernetes.io/service-account-token' }, { annotations }));
  const token = () => until('it has a token', async () => atob(((await read(secret)).data as { token: string }).token));
  const [old, saved] = [await token(), await save()];
  await remove(secret);
  expect((await restore(saved)).plan.token?.note).toContain('may have been revoked');
  expect(await token()).not.toBe(old);
  await remove(secret);
  const named = saved.map((one) => ({ ...one, isNamed: true as const }));
  expect([(await restore(named)).plan.token?.note, await token()]).toEqual([saying('valid again'), old]);
  const review = { method: 'POST', body: { spec: { token: old } } } as const;
  expect(await kube.request('review', '/apis/authentication.k8s.io/v1/tokenreviews', review)).toMatchObject({
    status: { authenticated: true },
  });
  await removeNamespace();
  const { plan, result } = await restore(saved);
  for (const one of [plan.token, result.token])
    expect(one).toMatchObject({
      note: 'new token: replace its copies',
      differs: expect.arrayContaining(['data.token']),
    });
  expect(await token()).not.toBe(old);
});

it('starts no one-time work unless it is named', async () => {
  await define('example.test', 'DatabaseRestore');
  await define('example.test', 'Workflow', 'Namespaced', { subresources: undefined });
  const once = { spec: { restartPolicy: 'Never', containers } };
  const job = make('batch/v1 Job invoices', { spec: { template: once } });
  const [pod, rewind] = [make('v1 Pod migrate', once), make('example.test/v1 DatabaseRestore rewind')];
  const done = make('example.test/v1 Workflow done', { status: { phase: 'Succeeded' } });
  await apply(rewind);
  const named = await save('databaserestore/rewind');
  const saved = await lose(job, pod, rewind, done);
  for (const overwrite of [false, true]) {
    const { result } = await restore(saved, { overwrite });
    expect(result).toMatchObject({
      invoices: { differs: ['spec.suspend'], note: saying('patch job/invoices') },
      migrate: { action: 'skip' },
      rewind: { action: 'skip' },
    });
    expect(await Promise.all([job, pod, rewind, done].map(read))).toMatchObject([
      { spec: { suspend: true } },
      undefined,
      undefined,
      done,
    ]);
  }
  expect(exported(ctx, saved).find(({ kind }) => kind === 'Job')?.spec).toMatchObject({ suspend: true });
  expect((await restore(named)).result.rewind).toMatchObject({ action: 'create', note: saying('runs again') });
});

it('binds a VolumeSnapshot to its retained data, takes no new one, and clones no empty claim', async () => {
  const group = 'snapshot.storage.k8s.io';
  await define(group, 'VolumeSnapshot');
  await define(group, 'VolumeSnapshotContent', 'Cluster');
  const snapshot = (name: string) =>
    make(`${group}/v1 VolumeSnapshot ${name}`, { spec: { source: { persistentVolumeClaimName: 'data' } } });
  for (const deletionPolicy of ['Retain', 'Delete']) {
    const name = deletionPolicy.toLowerCase();
    const { uid } = (await apply(snapshot(name))).metadata;
    const content = { deletionPolicy, source: { volumeHandle: 'disk' }, volumeSnapshotRef: { namespace, name, uid } };
    await setStatus(await apply(make(`${group}/v1 VolumeSnapshotContent of-${name}`, { spec: content })), {
      snapshotHandle: 'monday',
    });
    await setStatus(snapshot(name), { boundVolumeSnapshotContentName: `of-${name}` });
  }
  const clone = claim({ volumeName: 'gone', dataSource: { apiGroup: group, kind: 'VolumeSnapshot', name: 'delete' } });
  const saved = await lose(snapshot('retain'), snapshot('delete'), clone);
  expect((await restore(saved)).result.delete).toMatchObject({ action: 'skip', isWarning: true });
  expect((await read(snapshot('retain'))).spec).toEqual({
    source: { volumeSnapshotContentName: 'of-retain-restored' },
  });
  expect((await read(make(`${group}/v1 VolumeSnapshotContent of-retain-restored`))).spec).toEqual({
    deletionPolicy: 'Retain',
    source: { snapshotHandle: 'monday' },
    volumeSnapshotRef: { namespace, name: 'retain' },
  });
  expect(JSON.stringify((await read(clone)).spec)).not.toMatch(/dataSource|volumeName/);
  expect(exported(ctx, saved).map(({ kind }) => kind)).not.toContain('VolumeSnapshot');
});

it('leaves claims for their operator to adopt and links the rest, after an interruption at any write', async () => {
  await define('postgresql.cnpg.io', 'Cluster');
  const cluster = await apply(make('postgresql.cnpg.io/v1 Cluster db', { spec: { instances: 1 } }));
  const [data, address] = [claim({}, ownedBy(cluster)), service('db-rw', {}, ownedBy(cluster))];
  for (const one of [data, address]) await apply(one);
  const saved = await save('cluster/db');
  for (let allowed = 1, isDone = false; !isDone; allowed++) {
    await remove(data, address, cluster);
    let writes = 0;
    const request: KubeClient['request'] = (what, path, options) =>
      options?.method && !options.query?.dryRun && ++writes > allowed
        ? Promise.reject(new Error('killed'))
        : kube.request(what, path, options);
    isDone = await restore(saved, { kube: { ...kube, request } }).then(
      () => true,
      (error: Error) => error.message !== 'killed',
    );
    const { result } = await restore(saved);
    expect(result).toMatchObject({
      data: { differs: ['metadata.ownerReferences'] },
      'db-rw': { differs: [] },
      db: { differs: [] },
    });
    const owner = await read(cluster);
    expect(Object.keys(owner.metadata.annotations ?? {})).toEqual(['quorate/restored-from']);
    expect((await read(address)).metadata).toMatchObject(ownedBy(owner));
  }
});

it('finds what admission changes, and stale UIDs', async () => {
  const mutated = make('v1 ConfigMap mutated', { data: { colour: 'blue' } });
  const { uid } = (await apply(mutated)).metadata;
  const saved = await lose(mutated, make('v1 ConfigMap link', { data: { uid } }));
  await addWebhook();
  const expected = { mutated: { differs: ['data.colour'] }, link: { note: saying('UID in data.uid') } };
  expect(await restore(saved)).toMatchObject({ plan: expected, result: expected });
});

it('names an identity that was only in the status', async () => {
  await define('example.test', 'Broker');
  const broker = make('example.test/v1 Broker events');
  await setStatus(await apply(broker), { clusterId: 'first', replicas: 3 });
  const { plan, result } = await restore(await lose(broker));
  expect([plan.events?.note, result.events?.differs]).toEqual([saying('status.clusterId'), ['status.clusterId']]);
});

it('does not take a conflict for an object that exists', async () => {
  const [contended, faster] = [make('v1 Secret contended'), make('v1 ConfigMap faster', { data: { a: '1' } })];
  const saved = await lose(contended, make('v1 Secret conflict'), faster, deployment());
  await addWebhook();
  expect((await restore(saved, {}, () => apply({ ...faster, data: { a: '2' } }))).result).toMatchObject({
    conflict: { error: 'refused with HTTP 409' },
    faster: { action: 'keep', fields: ['data.a'] },
    web: { error: saying('not tried') },
  });
  expect([await read(contended), await read(deployment())]).toMatchObject([contended, undefined]);
});

it('names a webhook that does not respond, and goes on', async () => {
  const later = make('v1 ConfigMap later');
  const saved = await lose(make('v1 Secret slow'), later);
  await addWebhook();
  expect((await restore(saved)).result.slow?.error).toBe('failed calling webhook "policy.example.test"');
  expect(await read(later)).toMatchObject(later);
});

it('waits for a webhook that a restored Deployment may serve', async () => {
  const ingress = make('networking.k8s.io/v1 Ingress starting', { spec: { rules: [{ host: 'a.test' }] } });
  const saved = await lose(ingress, deployment());
  await addWebhook();
  expect([(await restore(saved)).result.starting?.error, await read(ingress)]).toMatchObject([undefined, ingress]);
});

it('says what became ready', async () => {
  await define('example.test', 'Queue');
  const queue = make('example.test/v1 Queue mail');
  const report = (status: string) =>
    setStatus(queue, { conditions: [{ type: 'Ready', status, message: 'no leader' }] });
  await apply(queue);
  await report('True');
  const { written } = await restore(await lose(queue, deployment()));
  const look = () => awaitReadiness(ctx, RESTORE, written, 0);
  expect(await look()).toMatchObject([
    { name: 'web', state: 'as-before' },
    { name: 'mail', state: 'not-ready' },
  ]);
  await report('False');
  expect((await look())[1]).toMatchObject({ state: 'not-ready', reason: 'no leader' });
  await report('True');
  expect((await look())[1]?.state).toBe('ready');
});

// Last, because no namespace terminates while an APIService is unavailable.
it('sees APIServices, and kinds behind feature gates', async () => {
  const priorities = { groupPriorityMinimum: 100, versionPriority: 100 };
  const served = { group: 'metrics.test', version: 'v1', service: { namespace, name: 'none' }, ...priorities };
  const candidate = { leaseName: 'a', binaryVersion: '1.0.0', strategy: 'example.test/own' };
  const objects = [
    await apply(make('apiregistration.k8s.io/v1 APIService v1.metrics.test', { spec: served })),
    await apply(make('coordination.k8s.io/v1beta1 LeaseCandidate gated', { spec: candidate })),
  ];
  await withSnapshot(async (api) => {
    await remove(...objects);
    const { differences } = await diffObjects(api, kube);
    expect(differences.map(({ change, name }) => `${change} ${name}`).sort()).toEqual([
      'deleted gated',
      'deleted v1.metrics.test',
    ]);
    await restore((await selectObjects(api, 'backup', { namespace, names: [] })).objects);
    expect(await diffObjects(api, kube)).toEqual({ differences: [], unreadable: [] });
  });
});
