// The operating system image that local machines share. mmdebstrap makes it from this host's package sources.
import { chmod, mkdir, mkdtempDisposable, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type ProgressState, withProgress } from '../../../artifacts/progress.ts';
import type { Context } from '../../../core/context.ts';
import { readdirOrEmpty } from '../../../core/files/file.ts';
import { withLock } from '../../../core/files/lock.ts';
import { cacheDir } from '../../../core/files/paths.ts';
import { syncTree } from '../../../core/files/sync-tree.ts';
import { lowerCaseProxies } from '../../../core/network/proxy.ts';
import { runCommand } from '../../../core/processes/command.ts';
import { writeAptSources } from '../../packages/debian.ts';
import { digest, rootfsDir } from '../layout.ts';
import { deleteUnfinished } from '../trees.ts';
import {
  BASE_FILES,
  BASE_PACKAGES,
  DISABLED_UNITS,
  ENABLED_UNITS,
  EXCLUDED_PATHS,
  MASKED_UNITS,
} from './base-packages.ts';
import { findImagePart } from './kept-images.ts';

const BUILD_DEADLINE_MS = 30 * 60_000;
/** Stages of mmdebstrap, and the estimated share of the time before each, for the progress bar. */
const STAGES: readonly (readonly [RegExp, number])[] = [
  [/running apt-get update/, 0.02],
  [/downloading packages/, 0.1],
  [/extracting archives/, 0.25],
  [/installing essential/, 0.35],
  [/installing remaining/, 0.5],
  [/cleaning package lists/, 0.95],
];

/** A digest of everything that decides the content, except for versions of packages. */
function baseImageId(codename: string): string {
  const parts = [codename, process.arch, BASE_PACKAGES, EXCLUDED_PATHS, DISABLED_UNITS, MASKED_UNITS, BASE_FILES];
  return digest(JSON.stringify([...parts, ENABLED_UNITS]));
}

export async function hasBaseImage(codename: string): Promise<boolean> {
  return (await findImagePart('rootfs', baseImageId(codename))) !== undefined;
}

/**
 * Returns the id of the image; makes it if necessary. Throws HOST_UNFIT, and COMMAND_FAILED if mirrors are unreachable.
 */
export async function ensureBaseImage(ctx: Context, codename: string): Promise<string> {
  const id = baseImageId(codename);
  if (await hasBaseImage(codename)) return id;
  await withLock(ctx, join(cacheDir(), 'rootfs', 'lock'), 'the machine image', async () => {
    if (!(await hasBaseImage(codename))) await buildImage(ctx, id, codename);
  });
  return id;
}

async function buildImage(ctx: Context, id: string, codename: string): Promise<void> {
  const parent = join(cacheDir(), 'rootfs');
  await deleteUnfinished(ctx, parent);
  const temporary = join(parent, `.${id}.${process.pid}.tmp`);
  const start = Date.now();
  await using config = await mkdtempDisposable(join(tmpdir(), 'quorate-apt-'));
  await withProgress(ctx, 'machine-image', 'build', { detail: 'starting' }, (update) =>
    runBootstrap(ctx, codename, temporary, config.path, update),
  );
  await customise(temporary);
  await syncTree(ctx, temporary);
  await rename(temporary, rootfsDir(id));
  ctx.emit('artifact.ready', { artifact: 'machine-image', source: 'build', durationMs: Date.now() - start });
}

/** The build and all its children exit with quorate. */
const DIE_WITH_PARENT = [
  'setpriv',
  '--pdeathsig',
  'KILL',
  'unshare',
  '--pid',
  '--fork',
  '--kill-child',
  '--mount-proc',
];

async function runBootstrap(
  ctx: Context,
  codename: string,
  target: string,
  config: string,
  update: (state: ProgressState) => void,
): Promise<void> {
  const sources = await writeAptSources(codename, config);
  const aptOptions = join(config, 'apt.conf');
  await writeFile(aptOptions, await hostAptOptions(ctx));
  await runCommand(
    ctx,
    [
      ...DIE_WITH_PARENT,
      ...['mmdebstrap', '--mode=root', '--variant=minbase', '--format=directory', `--aptopt=${aptOptions}`],
      `--include=${BASE_PACKAGES.join(',')}`,
      ...EXCLUDED_PATHS.map((path) => `--dpkgopt=path-exclude=${path}`),
      // The whole image is synced at the end, not each file.
      '--dpkgopt=force-unsafe-io',
      ...[codename, target, ...sources],
    ],
    { timeoutMs: BUILD_DEADLINE_MS, env: lowerCaseProxies(), onOutput: (text) => reportStage(text, update) },
  );
}

function reportStage(output: string, update: (state: ProgressState) => void): void {
  for (const line of output.split('\n')) {
    const fraction = STAGES.find(([pattern]) => pattern.test(line))?.[1];
    if (fraction !== undefined) update({ fraction, detail: line.replace(/^I: /, '').replace(/\.+$/, '').trim() });
  }
}

/** Proxies, certificates and date checks of this host's apt. */
async function hostAptOptions(ctx: Context): Promise<string> {
  const { stdout } = await runCommand(ctx, ['apt-config', 'dump', '--format', '%F "%v";%n', 'Acquire']);
  return stdout
    .split('\n')
    .filter((line) => !line.startsWith('Acquire::IndexTargets') && !line.startsWith('Acquire::Changelogs'))
    .join('\n');
}

/** Turns a Debian tree into a machine image, and removes everything that must be unique per machine. */
async function customise(root: string): Promise<void> {
  const units = join(root, 'etc/systemd/system');
  for (const name of await readdirOrEmpty(join(root, 'etc/ssh')))
    if (name.startsWith('ssh_host_')) await rm(join(root, 'etc/ssh', name));
  await removeWants(units);
  for (const unit of MASKED_UNITS) {
    await rm(join(units, unit), { force: true });
    await symlink('/dev/null', join(units, unit));
  }
  for (const { path, content, mode } of BASE_FILES) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await rm(join(root, path), { force: true });
    await writeFile(join(root, path), content, { mode });
    await chmod(join(root, path), mode);
  }
  for (const { unit, wantedBy } of ENABLED_UNITS) {
    await mkdir(join(units, `${wantedBy}.wants`), { recursive: true });
    await symlink(`/etc/systemd/system/${unit}`, join(units, `${wantedBy}.wants`, unit));
  }
  // For persistent journals, and mount points.
  for (const directory of ['var/log/journal', 'var/lib/containerd', 'var/lib/kubelet', 'var/lib/etcd', 'etc/quorate'])
    await mkdir(join(root, directory), { recursive: true, mode: 0o755 });
}

async function removeWants(units: string): Promise<void> {
  for (const unit of DISABLED_UNITS) {
    for (const name of await readdirOrEmpty(units))
      if (name.endsWith('.wants')) await rm(join(units, name, unit), { force: true });
  }
  await rm(join(units, 'sshd.service'), { force: true });
}
