// A containerd store with all images of a cluster. New machines get a clone of it that shares the large files.
import { copyFile, link, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { CachedArtifact, ImageArtifact } from '../../../artifacts/types.ts';
import { mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { runCommand } from '../../../core/processes/command.ts';
import { waitFor } from '../../../core/time/wait.ts';
import { PINNED_LABEL } from '../../../node/facts/facts.ts';

export type CachedImage = CachedArtifact & { readonly artifact: ImageArtifact };

/** Programs on this host. */
export interface ImportTools {
  readonly containerd: string;
  readonly ctr: string;
}

/** Unpacking computes checksums and writes to disk; more concurrency would only add seeks. */
const IMPORT_LANES = 2;
const IMPORT_DEADLINE_MS = 10 * 60_000;
const START_DEADLINE_MS = 20_000;

/** containerd's CRI plugin would set the first of these labels. */
const IMAGE_LABELS: readonly string[] = ['io.cri-containerd.image=managed', `${PINNED_LABEL}=pinned`];

/** Files that are specific to one containerd instance, and so not shared between clones. */
const OWN_TO_ONE: readonly string[] = ['io.containerd.grpc.v1.introspection', 'tmpmounts'];

/** Disables everything that an import does not need. `version = 3` is the format since containerd 2.0. */
export function importConfig(root: string, state: string): string {
  const disabled = [
    'io.containerd.grpc.v1.cri',
    'io.containerd.cri.v1.images',
    'io.containerd.cri.v1.runtime',
    'io.containerd.nri.v1.nri',
    'io.containerd.internal.v1.restart',
    'io.containerd.monitor.container.v1.restart',
    'io.containerd.monitor.task.v1.cgroups',
    'io.containerd.internal.v1.tracing',
    'io.containerd.tracing.processor.v1.otlp',
    'io.containerd.snapshotter.v1.blockfile',
    'io.containerd.snapshotter.v1.erofs',
    'io.containerd.snapshotter.v1.native',
  ];
  return `version = 3
root = ${JSON.stringify(root)}
state = ${JSON.stringify(state)}
disabled_plugins = ${JSON.stringify(disabled)}

[grpc]
  address = ${JSON.stringify(socketIn(state))}

[ttrpc]
  address = ${JSON.stringify(`${socketIn(state)}.ttrpc`)}
`;
}

const socketIn = (state: string) => join(state, 'import.sock');

/**
 * Imports images into a new store at `root`, with a private containerd that cannot outlive this process. Throws
 * ARTIFACT_CORRUPT if an archive does not have its image.
 */
export async function buildStore(
  ctx: Context,
  tools: ImportTools,
  images: readonly CachedImage[],
  root: string,
  onImported: (image: CachedImage) => void,
): Promise<void> {
  const state = await mkdtemp(join(tmpdir(), 'quorate-import-'));
  const config = join(state, 'config.toml');
  await writeFile(config, importConfig(root, state));
  const stop = new AbortController();
  const ended = runDaemon({ ...ctx, signal: AbortSignal.any([ctx.signal, stop.signal]) }, tools.containerd, config);
  try {
    const ctr = (args: readonly string[]) =>
      runCommand(ctx, [tools.ctr, '--address', socketIn(state), '--namespace', 'k8s.io', ...args], {
        timeoutMs: IMPORT_DEADLINE_MS,
      });
    await waitForDaemon(ctx, ctr, ended);
    await mapLimit(images, IMPORT_LANES, async (image) => {
      await ctr(['images', 'import', image.path]);
      onImported(image);
    });
    await labelImages(ctr, images);
  } finally {
    stop.abort();
    await ended.catch(() => {});
    await rm(state, { recursive: true, force: true });
  }
  for (const name of OWN_TO_ONE) await rm(join(root, name), { recursive: true, force: true });
}

/** Runs containerd in its own mount namespace, so that its temporary mounts disappear when it exits. */
function runDaemon(ctx: Context, containerd: string, config: string): Promise<unknown> {
  const argv = ['setpriv', '--pdeathsig', 'KILL', 'unshare', '--mount', '--propagation', 'slave'];
  const run = runCommand(ctx, [...argv, containerd, '--config', config, '--log-level', 'warn'], {
    timeoutMs: IMPORT_DEADLINE_MS,
  });
  // The promise is awaited later; this keeps an earlier failure from being an unhandled rejection.
  run.catch(() => {});
  return run;
}

type Ctr = (args: readonly string[]) => Promise<{ readonly stdout: string }>;

async function waitForDaemon(ctx: Context, ctr: Ctr, ended: Promise<unknown>): Promise<void> {
  const wait = waitFor(
    // The first attempts always fail, and their errors would look like a problem.
    { ...ctx, emit: () => {} },
    { condition: 'containerd is ready to import images', deadlineMs: START_DEADLINE_MS, intervalMs: 50 },
    async () => (await ctr(['version'])) && true,
  );
  const early = ended.then(() => {
    throw new QuorateError('MACHINE_FAILED', 'containerd exited before it could import images');
  });
  await Promise.race([wait, early]);
}

async function labelImages(ctr: Ctr, images: readonly CachedImage[]): Promise<void> {
  const present = new Set((await ctr(['images', 'list', '--quiet'])).stdout.split('\n'));
  for (const { artifact, path } of images) {
    if (!present.has(artifact.reference))
      throw new QuorateError('ARTIFACT_CORRUPT', `${path} does not contain the image ${artifact.reference}`);
    await ctr(['images', 'label', artifact.reference, ...IMAGE_LABELS]);
  }
}

const METADATA = 'io.containerd.metadata.v1.bolt/meta.db';

/** Never written again: content is addressed by digest, and committed snapshots are read-only. */
const SHARED = /^(io\.containerd\.content\.v1\.content\/blobs|io\.containerd\.snapshotter\.v1\.overlayfs\/snapshots)$/;

/**
 * Clones a store for a machine: hard links for content and snapshots, copies of everything that containerd changes.
 * Between file systems, all are copies.
 */
export async function cloneStore(ctx: Context, store: string, target: string): Promise<void> {
  const how = (await canLink(join(store, METADATA), `${target}.link`)) ? '--link' : '--reflink=auto';
  await runCommand(ctx, ['cp', '--archive', how, '--no-target-directory', store, target], {
    timeoutMs: IMPORT_DEADLINE_MS,
  });
  await separate(target, '');
}

/** Bind mounts of one file system have the same device, but cannot be linked. */
async function canLink(from: string, to: string): Promise<boolean> {
  try {
    await link(from, to);
  } catch {
    return false;
  }
  await rm(to);
  return true;
}

async function separate(root: string, below: string): Promise<void> {
  if (SHARED.test(below)) return;
  for (const entry of await readdir(join(root, below), { withFileTypes: true })) {
    const path = join(below, entry.name);
    if (entry.isDirectory()) await separate(root, path);
    else if (entry.isFile()) await replaceByCopy(join(root, path));
  }
}

async function replaceByCopy(path: string): Promise<void> {
  const copy = `${path}.copy`;
  await copyFile(path, copy);
  await rename(copy, path);
}
