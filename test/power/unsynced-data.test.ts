// What survives on an ext4 that loses its unsynced data: images, packages, a step's writes, and the backup key.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { ensureIdentity, exportKey, findIdentities } from '../../src/backup-archive/keys.ts';
import { IMPORT } from '../../src/change/software/images.ts';
import { silentContext } from '../../src/core/context.ts';
import { createFile, replaceUserFile } from '../../src/core/files/atomic-file.ts';
import { exists } from '../../src/core/files/file.ts';
import { INSTALL_SCRIPT } from '../../src/machines/apt/install.ts';
import { containerdConfig } from '../../src/node/containerd/containerd.ts';
import { renderScript } from '../../src/node/scripts/script.ts';
import { ociArchive } from '../helpers/artifacts/oci.ts';
import { digestOf, fakeRegistry } from '../helpers/artifacts/registry.ts';
import { makeSpec } from '../helpers/spec/spec.ts';
import { LoopDisk } from '../support/hosts/loop-disk.ts';
import { until } from '../support/wait.ts';
import { makeFacts } from '../unit/node/helpers.ts';
import { type Containerd, startContainerd } from './unsynced-data/containerd.ts';
import { bootAndRun, OFFER_PACKAGE } from './unsynced-data/host.ts';
import { applicationImage, countDamaged, type TestImage } from './unsynced-data/image.ts';

const ctx = silentContext();
// /tmp may be in memory, where a sync costs nothing.
const dir = await mkdtemp('/var/tmp/quorate-power-cut-');
const disk = new LoopDisk(join(dir, 'disk'));

beforeEach(() => disk.format());
afterAll(async () => {
  await disk.remove();
  await rm(dir, { recursive: true });
});

describe("the operator's host", () => {
  it('keeps a new backup key and its copy, in new directories', async () => {
    vi.stubEnv('QUORATE_STATE_DIR', join(disk.path, 'home/state'));
    onTestFinished(() => void vi.unstubAllEnvs());
    const { identity } = await ensureIdentity('demo', 'age');
    expect(await exists(join(disk.path, 'home/state'))).toBe(true);
    await disk.powerCycle();
    expect(await findIdentities('demo', 'age')).toEqual([identity]);
    const copy = await exportKey('demo', 'age', join(disk.path, 'safe/keys/demo'));
    await disk.powerCycle();
    expect(await readFile(copy, 'utf8')).toContain(identity);
  });

  it('keeps an edit of cluster.yaml', async () => {
    const path = join(disk.path, 'cluster.yaml');
    await createFile(path, 'old');
    await replaceUserFile(path, 'new');
    await disk.powerCycle();
    expect(await readFile(path, 'utf8')).toBe('new');
  });
});

describe('a machine', () => {
  const output = async (script: string) => (await bootAndRun(ctx, disk.path, ['sh', '-ec', script])).stdout;

  /** Cuts the power once the command has created /cut-here. */
  async function cutDuring(argv: readonly string[]): Promise<void> {
    const power = new AbortController();
    const running = bootAndRun({ ...ctx, signal: power.signal }, disk.path, argv);
    const isDue = () => exists(join(disk.path, 'upper/cut-here'));
    expect(await Promise.race([running, until('the command has reached the cut', isDue)])).toBe(true);
    await disk.fail();
    power.abort();
    await running.catch(() => {});
    await disk.unmount();
    await disk.mount();
  }

  it('keeps what a step has written and linked', async () => {
    const step = 'echo unit > /etc/probe; ln -s probe /etc/probe-link';
    await cutDuring([
      'sh',
      '-ec',
      renderScript(`. lib/sync-disks.sh\n${step}; sync_disks; touch /cut-here; sleep 600`),
    ]);
    expect(await output('cat /etc/probe-link')).toBe('unit\n');
  });

  it.each(['preinst', 'postinst'])('finishes an installation that lost power in %s', async (script) => {
    const install = ['sh', '-c', INSTALL_SCRIPT, 'install-packages', 'fetch', 'probe'];
    await cutDuring(['sh', '-c', OFFER_PACKAGE, 'offer', script, ...install]);
    expect(await output('apt-get -y install probe 2>&1 || true')).toContain('dpkg was interrupted');
    expect(await output('/usr/sbin/policy-rc.d ssh start; echo allowed')).toBe('allowed\n');
    await bootAndRun(ctx, disk.path, install);
    expect(await output('dpkg --audit probe; cat /opt/probe')).toBe('content\n');
  });
});

describe('containerd', () => {
  const ROUNDS = 3;
  const ours = containerdConfig(makeSpec(), makeFacts());
  const defaults = ours.replace(/^ *(sync_fs|use_local_image_pull) = true$/gm, '');
  const root = join(disk.path, 'containerd');
  const registry = createServer();
  let image: TestImage;
  let reference: string;
  let daemon: Containerd | undefined;

  beforeAll(async () => {
    image = await applicationImage();
    registry.on('request', fakeRegistry({ 'app:1': image.remote }).listener);
    await once(registry.listen(0, '127.0.0.1'), 'listening');
    const host = `127.0.0.1:${(registry.address() as AddressInfo).port}`;
    reference = `${host}/app:1`;
    const settings = join(dir, 'etc/containerd/certs.d', host);
    await mkdir(settings, { recursive: true });
    await writeFile(join(settings, 'hosts.toml'), `server = "http://${host}"\n`);
  });
  afterEach(() => daemon?.kill());
  afterAll(() => void registry.close());

  async function cut(): Promise<void> {
    await daemon?.kill();
    await disk.powerCycle();
  }

  async function pullAndCut(config: string): Promise<{ readonly ms: number; readonly damaged: number }> {
    await disk.format();
    daemon = await startContainerd(config, root, dir);
    const start = performance.now();
    await daemon.pull(reference);
    const ms = Math.round(performance.now() - start);
    await cut();
    return { ms, damaged: await countDamaged(root, image.files) };
  }

  it("keeps an image that the kubelet has pulled, unlike with containerd's defaults", async () => {
    const rounds = [];
    for (let round = 0; round < ROUNDS; round++)
      rounds.push({ plain: await pullAndCut(defaults), synced: await pullAndCut(ours) });
    const ratios = rounds.map(({ plain, synced }) => synced.ms / plain.ms).sort((a, b) => a - b);
    const median = ratios[Math.floor(ROUNDS / 2)]?.toFixed(2);
    const lines = rounds.map((round) => JSON.stringify(round));
    process.stdout.write(`${lines.join('\n')}\na synced pull takes ${median} times as long (median of ${ROUNDS})\n`);
    expect(rounds.filter(({ synced }) => synced.damaged > 0)).toEqual([]);
    expect(rounds.some(({ plain }) => plain.damaged > 0)).toBe(true);
  });

  it.each([
    ["quorate's configuration", ours],
    ["an earlier release's configuration", defaults],
  ])('keeps an image that quorate has imported, with %s', async (_what, config) => {
    const program = randomBytes(1024 * 1024);
    const archive = join(dir, 'image.tar');
    await writeFile(archive, await ociArchive('example.test/program:1', program));
    daemon = await startContainerd(config, root, dir);
    await daemon.ctr(IMPORT.slice(1), archive);
    await cut();
    expect(await countDamaged(root, [digestOf(program)])).toBe(0);
  });
});
