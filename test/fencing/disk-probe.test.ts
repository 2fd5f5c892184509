// The disk probe on real file systems. The fence watcher cuts the power of a machine whose disk it reports as hung.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFile, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { beforeEach, expect, it } from 'vitest';
import keepInMemory from '../../src/node/addons/monitoring/keep-in-memory.pl';
import type { DiskWrites } from '../../src/node/facts/disk-writes.ts';
import { parseHardwareReport } from '../../src/node/facts/hardware-report.ts';
import { hardwareProbeScript } from '../../src/node/host/hardware-probe.ts';
import { installedScript } from '../../src/node/scripts/script.ts';
import { artifactPath } from '../support/artifacts.ts';
import { LoopDisk } from '../support/hosts/loop-disk.ts';
import { DEADLINE_MS, until } from '../support/wait.ts';

let directory: string;
let disk: LoopDisk;
/** The last one runs first. */
let cleanups: (() => Promise<unknown>)[];

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'quorate-probe-'));
  disk = new LoopDisk(join(directory, 'disk'), { hasWriteCache: true, canHang: true });
  cleanups = [];
  await disk.format();
  return async () => {
    await disk.resume();
    for (const cleanup of cleanups.reverse()) await cleanup();
    await disk.remove();
    await rm(directory, { recursive: true });
  };
});

/** Btrfs has its device on `disk`, so it hangs while that is frozen. */
async function mount(type: 'btrfs' | 'tmpfs'): Promise<string> {
  const [path, image] = [join(directory, type), join(disk.path, 'btrfs.img')];
  await mkdir(path);
  if (type === 'btrfs') await execa('sh', ['-ec', 'truncate -s 256M "$0"; mkfs.btrfs -q "$0"', image]);
  await execa('mount', type === 'btrfs' ? ['-o', 'loop', image, path] : ['-t', 'tmpfs', 'none', path]);
  cleanups.push(() => execa('umount', ['--lazy', path]));
  return path;
}

/** `isDelayed`: its write never starts. A write is late after 2 s. */
function startProbe(path: string, isDelayed = false): void {
  const settings = { HARDWARE_REPORT_PATH: join(directory, 'report.prom'), ROUND_SECONDS: 0.2, REPORT_SECONDS: 0.2 };
  const script = installedScript(hardwareProbeScript({ ...settings, PROBED_DIRECTORIES: path }), () => 2);
  const programs = `ip() { :; }\n${isDelayed ? 'rm() { exec sleep 3600; }\n' : ''}`;
  startShell(programs + script);
}

/** Runs until the test ends, with its children. */
function startShell(script: string, ...args: readonly string[]): void {
  const shell = spawn('bash', ['-c', script, ...args], { cwd: directory, detached: true, stdio: 'ignore' });
  cleanups.push(async () => {
    process.kill(-Number(shell.pid), 'SIGKILL');
    await once(shell, 'exit');
  });
}

/** Returns the state that a stall has settled on. */
async function untilStalled(): Promise<string> {
  return (await untilDisk('a write is late', ({ stalledMs }) => stalledMs >= 5_000)).state;
}

function untilDisk(what: string, holds: (disk: DiskWrites) => boolean): Promise<DiskWrites> {
  return until(what, async () => {
    const report = await readFile(join(directory, 'report.prom'), 'utf8');
    return parseHardwareReport(`${report}node_time_seconds 0\n`).diskWrites?.find(holds);
  });
}

const untilOk = () => untilDisk('the disk takes writes', ({ state }) => state === 'ok');

it.each([
  ['hang', 'hung'],
  ['freeze', 'frozen'],
] as const)('reports a %s of ext4 as %s, until it ends', async (fault, state) => {
  startProbe(disk.path);
  await untilOk();
  await disk[fault]();
  expect(await untilStalled()).toBe(state);
  await disk.resume();
  await untilOk();
});

it('reports Btrfs as hung when its device finishes no write', async () => {
  startProbe(await mount('btrfs'));
  await untilOk();
  await disk.freeze();
  expect(await untilStalled()).toBe('hung');
});

it('sees that Btrfs takes other writes while its own is late', async () => {
  const path = await mount('btrfs');
  startProbe(path, true);
  await untilStalled();
  await writeFile(join(path, 'other'), 'text', { flush: true });
  expect(await untilDisk('the stall starts again', ({ stalledMs }) => stalledMs < 5_000)).toMatchObject({ path });
});

it.each(['tmpfs', 'ext4'] as const)('takes no late write on an idle %s for a hang', async (type) => {
  startProbe(type === 'ext4' ? disk.path : await mount(type), true);
  expect(await untilStalled()).toBe('waiting');
});

it('has its report served by a node exporter whose program is on the hung disk', async () => {
  const exporter = join(disk.path, 'node_exporter');
  await copyFile(await artifactPath('node_exporter'), exporter);
  const flags =
    '--web.listen-address=127.0.0.1:0 --collector.disable-defaults --collector.{time,textfile{,.directory=.}}';
  startShell(`perl -e "$1" "$0" && exec "$0" ${flags} 2>log`, exporter, keepInMemory);
  const readAddress = async () =>
    /"Listening on" address=(\S+)/.exec(await readFile(join(directory, 'log'), 'utf8'))?.[1];
  const address = await until('the exporter listens', readAddress);
  startProbe(disk.path);
  await untilOk();
  // As memory pressure does, this evicts the code that the exporter has not run yet.
  await execa('sh', ['-ec', 'sync "$0"; dd if="$0" iflag=nocache count=0', exporter]);
  await disk.hang();
  await untilStalled();
  const response = await fetch(`http://${address}/metrics`, { signal: AbortSignal.timeout(DEADLINE_MS / 10) });
  expect(parseHardwareReport(await response.text()).diskWrites).toMatchObject([{ state: 'hung' }]);
});
