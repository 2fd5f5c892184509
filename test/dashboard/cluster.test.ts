// A page stays open from before the build, and says what `status` and `diagnose` say.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { imageReference } from '../../src/artifacts/catalog.ts';
import type { ClusterStatus } from '../../src/cli/screens/status.ts';
import { hostLockPath } from '../../src/cluster/observe/run.ts';
import type { Diagnosis } from '../../src/diagnosis/diagnose.ts';
import { loadSpec } from '../../src/spec/load.ts';
import { type Banner, bannerOf, recordAdvice } from '../helpers/dashboard/banner.ts';
import { CLUSTER_FILE, CONTROL_PLANES, mustRun, quorate, start, VERSION } from '../support/cli.ts';
import { type ClusterPage, openPage } from '../support/clients/page.ts';
import { apply, kubectl } from '../support/kubectl.ts';
import { buildForSuite } from '../support/suite-cluster.ts';
import { until } from '../support/wait.ts';

vi.hoisted(() => vi.stubEnv('QUORATE_TEST_CLUSTER', 'e2e-page'));

const file = join(mkdtempSync(join(tmpdir(), 'dashboard-')), 'cluster.yaml');
const withWorker = readFileSync(CLUSTER_FILE, 'utf8');
const withoutWorker = withWorker.replace(/^.*name: w1,.*\n/m, '');
const GREEN = { tone: 'good', headline: 'Survives 1 more failure', isIconGreen: true, commands: [] };
let view: ClusterPage;
let advised: Awaited<ReturnType<typeof recordAdvice>>;
let remove = async () => {};

const shows = (expected: Partial<Record<keyof Banner, unknown>>) =>
  until(`the page shows ${JSON.stringify(expected)}`, async () => {
    const banner = await bannerOf(view.page);
    expect(banner, JSON.stringify(banner)).toMatchObject(expected);
    return banner;
  });
const report = async <T>(verb: string): Promise<T> =>
  JSON.parse((await quorate([verb, '-o', 'json', '-f', file])).stdout) as T;
const text = async (verb: string) => (await quorate([verb, '-f', file])).stdout;
/** Before a run has its lock, `quorate up` is the right advice for a file that differs from the cluster. */
const otherAdvice = async () => (await advised()).filter((command) => command !== 'quorate up');

beforeAll(async () => {
  writeFileSync(file, withoutWorker);
  view = await openPage(file);
  advised = await recordAdvice(view.page);
});

afterAll(async () => {
  await view?.close();
  await remove();
});

it('advises nothing during the build', async () => {
  const building = buildForSuite('e2e-page', file);
  await shows({ headline: 'A change is in progress', run: expect.stringContaining('the whole cluster') });
  await advised();
  const diagnosis = await report<Diagnosis>('diagnose');
  remove = await building;
  expect.soft(diagnosis).toMatchObject({ run: { state: 'running', command: 'quorate up' }, situations: [] });
  await shows(GREEN);
  expect(await advised()).toEqual([]);
});

it('shows a worker that joins', async () => {
  writeFileSync(file, withWorker);
  await mustRun(['up', '--yes', '-f', file]);
  await shows({ ...GREEN, workers: { w1: expect.stringContaining('Ready') } });
  expect(await otherAdvice()).toEqual([]);
});

it('knows a run that drains a node, and names it after a kill', async () => {
  // The drain waits for this pod until the test ends it.
  const lifecycle = { preStop: { sleep: { seconds: 3600 } } };
  const containers = [{ name: 'held', image: imageReference('pause', VERSION), lifecycle }];
  const pod = { containers, terminationGracePeriodSeconds: 3600 };
  const labels = { app: 'held' };
  await kubectl(['cordon', ...CONTROL_PLANES]);
  await apply({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'held' },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } },
  });
  await kubectl(['rollout', 'status', 'deployment/held']);
  await kubectl(['uncordon', ...CONTROL_PLANES]);
  const reboot = start(['machine', 'reboot', 'w1', '--yes', '-f', file]);
  const command = 'quorate machine reboot w1';
  try {
    await shows({ headline: 'A change is in progress', workers: { w1: expect.stringContaining('cordoned') } });
    // Another workstation has only the locks on the machines.
    rmSync(hostLockPath((await loadSpec(file)).spec));
    const [status, ...screens] = await Promise.all([report('status'), text('diagnose'), text('health')]);
    expect.soft(status).toMatchObject({ run: { state: 'running', command, machines: ['w1'] }, situations: [] });
    expect.soft(screens.join()).not.toContain('interrupted');
    process.stdout.write(`${screens[0]}\n`);
    for (const screen of screens) expect.soft(screen).toContain(`${command} is in progress`);
    expect.soft(await advised()).toEqual([]);
  } finally {
    reboot.kill('SIGKILL');
    await reboot;
  }
  const [status, diagnosis] = await Promise.all([report('status'), text('diagnose')]);
  process.stdout.write(`${diagnosis}\n`);
  expect.soft(status).toMatchObject({ run: { state: 'interrupted' }, situations: [{ command }] });
  expect.soft(diagnosis).toContain(`${command} was interrupted at w1`);
  await shows({ tone: 'warning', run: '', commands: [command] });
  await kubectl([
    'delete',
    'pods',
    '-l',
    'app=held',
    '--field-selector=spec.nodeName=w1',
    '--grace-period=0',
    '--force',
  ]);
  await mustRun(['machine', 'reboot', 'w1', '--yes', '-f', file]);
  await shows(GREEN);
  expect(await advised()).toEqual([command]);
});

it('lets a worker leave', async () => {
  writeFileSync(file, withoutWorker);
  await mustRun(['up', '--yes', '-f', file]);
  const { workers } = await shows(GREEN);
  expect([Object.keys(workers), await otherAdvice()]).toEqual([[], []]);
});

it('shows a new backup, and the notes of status', async () => {
  await mustRun(['backup', 'save', '-f', file]);
  await view.page.locator('dt:text-is("Last backup") + dd', { hasText: 'ago' }).waitFor();
  const { notes } = await report<ClusterStatus>('status');
  const shown = (await view.page.locator('main').textContent())?.toLowerCase();
  for (const note of notes) expect(shown).toContain(note.text.toLowerCase());
});

it('shows a control plane that fails', async () => {
  await mustRun(['machine', 'kill', 'cp3', '--yes', '-f', file]);
  const commands = expect.arrayContaining(['quorate machine start cp3']);
  await shows({ tone: 'warning', headline: 'Survives no failure', commands });
});

it('is grey while its process is suspended, and after it has ended', async () => {
  const grey = { tone: 'unknown', title: expect.stringMatching(/^Unknown: last seen /), commands: [] };
  view.signal('SIGSTOP');
  await shows(grey).finally(() => view.signal('SIGCONT'));
  await shows({ headline: 'Survives no failure' });
  view.signal('SIGKILL');
  await shows(grey);
});
