// Builds what cannot be downloaded: programs from Go modules, images from programs. Other folders import this file
// only.
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import { binaryKey, makeStagingDir, mapDiskFullError, storeInCache } from '../cache.ts';
import type { ReleaseNetwork } from '../download/http.ts';
import { withProgress } from '../progress.ts';
import type { BinaryRecipe, SourceProject } from '../recipes/recipe-types.ts';
import { type BinarySource, failAll, isFatal, type SourceFailure, type SourceFailures } from '../source.ts';
import { type Compiler, outputFileName, prepareBuild } from './compile.ts';
import { CompileMeter } from './compile-meter.ts';
import { ensureGo } from './go-toolchain.ts';
import { downloadModules } from './modules.ts';
import { planBuilds, type SourceBuild } from './projects.ts';
import { describeMissing, installCommand, missingTools } from './tools.ts';

export { GO_VERSION, moduleProxies, toolchainUrls } from './go-toolchain.ts';
export { missingHostTools } from './host-tools.ts';
export { imageRecipe } from './image-recipes.ts';
export { imageRecipeHash, prepareImage } from './images.ts';
export * as projects from './projects.ts';
export { findGo } from './tools.ts';

/** State shared by all builds of one pull. */
interface Workshop extends Compiler {
  /** Runs one build at a time: each uses all CPUs, and two would compile shared packages twice. */
  readonly inTurn: <T>(work: () => Promise<T>) => Promise<T>;
}

export function buildSource(network?: ReleaseNetwork): BinarySource {
  return {
    name: 'build',
    obtain: (ctx, wanted) => buildAll(ctx, wanted, network),
  };
}

async function buildAll(
  ctx: Context,
  wanted: readonly BinaryRecipe[],
  network?: ReleaseNetwork,
): Promise<SourceFailures> {
  const builds = planBuilds(wanted);
  // Check before the first build, not ten minutes into it.
  const missing = await missingTools(
    ctx,
    builds.flatMap((build) => build.projects),
  );
  if (missing.length > 0) return new Map(failAll(wanted, describeMissing(missing), `run: ${installCommand(missing)}`));
  let go: string;
  try {
    go = await ensureGo(ctx, { network });
  } catch (error) {
    if (isFatal(error)) throw error;
    return new Map(
      failAll(
        wanted,
        `go is not installed and could not be downloaded: ${messageOf(error)}`,
        'install Go (https://go.dev/dl)',
      ),
    );
  }
  const failures = new Map<BinaryRecipe, SourceFailure>();
  const stop = new AbortController();
  const stoppable = { ...ctx, signal: AbortSignal.any([ctx.signal, stop.signal]) };
  await withProgress(ctx, label(wanted), 'build', { detail: 'downloading source code' }, async (update) => {
    const shop = { ctx: stoppable, go, update, meter: new CompileMeter(builds.length), inTurn: queue() };
    // Downloads of source code wait for the network, so all start at once.
    await mapLimit(builds, builds.length, async (build) => {
      try {
        await runBuild(shop, build);
      } catch (error) {
        if (isFatal(error)) {
          stop.abort();
          throw error;
        }
        for (const [recipe, reason] of failAll(build.recipes, messageOf(error))) failures.set(recipe, reason);
      }
    });
  });
  return failures;
}

/**
 * The directory with the source code of a project's main module. The caller holds the lock of the cache. Throws an
 * Error with the reason, ABORTED, DISK_FULL, ARTIFACT_CORRUPT.
 */
export async function fetchSourceCode(ctx: Context, project: SourceProject, network?: ReleaseNetwork): Promise<string> {
  const go = await ensureGo(ctx, { network });
  return await withProgress(ctx, project.id, 'download', { detail: 'source code' }, async () => {
    const directory = await makeStagingDir(`source-${project.id}`);
    const [main] = await downloadModules(ctx, go, directory, project.modules.slice(0, 1));
    if (main === undefined) throw new RangeError(`${project.id} has no module`);
    return main.dir;
  });
}

/** `kubelet, kubectl and 22 more`. */
function label(wanted: readonly BinaryRecipe[]): string {
  const names = wanted.map(({ name }) => name);
  return names.length <= 3 ? names.join(', ') : `${names.slice(0, 2).join(', ')} and ${names.length - 2} more`;
}

function queue(): Workshop['inTurn'] {
  let last: Promise<unknown> = Promise.resolve();
  return (work) => {
    const next = last.then(work);
    last = next.catch(() => {});
    return next;
  };
}

async function runBuild(shop: Workshop, build: SourceBuild): Promise<void> {
  const staging = await makeStagingDir(`build-${build.lead.id}`);
  const work = async () => {
    const compile = await prepareBuild(shop, build, staging).finally(() => shop.meter.announced());
    await shop.inTurn(async () => {
      throwIfAborted(shop.ctx);
      const start = Date.now();
      await compile();
      for (const recipe of build.recipes) {
        const record = { source: 'build', tookMs: Date.now() - start } as const;
        await storeInCache(binaryKey(recipe), join(staging, outputFileName(recipe)), record);
      }
    });
  };
  await mapDiskFullError(staging, work).finally(() => rm(staging, { recursive: true, force: true }));
}
