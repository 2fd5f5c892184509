// A namespace with CloudNativePG and a Helm release is deleted on the cluster of `quorate init`, and comes back.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import type { ObjectsReport } from '../../src/backup/objects/restore.ts';
import { openFleet } from '../../src/change/open/open-fleet.ts';
import { listCopies } from '../../src/change/volumes/copies.ts';
import { keptOf, purgeKept } from '../../src/change/volumes/kept.ts';
import { withHelm } from '../../src/charts/helm.ts';
import { connectKube } from '../../src/cluster/kube/connect.ts';
import { silentContext } from '../../src/core/context.ts';
import { renderClusterYaml } from '../../src/spec/init.ts';
import { parseSpec } from '../../src/spec/load.ts';
import { claim } from '../support/applications/application.ts';
import { chartFiles, helmPath } from '../support/applications/charts.ts';
import { quorate } from '../support/cli.ts';
import { adminOf } from '../support/clients/admin.ts';
import { awaitDatabase, createDatabase, installOperator, query } from '../support/clients/postgres.ts';
import { buildForSuite } from '../support/suite-cluster.ts';
import { postgresImages } from '../support/upstream/postgres-images.ts';
import { DEADLINE_MS, until } from '../support/wait.ts';

const YAML = renderClusterYaml({ name: 'undelete', subnet: '10.88.177.0/24', single: true });
const directory = mkdtempSync(join(tmpdir(), 'quorate-undelete-'));
const FILE = join(directory, 'cluster.yaml');
const CHART = join(directory, 'chart');
const SLOWLY = { everyMs: 2000 };

const ctx = silentContext();
const admin = adminOf(ctx, openFleet(ctx, parseSpec(YAML).spec));
const kubectl = (line: string) => admin.kubectl('-n', 'shop', ...line.split(' '));
const sql = (text: string) => query(admin, 'shop', text);
const addresses = () => kubectl('get services -o jsonpath={..clusterIP}');
const inShop = (kind: string, name: string, rest: object) => ({
  ...rest,
  apiVersion: 'v1',
  kind,
  metadata: { name, namespace: 'shop' },
});

async function run(line: string, exitCode: unknown = 0): Promise<string> {
  const result = await quorate(['-f', FILE, ...line.split(' ')]);
  process.stdout.write(`$ quorate ${line} (${result.durationMs} ms)\n${result.stderr}\n${result.stdout}\n`);
  expect(result.exitCode).toEqual(exitCode);
  return result.stdout;
}

async function helm(verb: string, values: string): Promise<void> {
  const kube = await connectKube(ctx, admin.fleet);
  const args = [verb, 'web', CHART, '-n', 'shop', '--set', values, '--server-side=true', '--wait'];
  expect((await withHelm(ctx, helmPath, { kube }, (one) => one.run(args, DEADLINE_MS))).error).toBeUndefined();
}

const acknowledged: string[] = [];
async function insert(): Promise<void> {
  const lines = await sql('insert into orders select gen_random_uuid() from generate_series(1, 100) returning id');
  acknowledged.push(...lines.slice(0, 100));
}
let [before, backup] = ['', ''];

beforeAll(async () => {
  await Promise.all([postgresImages(), helmPath()]);
  writeFileSync(FILE, YAML);
  mkdirSync(join(CHART, 'templates'), { recursive: true });
  for (const [path, text] of Object.entries(chartFiles('1.0.0'))) writeFileSync(join(CHART, path), text);
  const remove = await buildForSuite('undelete', FILE);
  return () => remove().then(() => rmSync(directory, { recursive: true }));
});

beforeAll(async () => {
  await installOperator(admin);
  await createDatabase(admin, 'shop', { affinity: {} });
  await helm('install', 'password=first');
  await admin.apply(inShop('ConfigMap', 'settings', { data: { colour: 'blue', dropped: '1' } }));
  await sql('create table orders (id uuid)');
  await insert();
  before = await addresses();
  backup = basename(JSON.parse(await run('backup save -o json')).archive, '.tar.age');
});

