// The last release builds a cluster with applications. This version takes it over with the same file and state.
import { mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { imageReference } from '../../src/artifacts/catalog.ts';
import type { CheckedPlan } from '../../src/cli/operations/plan.ts';
import type { Note } from '../../src/cluster/findings/views.ts';
import { messageOf } from '../../src/core/errors.ts';
import { exposed, podsOf } from '../life/applications/objects.ts';
import {
  DatabaseClient,
  deployDatabase,
  readyPods,
  runningContainers,
  serviceAddress,
  untilReadyOn,
} from '../life/applications/postgres.ts';
import { podNotes } from '../life/pod-notes.ts';
import { print, timeOfDay } from '../life/step.ts';
import { clustersOnHost } from '../support/checks/host-state.ts';
import {
  addressOf,
  CLUSTER,
  CLUSTER_FILE,
  CONTROL_PLANES,
  json,
  mustOnMachine,
  onCluster,
  ROOT,
} from '../support/cli.ts';
import { apply, kubectl } from '../support/kubectl.ts';
import { checkOutRelease, LAST_RELEASE, runRelease } from '../support/release.ts';
import { postgresImage } from '../support/upstream/postgres-images.ts';
import { until } from '../support/wait.ts';
import { upUnderLoad } from './up-under-load.ts';

// support/cli.ts reads it when it is imported.
vi.hoisted(() => vi.stubEnv('QUORATE_TEST_CLUSTER', 'takeover'));

const RELEASED_VERSION = 'v1.37.3';
const IS_KEPT = process.env.QUORATE_TEST_KEEP !== undefined;
const BACKUPS = join(ROOT, 'coverage/takeover');
const PORT = 8080;

let checkout = '';

function released(...args: readonly string[]): Promise<string> {
  print(`${timeOfDay()} the last release: quorate ${args.join(' ')}`);
  return runRelease(checkout, [...args, '-f', CLUSTER_FILE]);
}

async function savedBackup(): Promise<string | undefined> {
  const names = await readdir(BACKUPS).catch(() => []);
  return names.map((name) => join(BACKUPS, name)).find((path) => path.endsWith('.tar.age'));
}

async function printPods(): Promise<void> {
  print(await kubectl(['get', '-A', 'nodes,pods,services', '-o', 'wide']).catch(messageOf));
  print(await kubectl(['get', '-A', 'events', '--field-selector=type=Warning']).catch(messageOf));
}

async function deployApplications(): Promise<void> {
  // Nodes have this image for local volumes.
  const image = imageReference('busybox', RELEASED_VERSION);
  const server = { image, command: ['httpd', '-f', '-p', String(PORT), '-h', '/etc'] };
  const spec = podsOf('web', server, { terminationGracePeriodSeconds: 1 });
  await apply(
    { apiVersion: 'apps/v1', kind: 'DaemonSet', metadata: { name: 'web' }, spec },
    ...exposed('web', 'default', { type: 'ClusterIP', port: 80, targetPort: PORT }),
  );
  await kubectl(['cordon', 'cp1', 'cp3']);
  await deployDatabase('cp2');
  await kubectl(['uncordon', 'cp1', 'cp3']);
  await untilPodsConnect();
}

/** The pod of each node reaches the Service by its name, and every other pod. */
async function expectPodsConnect(): Promise<void> {
  const pods = await readyPods('web');
  expect(pods.map(({ spec }) => spec?.nodeName).sort()).toEqual(CONTROL_PLANES);
  const urls = ['web', ...pods.map(({ status }) => `${status?.podIP}:${PORT}`)].map((to) => `http://${to}/hostname`);
  const names = pods.map(({ metadata }) => metadata?.name ?? '');
  for (const name of names) {
    const output = await kubectl(['exec', name, '--', 'wget', '-q', '-T', '10', '-O', '-', ...urls]);
    expect(output.split('\n'), name).toEqual([expect.stringMatching(/^web-/), ...names]);
  }
}

async function untilPodsConnect(): Promise<void> {
  await untilReadyOn('web', CONTROL_PLANES);
  await until('new pods connect', () => expectPodsConnect().then(() => true), { everyMs: 3_000, deadlineMs: 120_000 });
}

async function build(): Promise<void> {
  await onCluster('down', '--yes');
  await rm(BACKUPS, { recursive: true, force: true });
  await mkdir(BACKUPS, { recursive: true });
  // Builds are slow beside a running cluster.
  await onCluster('artifacts', 'pull');
  await postgresImage();
  await released('up', '--yes');
  await deployApplications();
  await released('health', '--wait', '5m');
  await released('backup', 'save', '--to', BACKUPS);
}

beforeAll(async () => {
  checkout = await checkOutRelease(LAST_RELEASE);
  const shape = ['--workers', '0', '--cni', 'cilium', '--kubernetes-version', RELEASED_VERSION];
  await released('init', '--force', '--name', CLUSTER, '--subnet', `${addressOf(0)}/24`, ...shape);
  if (IS_KEPT && (await clustersOnHost()).includes(CLUSTER) && (await savedBackup()) !== undefined) return;
  await build().catch(async (error: unknown) => {
    await printPods();
    throw error;
  });
});

beforeEach(({ onTestFailed }) => onTestFailed(printPods));

afterAll(async () => {
  if (checkout !== '') await rm(checkout, { recursive: true, force: true });
  if (IS_KEPT) return;
  await onCluster('down', '--yes');
  await rm(BACKUPS, { recursive: true, force: true });
});

interface Report {
  readonly notes: readonly Note[];
}

/** The last release left the directory of local volumes open to the host's users. */
const TRUE_NOTE = 'volumes-not-private';
const noteIds = async (): Promise<readonly string[]> => (await json<Report>('status')).notes.map(({ id }) => id);
const volumesMode = (): Promise<string> => mustOnMachine('cp2', 'stat --printf %a /opt/local-path-provisioner');

describe('a cluster of the last release', () => {
  it.each(['health --wait 3m', 'status', 'diagnose', 'plan'])('gets no false note from %s', async (command) => {
    const words = command.split(' ');
    const { notes } = await json<Report>(...words);
    if (notes.length === 0) return;
    const before = JSON.parse(await released(...words, '-o', 'json')) as Report;
    const added = notes.filter(({ id }) => id !== TRUE_NOTE && !before.notes.some((note) => note.id === id));
    expect(added, JSON.stringify(added)).toEqual([]);
  });

  it('has a plan that blames no manual change, and touches no application', async () => {
    const steps = (await json<CheckedPlan>('plan')).phases.flatMap((phase) => phase.steps);
    for (const { id, title, why, warnings = [] } of steps) print([`${id}: ${title}`, why, ...warnings].join('; '));
    expect(steps).not.toEqual([]);
    expect(steps.flatMap(({ reverts = [], interrupts = [] }) => [...reverts, ...interrupts])).toEqual([]);
    expect(steps.flatMap(({ warnings = [] }) => warnings).join('\n')).not.toContain('running pods');
  });

  it('is taken over by one up, which loses no write and restarts no application', async () => {
    const before = await runningContainers();
    expect(before).toHaveLength(CONTROL_PLANES.length + 1);
    const database = new DatabaseClient(await serviceAddress('db'));
    onTestFinished(() => database.stop());
    await database.untilWritten();
    expect((await noteIds()).includes(TRUE_NOTE)).toBe(!(await volumesMode()).endsWith('00'));
    await upUnderLoad('takeover', CLUSTER_FILE);
    await database.expectNothingLost();
    expect(await runningContainers()).toEqual(before);
  });

  it('has private volumes afterwards', async () => {
    expect(await volumesMode()).toMatch(/00$/);
    expect(await noteIds()).not.toContain(TRUE_NOTE);
  });

  it('keeps the network of its old pods, and starts new ones', async () => {
    await expectPodsConnect();
    await kubectl(['delete', 'pods', '-l', 'app=web', '--field-selector', 'spec.nodeName=cp1']);
    await untilPodsConnect();
    expect(await podNotes()).toEqual([]);
  });

  it('passes a rehearsal of its old backup', async () => {
    const archive = (await savedBackup()) ?? expect.fail(`${BACKUPS} has no backup`);
    expect(await onCluster('backup', 'rehearse', archive)).toContain('can restore the cluster');
  });
});
