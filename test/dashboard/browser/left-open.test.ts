// One page stays open while the cluster, its file and the server change. Watcher and server are the real ones.
import { writeFile } from 'node:fs/promises';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, inject, it, vi } from 'vitest';
import type { LockHolder } from '../../../src/node/facts/lock-holder.ts';
import { LOCK_STALE_SECONDS } from '../../../src/node/scripts/script.ts';
import { type Banner, bannerOf, recordAdvice } from '../../helpers/dashboard/banner.ts';
import { type PlayedCluster, playCluster } from '../../helpers/dashboard/played-cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { useFileDirectory } from '../../helpers/system/directory.ts';
import { usePages } from './browser.ts';

const GREEN = { tone: 'good', headline: 'Survives 1 more failure', isIconGreen: true, commands: [] };
/** Of another operator, on another workstation. */
const UPGRADE: LockHolder = {
  id: 'one',
  who: 'ann@laptop',
  verb: 'upgrade',
  args: ['upgrade', '--to', 'v1.37.4'],
  process: { pid: 7, startTicks: '1', bootId: 'of-the-laptop', pidNamespace: 'pid:[1]' },
  phase: 'Change workers',
  machines: ['worker1'],
  hasPlan: true,
};

const directory = useFileDirectory();
const openPage = usePages();
let cluster: PlayedCluster;
let page: Page;

/** A relay in front of the server. While it hangs, it accepts connections and passes nothing on. */
const sockets = new Set<Socket>();
let isHanging = false;
const relay = createServer((browser) => {
  const server = connect(Number(new URL(cluster.url).port), '127.0.0.1');
  for (const [from, to] of [
    [browser, server],
    [server, browser],
  ] as const) {
    sockets.add(from);
    from
      .on('error', () => {})
      .on('close', () => to.destroy())
      .on('data', (data) => to.write(data));
    if (isHanging) from.pause();
  }
});
function hang(isOn: boolean): void {
  isHanging = isOn;
  for (const socket of sockets) socket[isOn ? 'pause' : 'resume']();
}
function stop(): void {
  relay.close();
  for (const socket of sockets) socket.destroy();
}

const shows = (expected: Partial<Record<keyof Banner, unknown>>) =>
  eventually(async () => expect(await bannerOf(page)).toMatchObject(expected));
const showsWorkers = (...names: readonly string[]) =>
  eventually(async () => expect(Object.keys((await bannerOf(page)).workers)).toEqual(names));
const screenshot = (name: string) => page.screenshot({ path: join('coverage/screenshots', `left-open-${name}.png`) });

beforeAll(async () => {
  for (const name of ['RUNTIME', 'STATE']) vi.stubEnv(`QUORATE_${name}_DIR`, directory);
  cluster = await playCluster(inject('page'));
  await new Promise<void>((listens) => relay.listen(0, '127.0.0.1', listens));
  const url = new URL(cluster.url);
  url.port = String((relay.address() as AddressInfo).port);
  page = await openPage();
  // A tab in the background gets no frames, and its title and icon are all that shows.
  await page.addInitScript('window.requestAnimationFrame = () => 0');
  await page.goto(url.href);
});

afterAll(async () => {
  stop();
  await cluster?.close();
  vi.unstubAllEnvs();
});

describe('a page that is left open', () => {
  it('is green at first', () => shows(GREEN));

  it('keeps a worker until it has left, and never calls it down', async () => {
    const advised = await recordAdvice(page);
    await cluster.list('worker3');
    await shows({ workers: { worker3: expect.stringContaining('not in cluster.yaml') } });
    await screenshot('unlisted');
    await cluster.lock({ ...UPGRADE, verb: 'up', args: ['up'], machines: ['worker3'] });
    await shows({ headline: 'A change is in progress' });
    cluster.nodes.absent.add('worker3');
    await cluster.power('destroy', 'worker3');
    await cluster.lock();
    await showsWorkers('worker1', 'worker2');
    await shows(GREEN);
    expect(await advised()).toEqual([]);
  });

  it('shows a worker that joins', async () => {
    const advised = await recordAdvice(page);
    await cluster.lock({ ...UPGRADE, verb: 'up', args: ['up'], machines: ['worker3'] });
    await shows({ headline: 'A change is in progress' });
    await cluster.list();
    await shows({ tone: 'warning', workers: { worker3: expect.stringContaining('not created yet') } });
    await cluster.power('create', 'worker3');
    await cluster.power('start', 'worker3');
    cluster.nodes.absent.clear();
    await cluster.lock();
    await shows({ ...GREEN, workers: { worker3: expect.stringContaining('Ready') } });
    expect(await advised()).toEqual([]);
  });

  it('keeps the settings while the file is invalid, and says so', async () => {
    await writeFile(cluster.file, '{ half');
    await page.getByRole('alert').getByText('the cluster file cannot be used').waitFor();
    await showsWorkers('worker1', 'worker2', 'worker3');
    await cluster.list();
    await page.getByText('the cluster file cannot be used').waitFor({ state: 'detached' });
  });

  it("names another operator's run that drains a node, and advises only about another fault", async () => {
    const advised = await recordAdvice(page);
    await cluster.lock(UPGRADE);
    await shows({ headline: 'A change is in progress' });
    cluster.nodes.drained.add('worker1');
    await shows({
      title: expect.stringMatching(/^A change is in progress/),
      run: expect.stringMatching(/^quorate upgrade --to v1.37.4 is in progress \(ann@laptop\).*worker1 is still/s),
    });
    await screenshot('run');
    await cluster.power('kill', 'worker2');
    await shows({ tone: 'warning', headline: 'Survives 1 more failure, but worker2 is down', isIconGreen: false });
    expect(await advised()).toEqual(['quorate machine start worker2']);
    await screenshot('run-and-fault');
    await cluster.power('start', 'worker2');
  });

  it('names that run with its own command once its lock has expired', async () => {
    await cluster.lock(UPGRADE, LOCK_STALE_SECONDS);
    await shows({ tone: 'warning', run: '', commands: ['quorate upgrade --to v1.37.4'] });
    await screenshot('interrupted');
    await cluster.lock(UPGRADE);
    await shows({ headline: 'A change is in progress' });
    cluster.nodes.drained.clear();
    await cluster.lock();
    await shows(GREEN);
  });

  it('turns grey while the server hangs, and green again', async () => {
    hang(true);
    const unknown = expect.stringMatching(/^Unknown: last seen \d+[sm] ago/);
    await shows({ tone: 'unknown', headline: unknown, title: unknown, isIconGreen: false });
    await screenshot('hangs');
    hang(false);
    await shows(GREEN);
  });

  it('shows a control plane that fails', async () => {
    await cluster.power('kill', 'cp3');
    const title = expect.stringMatching(/^Survives no failure/);
    await shows({ tone: 'warning', title, isIconGreen: false, commands: ['quorate machine start cp3'] });
  });

  it('turns grey when the server stops, and withdraws its advice', async () => {
    stop();
    await shows({ tone: 'unknown', title: expect.stringMatching(/^Unknown: last seen /), commands: [] });
    expect(await page.locator('.hero .detail').textContent()).toContain('The last verdict was: Survives no failure.');
  });
});
