// All control planes are lost under a workload, disks and all, and come back from the last backup on new machines
// with other names and other addresses. The workers are not touched.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startWorkload, workloadPods } from '../support/applications/workload.ts';
import { expectHealthy } from '../support/checks/health.ts';
import { expectSettings, withSettings } from '../support/checks/settings.ts';
import { addressOf, CLUSTER, CLUSTER_FILE, json, mustRun, onCluster } from '../support/cli.ts';
import { startWatching } from '../support/clients/watcher.ts';
import { fillDatabase } from '../support/faults/fill.ts';
import { losePermanently } from '../support/faults/loss.ts';
import { get, kubectl, type List } from '../support/kubectl.ts';
import { variant } from '../support/variant.ts';
import { until } from '../support/wait.ts';

const original = await variant(withSettings);
const down = () => onCluster('down', '--yes');
beforeAll(async () => {
  await down();
  await mustRun(['up', '--yes', '-f', original]);
});
afterAll(down);

const directory = await mkdtemp(join(tmpdir(), 'quorate-archive-'));
afterAll(() => rm(directory, { recursive: true, force: true }));

/** QUORATE_TEST_DATABASE_MIB=1024 times the restore of a large database. */
const DATABASE_MIB = Number(process.env.QUORATE_TEST_DATABASE_MIB ?? 100);
const NEW_PLANES = [
  { name: 'n1', address: addressOf(14) },
  { name: 'n2', address: addressOf(15) },
  { name: 'n3', address: addressOf(16) },
];

interface RestoreReport {
  readonly apiReadyMs: number;
  readonly durationMs: number;
  readonly keys: number;
  readonly contentHash: string;
  readonly restoredRevision: number;
}

describe('total loss', () => {
  it('comes back from the last backup on new machines, proved and with its settings', async () => {
    await startWorkload();
    await fillDatabase(DATABASE_MIB);
    await kubectl(['create', 'secret', 'generic', 'kept', '--from-literal=a=b']);
    await mustRun(['backup', 'save', '--to', directory, '-f', CLUSTER_FILE]);
    const [backup] = (
      await json<{ archives: { name: string; label: { contentHash: string; keys: number } }[] }>('backup', 'list')
    ).archives;
    const archive = join(directory, `${backup?.name}.tar.age`);
    await kubectl(['create', 'configmap', 'after-the-backup']);
    const pods = await podNames();
    const watchers = await Promise.all([
      startWatching('/api/v1/namespaces/default/configmaps'),
      startWatching('/api/v1/pods'),
      startWatching('/api/v1/nodes'),
    ]);
    await until('the watchers have begun', async () =>
      watchers.every((w) => w.report().lists > 0) ? true : undefined,
    );
    await losePermanently(['cp1', 'cp2', 'cp3']);
    const file = await newMachines();
    const run = await mustRun(['restore', archive, '--confirm', CLUSTER, '-o', 'json', '-f', file]);
    const report = JSON.parse(run.stdout) as RestoreReport;
    process.stdout.write(
      `total loss, ${DATABASE_MIB} MiB: the endpoint answered after ${report.apiReadyMs} ms, proved after ${report.durationMs} ms\n`,
    );
    expect(report).toMatchObject({ keys: backup?.label.keys, contentHash: backup?.label.contentHash });
    await expectHealthy(file);
    await expectAsBefore(pods);
    await expectSettings(
      file,
      NEW_PLANES.map(({ name }) => name),
    );
    await expectWatchers(watchers, report.restoredRevision);
    expect((await mustRun(['up', '--yes', '-f', file])).stdout).toContain('nothing to do');
  });
});

/** The same cluster with three other control planes. */
async function newMachines(): Promise<string> {
  return variant((document) => {
    const machines = document.toJS().spec.machines as { role: string }[];
    const workers = machines.filter(({ role }) => role === 'worker');
    const planes = NEW_PLANES.map((machine) => ({ ...machine, role: 'control-plane', local: {} }));
    // Workers keep their addresses, which follow from their place among the workers.
    document.setIn(['spec', 'machines'], document.createNode([...planes, ...workers]));
  }, original);
}

async function podNames(): Promise<string[]> {
  return (await workloadPods()).map(({ metadata }) => metadata.name).sort();
}

/** What was there is there, what came after is not, and the workers' pods are the very same ones. */
async function expectAsBefore(pods: readonly string[]): Promise<void> {
  const { data } = await get<{ data: Record<string, string> }>('secret', 'kept');
  expect(Buffer.from(data.a ?? '', 'base64').toString()).toBe('b');
  await expect(kubectl(['get', 'configmap', 'after-the-backup'])).rejects.toThrow(/not found/);
  expect(await podNames()).toEqual(pods);
  const nodes = await get<List<{ metadata: { name: string } }>>('nodes');
  expect(nodes.items.map(({ metadata }) => metadata.name).sort()).toEqual(['n1', 'n2', 'n3', 'w1', 'w2']);
}

/** Nobody saw a revision go back, everybody was told to begin anew, and in the end everybody knows what is. */
async function expectWatchers(
  watchers: readonly Awaited<ReturnType<typeof startWatching>>[],
  restoredRevision: number,
): Promise<void> {
  await kubectl(['create', 'configmap', 'after-the-restore']);
  const [configMaps] = watchers;
  await until('the watchers are told of new objects', async () =>
    configMaps?.report().known.includes('after-the-restore') ? true : undefined,
  );
  const names = async (...what: string[]) =>
    (await get<List<{ metadata: { name: string } }>>(...what)).items.map(({ metadata }) => metadata.name).sort();
  await until('every watcher knows exactly what is there', async () => {
    const wanted = [await names('configmaps', '-n', 'default'), await names('pods', '-A'), await names('nodes')];
    return watchers.every((watcher, index) => watcher.report().known.join() === wanted[index]?.join())
      ? true
      : undefined;
  });
  for (const watcher of watchers) {
    const report = await watcher.stop();
    expect(report.rewinds).toEqual([]);
    expect(report.lists).toBeGreaterThan(1);
    expect(report.lastRevision).toBeGreaterThan(restoredRevision);
  }
}
