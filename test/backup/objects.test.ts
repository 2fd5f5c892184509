// Ordinary bad days: a deleted namespace, a bad edit, an upgrade that would fail, a colleague with an older quorate.
import { copyFileSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, it, vi } from 'vitest';
import { imageReference } from '../../src/artifacts/catalog.ts';
import type { Differences } from '../../src/backup/objects/diff.ts';
import type { ObjectsReport } from '../../src/backup/objects/restore.ts';
import type { SharedRun } from '../../src/change/records/history.ts';
import { workDir } from '../../src/core/files/paths.ts';
import { definition, shop } from '../support/applications/application.ts';
import { CLUSTER_FILE, mustOnMachine, quorate } from '../support/cli.ts';
import { interrupt } from '../support/faults/interrupt.ts';
import { apply, kubectl } from '../support/kubectl.ts';
import { buildForSuite } from '../support/suite-cluster.ts';
import { PREVIOUS_MINOR, VERSION } from '../support/versions.ts';
import { until } from '../support/wait.ts';

vi.hoisted(() => vi.stubEnv('QUORATE_TEST_CLUSTER', 'objects'));

const [OLD, NEW] = [PREVIOUS_MINOR, VERSION];
const file = join(mkdtempSync(join(tmpdir(), 'objects-')), 'cluster.yaml');
const SERVER = {
  image: imageReference('busybox', OLD),
  command: ['sh', '-c', 'mkdir -p /data; exec httpd -f -p 8080 -h /data'],
};

const run = (line: string) => kubectl(line.split(' '));
async function attempt(line: string) {
  const result = await quorate(['-f', file, ...line.split(' ')]);
  process.stdout.write(`$ quorate ${line}\n${result.stderr}\n${result.stdout}\nexit ${result.exitCode}\n`);
  return result;
}
async function must(line: string): Promise<string> {
  const { exitCode, stdout, stderr } = await attempt(line);
  expect(exitCode, stderr).toBe(0);
  return stdout;
}
const addressOf = (service: string) =>
  until(
    'the Service has an address',
    async () => (await run(`get service ${service} -o jsonpath={..ingress[0].ip}`)) || undefined,
  );
const served = (address: string) =>
  until('the shop serves', async () => (await mustOnMachine('cp1', `curl -fsm 2 ${address}/note`)).trim());
let [address, backup] = ['', ''];

beforeAll(() => buildForSuite('objects', CLUSTER_FILE));
beforeAll(async () => {
  copyFileSync(CLUSTER_FILE, file);
  const kept = {
    provisioner: 'rancher.io/local-path',
    reclaimPolicy: 'Retain',
    volumeBindingMode: 'WaitForFirstConsumer',
  };
  const metadata = { name: 'kept', annotations: { defaultVolumeType: 'local' } };
  await apply(definition('orders', 'Order'), {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata,
    ...kept,
  });
  await run('wait crd/orders.example.test --for=condition=Established');
  // The shop's address is then not the first free one.
  await run('create service loadbalancer first --tcp=80');
  await addressOf('first');
  await apply(...shop(SERVER));
  await run('-n shop rollout status statefulset/db --timeout=600s');
  await kubectl(['-n', 'shop', 'exec', 'db-0', '--', 'sh', '-c', 'echo old > /data/note']);
  const uid = await run('-n shop get order first -o jsonpath={.metadata.uid}');
  const ownerReferences = [{ apiVersion: 'example.test/v1', kind: 'Order', name: 'first', uid, controller: true }];
  await run(`-n shop patch secret password -p ${JSON.stringify({ metadata: { ownerReferences } })}`);
  address = await addressOf('-n shop db');
  await run('delete service first');
  await must('backup save');
  backup = (JSON.parse(await must('backup diff -o json')) as { archive: string }).archive;
});

it('finds no difference in an idle cluster', async () => {
  expect((JSON.parse(await must('backup diff -o json')) as Differences).differences).toEqual([]);
});

it('lets kubectl read a backup, and neither write nor reach a node', async () => {
  expect(await must('backup kubectl latest -- -n shop get orders -o name')).toContain('order.example.test/first');
  expect(await must('backup kubectl latest -- api-resources')).toContain('example.test');
  expect((await attempt('backup kubectl latest -- delete namespace shop')).stderr).toContain('Forbidden');
  expect((await attempt('backup kubectl latest -- -n shop logs db-0')).stderr).toContain('nowhere');
});

it('prints Secrets only on request', async () => {
  const encoded = btoa('only-on-request');
  expect(await must('backup restore latest -n shop --yaml')).not.toMatch(new RegExp(`${encoded}|only-on-request`));
  expect(await must('backup restore latest -n shop secret/password --yaml --show-secrets')).toContain(encoded);
});

it('keeps an edited object unless it is told to overwrite', async () => {
  const colour = () => run('-n shop get configmap settings -o jsonpath={.data.colour}');
  await run('-n shop patch configmap settings -p {"data":{"colour":"red"}}');
  expect(await must('backup diff -n shop')).toMatch(/changed +ConfigMap +shop\/settings +data.colour/);
  expect(await must('backup restore latest -n shop cm/settings --yes')).toContain('add --overwrite');
  expect(await colour()).toBe('red');
  await must('backup restore latest -n shop cm/settings --overwrite --yes');
  expect(await colour()).toBe('blue');
});

