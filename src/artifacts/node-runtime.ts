// Node.js for hosts without it: the binary that runs quorate, or the official build of the same version.
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Context } from '../core/context.ts';
import { runCommand } from '../core/processes/command.ts';
import { cachePath, lookUpCache, makeStagingDir, storeInCache, withCacheLock } from './cache.ts';
import { type ReleaseNetwork, releaseNetwork } from './download/http.ts';
import { downloadPublished } from './download/releases.ts';
import { unpack } from './download/unpack.ts';
import { withProgress } from './progress.ts';

export interface NodeRuntime {
  readonly path: string;
  readonly version: string;
  /** Where upstream publishes it. */
  readonly url: string;
}

interface Running {
  readonly execPath: string;
  readonly version: string;
  readonly arch: string;
  readonly config: { readonly variables: object };
}

/**
 * Returns a node binary that needs only libatomic, and the C++ library that apt needs too. If the distribution has
 * split Node.js into shared libraries, downloads the official build.
 * Throws an Error with a short reason, ABORTED, DISK_FULL.
 */
export async function nodeRuntime(
  ctx: Context,
  running: Running = process,
  network: ReleaseNetwork = releaseNetwork(),
): Promise<NodeRuntime> {
  const { version, arch, execPath, config } = running;
  const base = `node-${version}-${process.platform}-${arch}`;
  const release = `https://nodejs.org/dist/${version}`;
  const url = `${release}/${base}.tar.gz`;
  const isSplit = Object.entries(config.variables).some(
    ([name, value]) => name.startsWith('node_shared') && value === true,
  );
  if (!isSplit) return { path: execPath, version, url };
  const key = { name: 'node', version, file: 'node' };
  await withCacheLock(ctx, async () => {
    if ((await lookUpCache(key)).state === 'cached') return;
    const start = Date.now();
    await withProgress(ctx, 'node', 'download', { detail: base }, async (update) => {
      const published = { url, checksumUrl: `${release}/SHASUMS256.txt` };
      const { path } = await downloadPublished(ctx, network, published, {
        onProgress: (fraction) => update({ detail: base, ...(fraction === undefined ? {} : { fraction }) }),
      });
      const staging = await makeStagingDir('node');
      const entry = `${base}/bin/node`;
      await unpack(ctx, path, staging, [entry]);
      const unpacked = join(staging, 'node');
      await rename(join(staging, entry), unpacked);
      await storeInCache(key, unpacked, { source: 'download', tookMs: Date.now() - start });
      await rm(path, { force: true });
    });
  });
  return { path: cachePath(key), version, url };
}

/** This host's libatomic, if the binary `node` loads it. A minimal Debian lacks it. */
export async function atomicLibraryOf(ctx: Context, node: string): Promise<string | undefined> {
  if (process.platform !== 'linux') return undefined;
  const { stdout } = await runCommand(ctx, ['ldd', node]);
  if (stdout.includes('libatomic.so.1 => not found')) throw new Error('this host lacks the package libatomic1');
  return /libatomic\.so\.1 => (\/.+) \(/.exec(stdout)?.[1];
}