it('changes the primary after the backup, and leaves the former one behind', async () => {
  await kubectl('patch cluster db --subresource=status --type=merge -p {"status":{"targetPrimary":"db-2"}}');
  const streams = async () => (await sql('select application_name from pg_stat_replication'))[0];
  await until('db-1 follows db-2', async () => (await streams()) === 'db-1', SLOWLY);
  await insert();
  // Only the new primary gets the last rows, as when a standby shuts down first.
  await kubectl('annotate cluster db cnpg.io/fencedInstances=["db-1"]');
  await until('db-1 has stopped', async () => (await streams()) === '', SLOWLY);
  await insert();
  expect(new Set(acknowledged).size).toBe(300);
});

it('brings back every acknowledged row with one command, and names a newer volume', async () => {
  await admin.apply(inShop('PersistentVolumeClaim', 'newer', claim('newer', 'local-path')));
  await kubectl('annotate pvc newer volume.kubernetes.io/selected-node=cp1');
  await kubectl('wait pvc/newer --for=jsonpath={.status.phase}=Bound --timeout=600s');
  await kubectl('delete namespace shop');
  const result = await run(`backup restore ${backup} -n shop --yes`);
  expect((await sql('select id from orders')).toSorted()).toEqual(acknowledged.toSorted());
  expect(result).toMatch(/ready: Deployment shop\/web and Cluster shop\/db$/);
  expect(result).toContain('claim shop/newer is newer than the backup');
  expect(await awaitDatabase(admin, 'shop')).toBe('db-2');
  expect(await addresses()).toBe(before);
});

it('differs from the backup only in the roles of the claims, which the operator has adopted', async () => {
  const { objects } = JSON.parse(
    await run(`backup restore ${backup} -n shop --yes --no-wait -o json`),
  ) as ObjectsReport;
  const roles = ['metadata.labels.cnpg.io/instanceRole', 'metadata.labels.role'];
  expect(objects.filter(({ action, fields, differs }) => action !== 'keep' || fields || differs)).toMatchObject(
    ['db-1', 'db-2'].map((name) => ({ action: 'keep', name, differs: roles })),
  );
});

it('takes changed values from Helm and from a server-side apply', async () => {
  await helm('upgrade', 'password=second,greeting=again,replicas=2');
  expect(await kubectl('get deployment web -o jsonpath={..env[0].value},{.spec.replicas}')).toBe('again,2');
  await admin.apply(inShop('ConfigMap', 'settings', { data: { colour: 'red' } }));
  expect(await kubectl('get configmap settings -o jsonpath={.data}')).toBe('{"colour":"red"}');
});

it('says why a restored workload does not become ready', async () => {
  await kubectl('delete deployment web');
  await kubectl('cordon cp1');
  const result = await run(`backup restore ${backup} -n shop deployment/web --yes --wait 5s`, 12).finally(() =>
    kubectl('uncordon cp1'),
  );
  expect(result).toContain('Deployment shop/web is not ready');
});

it('brings back a named database without the data of its standby, but only on request', async () => {
  await insert();
  await kubectl('delete cluster db --cascade=foreground');
  const host = admin.fleet.machine('cp1');
  const standby = async () => keptOf(await listCopies(ctx, host)).find((one) => one.claim === 'shop/db-1');
  await purgeKept(ctx, host, await until('its data is kept', standby, SLOWLY));
  const line = `backup restore ${backup} -n shop cluster/db --yes`;
  await run(line, 3);
  expect(await run(`${line} --empty-volumes`)).toMatch(/skip +PersistentVolumeClaim +shop\/db-1/);
  expect(await awaitDatabase(admin, 'shop')).toBe('db-2');
  expect((await sql('select id from orders')).toSorted()).toEqual(acknowledged.toSorted());
});

it('shows APIServices to kubectl', async () => {
  expect(await run(`backup kubectl ${backup} -- get apiservice v1beta1.metrics.k8s.io`)).toContain('metrics-server');
});

it('diagnoses and repairs a kube-dns at another address', async () => {
  const dns = (line: string) => kubectl(`-n kube-system ${line} service/kube-dns`);
  const { metadata, spec, ...rest } = JSON.parse(await dns('get -o json'));
  await dns('delete');
  await admin.apply({
    ...rest,
    metadata: { ...metadata, uid: undefined, resourceVersion: undefined },
    spec: { ...spec, clusterIP: undefined, clusterIPs: undefined },
  });
  expect(await run('diagnose', expect.any(Number))).toMatch(/kube-dns has the cluster IP[\s\S]*quorate up/);
  await run('up --yes');
  expect(await dns('get -o jsonpath={.spec.clusterIP}')).toBe(spec.clusterIP);
});