async function expectShop(): Promise<void> {
  expect(await served(address)).toBe('old');
  await run('-n shop rollout status deployment/web --timeout=600s');
  expect(await run('-n shop auth can-i get secrets --as system:serviceaccount:shop:web')).toContain('yes');
  expect(await run('-n shop get secret password -o jsonpath={..ownerReferences[0].uid}')).toBe(
    await run('-n shop get order first -o jsonpath={.metadata.uid}'),
  );
  expect(await run('-n shop get service/db sa/default -o jsonpath={..nodePort}{..imagePullSecrets[0].name}')).toBe(
    '30080registry',
  );
  expect(await run('get configmap later -o name')).toContain('later');
}

it('brings a deleted namespace back, with its data at its address', async () => {
  await run('delete namespace/shop crd/orders.example.test');
  await run('create configmap later');
  const hint = /to get one back: quorate (.*)/.exec(await must('backup diff'))?.[1];
  expect(await must(`${hint} --yes`)).toMatch(/ ready: .*StatefulSet shop\/db/);
  await expectShop();
  const again = JSON.parse(await must(`${hint} --yes -o json`)) as ObjectsReport;
  expect(again.objects.filter(({ action, fields, differs }) => action !== 'keep' || fields || differs)).toEqual([]);
});

it('finishes after kills, and leaves nothing decrypted', async () => {
  await run('delete namespace/shop crd/orders.example.test');
  await run('delete persistentvolumes --all');
  const line = `backup restore ${backup} -n shop --yes`;
  for (const text of ['etcd answers', 'create PersistentVolume ']) {
    const { signal, output } = await interrupt(['-f', file, ...line.split(' ')], { text });
    expect(signal, output).toBe('SIGKILL');
    await must('version');
    expect(readdirSync(workDir())).toEqual([]);
  }
  await must(line);
  await expectShop();
});

it('starts nothing on an empty volume unasked', async () => {
  await run('delete namespace shop');
  await mustOnMachine('w1', 'rm -r /opt/local-path-provisioner/*_shop_data-db-0');
  const line = `backup restore ${backup} -n shop statefulset/db --yes`;
  expect((await attempt(line)).stderr).toMatch(/shop\/data-db-0: .* on w1 is missing[\s\S]*VOLUME_DATA_GONE/);
  expect(await run('get namespace shop --ignore-not-found')).toBe('');
  expect(await must(`${line} --empty-volumes`)).toContain('starts EMPTY');
  await run('-n shop rollout status statefulset/db --timeout=600s');
});

it('names a kind that needs its conversion webhook', async () => {
  const webhook = { conversionReviewVersions: ['v1'], clientConfig: { service: { namespace: 'shop', name: 'db' } } };
  await apply(definition('tills', 'Till', {}, ['v1', 'v2']));
  await until('the kind is served', () =>
    apply({ apiVersion: 'example.test/v1', kind: 'Till', metadata: { name: 'a', namespace: 'shop' } }).then(() => true),
  );
  await apply(definition('tills', 'Till', { conversion: { strategy: 'Webhook', webhook } }, ['v2', 'v1']));
  await must('backup save');
  const { exitCode, stdout } = await attempt('backup restore latest -n shop --dry-run');
  await apply(definition('tills', 'Till', { conversion: { strategy: 'None' } }, ['v2', 'v1']));
  expect([exitCode, stdout]).toEqual([
    12,
    expect.stringContaining('tills.example.test could not be read: it needs its conversion webhook'),
  ]);
});

it('shows who changed what', async () => {
  writeFileSync(file, readFileSync(file, 'utf8').replace('role: worker,', 'role: worker, labels: { rack: a },'));
  await must('up --yes');
  await must('runs list -n 5');
  const { changes } = JSON.parse(await must('runs list -o json')) as { changes: SharedRun[] };
  expect(changes[0]).toMatchObject({ verb: 'up', outcome: 'ok', who: expect.stringContaining('@') });
  expect(changes.map(({ verb, outcome }) => `${verb} ${outcome}`)).toContain('backup restore unfinished');
});

it('refuses changes after a newer quorate, and still reads and restores', async () => {
  const setVersion = (version: string) =>
    run(`-n kube-system patch configmap quorate-runs -p {"data":{"version":"${version}"}}`);
  await setVersion('9.0.0');
  for (const line of [`upgrade --to ${NEW} --yes`, 'machine reboot w1 --yes'])
    expect((await attempt(line)).stderr).toContain('install quorate 9.0.0 or later');
  await must('status');
  await must(`backup restore ${backup} -n shop cm/settings --yes`);
  expect(await run('-n kube-system get configmap quorate-runs -o jsonpath={.data.version}')).toBe('9.0.0');
  await setVersion('0.1.0');
});

it('refuses an upgrade that the API server would not survive, and passes one that succeeds', async () => {
  const text = readFileSync(file, 'utf8');
  writeFileSync(file, `${text}  apiServer: { extraArgs: { runtime-config: "example.k8s.io/v1=maybe" } }\n`);
  const { exitCode, stdout } = await attempt(`upgrade --to ${NEW} --rehearse`);
  writeFileSync(file, text);
  expect([exitCode, stdout]).toEqual([8, expect.stringContaining('would fail')]);
  await must(`upgrade --to ${NEW} --rehearse`);
  expect(readFileSync(file, 'utf8')).toContain(OLD);
  await must(`upgrade --to ${NEW} --yes`);
  expect(await run('get nodes -o jsonpath={..kubeletVersion}')).toBe(`${NEW} ${NEW}`);
});
