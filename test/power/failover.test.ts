// A real database and a web server on the cluster of `quorate init`. Each step needs the one before it.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { renderColumns } from '../../bench/report.ts';
import type { Findings } from '../../src/assess/findings.ts';
import { openFleet } from '../../src/change/open/open-fleet.ts';
import { isReady } from '../../src/cluster/pods/pods.ts';
import { silentContext } from '../../src/core/context.ts';
import { renderClusterYaml } from '../../src/spec/init.ts';
import { parseSpec } from '../../src/spec/load.ts';
import { mustRun, quorate } from '../support/cli.ts';
import { adminOf } from '../support/clients/admin.ts';
import { awaitDatabase, OPERATOR_NAMESPACE } from '../support/clients/postgres.ts';
import { deployApplications, NAMESPACE, podsOf } from '../support/faults/dead-worker/applications.ts';
import { type Clients, startClients } from '../support/faults/dead-worker/clients.ts';
import { measurePowerLoss } from '../support/faults/dead-worker/power-loss.ts';
import { buildForSuite } from '../support/suite-cluster.ts';
import { postgresImages } from '../support/upstream/postgres-images.ts';

const YAML = `${renderClusterYaml({ name: 'failover', subnet: '10.88.76.0/24' })}  gateway: true\n`;
const directory = mkdtempSync(join(tmpdir(), 'quorate-failover-'));
const FILE = join(directory, 'cluster.yaml');
const WORKERS = ['worker1', 'worker2'];
const RETRY_TABLE = ['nft', '-t', 'list', 'table', 'inet', 'quorate_retry'];

const ctx = silentContext();
const admin = adminOf(ctx, openFleet(ctx, parseSpec(YAML).spec));
const run = (...args: readonly string[]) => mustRun([...args, '-f', FILE]);
const readyOn = async (app: string) =>
  (await podsOf(admin, app))
    .filter((pod) => isReady(pod) && !pod.metadata?.deletionTimestamp)
    .map(({ spec }) => spec?.nodeName)
    .sort();
let victim: string;
let clients: Clients;

beforeAll(async () => {
  await postgresImages();
  writeFileSync(FILE, YAML);
  const remove = await buildForSuite('failover', FILE);
  return () => remove().then(() => rmSync(directory, { recursive: true }));
});
beforeAll(async () => {
  victim = await deployApplications(admin);
  clients = await startClients(admin);
});
afterAll(() => clients?.stop());

it('promotes the standby and resolves every name when the worker with the primary loses power', async () => {
  const figures = await measurePowerLoss(admin, clients, victim);
  process.stdout.write(`${renderColumns({ quorate: [figures] })}\n`);
  expect(figures['DNS: lookups']).toBeGreaterThan(0);
  expect(figures['DNS: failed']).toBe(0);
  // Only a retransmitted SYN takes a second, and without the rules it would go to the dead pod again.
  const retried = (await clients.attempts()).filter(
    (one) => one.kind === 'connect' && one.isOk && one.endMs - one.startMs > 1000,
  );
  expect(retried.length).toBeGreaterThan(figures['Service: failed'] ?? 0);
});

it("does not start a second copy of a StatefulSet's pod", async () => {
  expect(await podsOf(admin, 'member')).toMatchObject([
    { spec: { nodeName: victim }, metadata: { deletionTimestamp: expect.any(String) } },
  ]);
});

it('has the former primary as a standby when its worker returns', async () => {
  await run('machine', 'start', victim);
  await run('health', '--wait');
  expect(await awaitDatabase(admin, NAMESPACE)).toBe('db-2');
});

it('has two web pods on two nodes after a reboot of all workers, and every acknowledged row', async () => {
  // The power loss has left both on one node.
  await admin.kubectl('-n', NAMESPACE, 'delete', 'pod', (await podsOf(admin, 'web'))[0]?.metadata?.name ?? '');
  await admin.kubectl('-n', NAMESPACE, 'rollout', 'status', 'deployment/web');
  expect(await readyOn('web')).toEqual(WORKERS);
  // Replication is asynchronous, so the power loss may have cost a row.
  const lost = await clients.lostRows();
  process.stdout.write(`${(await run('machine', 'reboot', ...WORKERS, '--yes')).stdout}\n`);
  expect(await readyOn('web')).toEqual(WORKERS);
  await awaitDatabase(admin, NAMESPACE);
  expect(await clients.lostRows()).toEqual(lost);
  const written = (await clients.attempts()).filter(({ kind, isOk }) => kind === 'write' && isOk);
  process.stdout.write(`${lost.length} of ${written.length} acknowledged rows lost\n`);
});

it('has the retry rules after the reboot, and up restores them after a flush', async () => {
  expect(await admin.run('worker1', RETRY_TABLE)).toContain('first_attempts');
  await admin.run('worker1', ['nft', 'flush', 'ruleset']);
  expect((await quorate(['health', '-f', FILE])).stdout).toContain('quorate_retry');
  await run('up', '--yes');
  expect(await admin.run('worker1', RETRY_TABLE)).toContain('first_attempts');
  expect((await run('plan')).stdout).toContain('nothing to change');
});

it('fails over with the first fix of assess, a second operator', async () => {
  const { kubectl } = admin;
  const primary = await awaitDatabase(admin, NAMESPACE);
  const node = await kubectl('-n', NAMESPACE, 'get', 'pod', primary, '-o', 'jsonpath={.spec.nodeName}');
  const other = WORKERS.filter((name) => name !== node);
  const operator = (...args: readonly string[]) =>
    kubectl('-n', OPERATOR_NAMESPACE, ...args, 'deployment/cnpg-controller-manager');
  const assess = async () => {
    await operator('rollout', 'status');
    const { stdout } = await quorate(['assess', '--lose', `node=${node}`, '-o', 'json', '-f', FILE]);
    const { fixes, applications } = JSON.parse(stdout) as Findings;
    const { outcome, seconds } = applications.find(({ name }) => name === 'shop/db-rw')?.weakest ?? {};
    process.stdout.write(
      `predicted: ${outcome}, ${seconds?.min} to ${seconds?.max} s; fixes: ${fixes.map(({ id }) => id)}\n`,
    );
    return { outcome, patch: fixes[0]?.patch };
  };
  await kubectl('-n', NAMESPACE, 'delete', 'deployment/single', 'statefulset/member', 'service/forbidden');
  await kubectl('-n', NAMESPACE, 'delete', 'deployments', 'no-ingress', 'no-egress');
  await kubectl('cordon', ...other);
  await operator('rollout', 'restart');
  await operator('rollout', 'status');
  await kubectl('uncordon', ...other);
  const { patch } = await assess();
  expect(patch?.target.namespace).toBe(OPERATOR_NAMESPACE);
  await operator('patch', `--type=${patch?.type}`, `--patch=${JSON.stringify(patch?.body)}`);
  expect((await assess()).outcome).toBe('keeps-serving');

  await run('machine', 'kill', node, '--yes');
  const offMs = Date.now();
  const { endMs } = await clients.firstWriteAfter(offMs);
  process.stdout.write(`measured: ${((endMs - offMs) / 1000).toFixed(1)} s without writes\n`);
});
