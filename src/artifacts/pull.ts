// Gets artifacts: from the cache, a bundle, upstream's registries and releases, or a build from source, in this
// order.
import type { Context } from '../core/context.ts';
import { QuorateError, toQuorateError } from '../core/errors.ts';
import { aptInstall } from '../core/package-hints.ts';
import { count } from '../core/terminal/format.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import type { RegistriesSpec } from '../spec/types.ts';
import { buildSource, fetchSourceCode, imageRecipeHash, missingHostTools, prepareImage } from './build/index.ts';
import {
  type Bundle,
  type BundleOpener,
  bundleContains,
  bundledSize,
  bundleSource,
  cacheFromBundle,
} from './bundle/open.ts';
import {
  artifactsDir,
  binaryKey,
  type CacheState,
  cachePath,
  fileKey,
  lookUpCache,
  type Origin,
  requireSpace,
  withCacheLock,
} from './cache.ts';
import { type ReleaseNetwork, releaseNetwork } from './download/http.ts';
import { type ImageSource, registrySource } from './download/images.ts';
import { imageLocations } from './download/places.ts';
import { readRegistryAccess } from './download/registry-access.ts';
import { downloadSource } from './download/releases.ts';
import { cachedArtifact, listArtifacts, lookUpArtifact } from './list.ts';
import { fetchManifest, manifestUrls } from './recipes/manifests.ts';
import type { BinaryRecipe } from './recipes/recipe-types.ts';
import { binariesFor, recipeOfBinary, recipesOfImage, unknownArtifactError } from './recipes/recipes.ts';
import { refuseBuild } from './refuse-build.ts';
import type { BinarySource, SourceFailure } from './source.ts';
import { type Artifact, type CachedArtifact, type ImageArtifact, optionalFor } from './types.ts';

export interface PullOptions {
  /** Used before the network. */
  readonly bundle?: BundleOpener;
  /** Registries that have the images too. */
  readonly registries?: RegistriesSpec;
  /** Tries to replace locally packed images with upstream's; keeps the packed images if no registry responds. */
  readonly replacesPacked?: boolean;
  /** Fails instead of compiling or packing anything. */
  readonly neverBuilds?: boolean;
  /** For tests: replaces downloads and builds, and disables registries. */
  readonly sources?: readonly BinarySource[];
  /** For tests: replaces registries. */
  readonly images?: ImageSource;
}

/**
 * Returns the artifacts in the order given, after fetching those that are not cached. A second process waits for the
 * first and uses its result. Throws ARTIFACT_UNAVAILABLE with the reasons of every source, ARTIFACT_CORRUPT,
 * SIGNATURE_INVALID, SIGNATURE_MISSING, HOST_TOOL_MISSING, DISK_FULL, ABORTED.
 */
export async function pullArtifacts(
  ctx: Context,
  artifacts: readonly Artifact[],
  options: PullOptions = {},
): Promise<readonly CachedArtifact[]> {
  const wanted = artifacts.filter((one) => !(optionalFor(one) && givenUp.has(cachePath(fileKey(one)))));
  try {
    return await pullAll(ctx, wanted, options);
  } catch (error) {
    const { code, data, message, hint } = toQuorateError(error);
    const names = ((data?.missing ?? []) as readonly { readonly name: string }[]).map(({ name }) => name);
    const missing = wanted.filter((one) => optionalFor(one) && names.includes(one.name));
    const isOnlyOptional = missing.length > 0 && names.every((name) => missing.some((one) => one.name === name));
    if (code !== 'ARTIFACT_UNAVAILABLE' || !isOnlyOptional) throw error;
    for (const artifact of missing) givenUp.add(cachePath(fileKey(artifact)));
    const without = [...new Set(missing.map(optionalFor))].join(' and ');
    ctx.emit('warning', { text: `continuing without ${without}, because ${message}\n${hint}`, isLeftUndone: true });
    return pullArtifacts(ctx, wanted, options);
  }
}

/** Each further attempt would wait for the same timeouts. */
const givenUp = new Set<string>();

async function pullAll(
  ctx: Context,
  artifacts: readonly Artifact[],
  options: PullOptions,
): Promise<readonly CachedArtifact[]> {
  const start = Date.now();
  const cached = await allCached(artifacts);
  if (cached && !(await hasReplaceable(artifacts, options))) {
    for (const artifact of artifacts) ready(ctx, artifact, 'cache', start);
    return cached;
  }
  const bundle = await options.bundle?.(ctx);
  await withCacheLock(ctx, () => fill(ctx, artifacts, bundle, options));
  const result = await allCached(artifacts);
  if (!result) throw new QuorateError('INTERNAL', 'an artifact vanished from the cache while it was being pulled');
  return result;
}

async function allCached(artifacts: readonly Artifact[]): Promise<readonly CachedArtifact[] | undefined> {
  const found = await Promise.all(
    artifacts.map(async (artifact) => cachedArtifact(artifact, await lookUpArtifact(artifact))),
  );
  const cached = found.filter((entry) => entry !== undefined);
  return cached.length === artifacts.length ? cached : undefined;
}

async function hasReplaceable(artifacts: readonly Artifact[], options: PullOptions): Promise<boolean> {
  if (options.replacesPacked && (await listArtifacts(artifacts)).some(({ source }) => source === 'pack')) return true;
  if (options.bundle === undefined) return false;
  return (await Promise.all(artifacts.map(async (one) => isOutdated(one, await lookUpArtifact(one))))).includes(true);
}

/** An image from a bundle, cached before its recipe changed. It serves until a bundle is given again. */
function isOutdated(artifact: Artifact, found: CacheState): boolean {
  if (artifact.kind !== 'image' || found.state !== 'cached') return false;
  return found.entry.source === 'bundle' && found.entry.recipe !== imageRecipeHash(artifact);
}

async function fill(
  ctx: Context,
  artifacts: readonly Artifact[],
  bundle: Bundle | undefined,
  options: PullOptions,
): Promise<void> {
  if (bundle !== undefined) await requireSpace(artifactsDir(), await bytesToCopy(artifacts, bundle));
  const uncached = await withoutCached(ctx, artifacts, bundle, options.replacesPacked);
  const { registries } = options;
  const needsAccess = registries !== undefined && uncached.some(({ kind }) => kind === 'image');
  const access = needsAccess ? await readRegistryAccess(registries, ctx) : undefined;
  const network = releaseNetwork(access);
  const fromRegistries = options.sources === undefined ? registrySource(network, registries, access) : undefined;
  const images = options.images ?? fromRegistries;
  if (options.sources === undefined) void knock(ctx, network, upstreamUrls(uncached, registries));
  const unpulled = await withoutPulled(ctx, uncached, images, options.neverBuilds);
  // Previously packed images that no registry could replace.
  const missing = options.replacesPacked ? await withoutCached(ctx, unpulled, undefined) : unpulled;
  await checkHostTools(missing);
  // Before the builds, which can take half an hour: a package mirror may be unreachable.
  const packers = new Map<Artifact, Packer>();
  for (const artifact of missing) {
    if (artifact.kind === 'image') packers.set(artifact, await preparePacker(ctx, artifact, network));
    if (artifact.kind === 'manifest') await fetchManifest(ctx, artifact, network);
  }
  const wanted = new Map(missing.flatMap(binariesFor).map((recipe) => [cachePath(binaryKey(recipe)), recipe]));
  await fetchBinaries(
    ctx,
    [...wanted.values()],
    [
      ...(bundle === undefined ? [] : [bundleSource(bundle)]),
      ...(options.sources ?? [downloadSource(network), ...(options.neverBuilds ? [] : [buildSource(network)])]),
    ],
  );
  for (const artifact of missing) await finish(ctx, artifact, packers.get(artifact));
}

type Packer = () => Promise<unknown>;

async function preparePacker(ctx: Context, artifact: ImageArtifact, network: ReleaseNetwork): Promise<Packer> {
  const { image, binaries } = recipesOfImage(artifact);
  const [first] = binaries;
  const pack = await prepareImage(ctx, artifact, image, async () => {
    if (first === undefined) throw new RangeError(`${artifact.name} has no source code`);
    return await fetchSourceCode(ctx, first.project, network);
  });
  return () => pack(new Map(binaries.map((binary) => [binary.name, cachePath(binaryKey(binary))])));
}

async function bytesToCopy(artifacts: readonly Artifact[], bundle: Bundle): Promise<number> {
  const listed = await listArtifacts(artifacts.filter((artifact) => bundleContains(bundle, artifact)));
  const missing = listed.filter(({ state }) => state !== 'cached').map(({ artifact }) => artifact);
  return await bundledSize(bundle, missing);
}

/** Artifacts that are neither in the cache nor in the bundle. */
async function withoutCached(
  ctx: Context,
  artifacts: readonly Artifact[],
  bundle: Bundle | undefined,
  withoutPacked = false,
): Promise<readonly Artifact[]> {
  const missing: Artifact[] = [];
  for (const artifact of artifacts) {
    const start = Date.now();
    const found = await lookUpArtifact(artifact);
    const isInBundle = bundle !== undefined && bundleContains(bundle, artifact);
    if (found.state === 'corrupt' && (isInBundle || artifact.kind === 'image')) {
      warnOfCorrupt(ctx, artifact, found.reason);
    }
    const isUsable = found.state === 'cached' && !(withoutPacked && found.entry.source === 'pack');
    if (isUsable && !(isInBundle && isOutdated(artifact, found))) ready(ctx, artifact, 'cache', start);
    else if (isInBundle) {
      await cacheFromBundle(
        bundle,
        fileKey(artifact),
        artifact.kind === 'image' ? imageRecipeHash(artifact) : undefined,
      );
      ready(ctx, artifact, 'bundle', start);
    } else missing.push(artifact);
  }
  if (bundle !== undefined && missing.length > 0) {
    const names = missing.map(({ name, version }) => `${name} ${version}`).join(', ');
    ctx.emit('note', { text: `the bundle ${bundle.dir} lacks ${names}; trying other sources` });
  }
  return missing;
}

/** Artifacts that no registry provides. */
async function withoutPulled(
  ctx: Context,
  missing: readonly Artifact[],
  source: ImageSource | undefined,
  neverBuilds = false,
): Promise<readonly Artifact[]> {
  const images = missing.filter((artifact) => artifact.kind === 'image').filter(({ fips }) => fips === undefined);
  const failures = source === undefined || images.length === 0 ? undefined : await source(ctx, images);
  const rest = missing.filter(
    (artifact) => artifact.kind !== 'image' || artifact.fips !== undefined || (failures?.has(artifact) ?? true),
  );
  const [reason] = failures?.values() ?? [];
  const unpulled = rest.filter(({ kind }) => kind === 'image');
  if (neverBuilds && unpulled.length > 0) {
    const why = reason ?? 'upstream publishes no such builds';
    throw new QuorateError('ARTIFACT_UNAVAILABLE', `${count(unpulled.length, 'image')} could not be pulled: ${why}`);
  }
  if (failures !== undefined && reason !== undefined) {
    const isKept = (await listArtifacts([...failures.keys()])).every(({ state }) => state === 'cached');
    const packed = `${failures.size} of ${count(images.length, 'image')}`;
    const doing = isKept ? `keeping ${packed} as packed here` : `packing ${packed} here`;
    ctx.emit('note', { text: `${doing}, because they could not be pulled: ${reason}` });
  }
  return rest;
}

/** Fails before the first build, not after it. */
async function checkHostTools(artifacts: readonly Artifact[]): Promise<void> {
  const names = artifacts.flatMap((artifact) =>
    artifact.kind === 'image' ? (recipesOfImage(artifact).image.hostTools ?? []) : [],
  );
  const packages = await missingHostTools([...new Set(names)]);
  if (packages.length === 0) return;
  throw new QuorateError('HOST_TOOL_MISSING', `images need programs that this host lacks: ${packages.join(', ')}`, {
    hint: `on Debian: ${aptInstall(packages)}`,
  });
}

/**
 * Asks the sources in order; each is asked for what earlier sources lacked. The caller holds the lock of the cache.
 * Throws ARTIFACT_UNAVAILABLE with the reasons of every source.
 */
export async function fetchBinaries(
  ctx: Context,
  wanted: readonly BinaryRecipe[],
  sources: readonly BinarySource[],
): Promise<void> {
  let missing: BinaryRecipe[] = [];
  for (const recipe of wanted) {
    const found = await lookUpCache(binaryKey(recipe));
    if (found.state === 'corrupt') warnOfCorrupt(ctx, recipe, found.reason);
    if (found.state !== 'cached') missing.push(recipe);
  }
  const attempts = new Map<BinaryRecipe, SourceFailure[]>(missing.map((recipe) => [recipe, []]));
  for (const source of sources) {
    if (missing.length === 0) return;
    if (source.name === 'build') refuseBuild(missing.flatMap((recipe) => afterResponse(recipe, attempts.get(recipe))));
    const failures = await source.obtain(ctx, missing);
    for (const [recipe, failure] of failures)
      attempts.get(recipe)?.push({ ...failure, reason: `${source.name}: ${failure.reason}` });
    missing = missing.filter((recipe) => failures.has(recipe));
  }
  if (missing.length > 0) throw unavailable(missing, attempts);
}

function afterResponse(recipe: BinaryRecipe, failures: readonly SourceFailure[] = []): [BinaryRecipe, unknown][] {
  return failures.flatMap(({ afterResponse: error }) => (error === undefined ? [] : [[recipe, error]]));
}

function warnOfCorrupt(ctx: Context, { name, version }: { name: string; version: string }, reason: string): void {
  ctx.emit('warning', { text: `${name} ${version} changed in the cache (${reason}); fetching it again` });
}

/** One error for all binaries. Binaries that failed for the same reasons share a line. */
function unavailable(
  missing: readonly BinaryRecipe[],
  attempts: ReadonlyMap<BinaryRecipe, SourceFailure[]>,
): QuorateError {
  const reasonsOf = (recipe: BinaryRecipe) =>
    (attempts.get(recipe) ?? []).map(({ reason }) => `\n    ${reason}`).join('');
  const groups = [...Map.groupBy(missing, (recipe) => `${recipe.project.id}${reasonsOf(recipe)}`).values()];
  const lines = groups.map((group) => {
    const [first] = group;
    return first ? `  ${group.map(({ name }) => name).join(', ')} ${first.version}${reasonsOf(first)}` : '';
  });
  return new QuorateError('ARTIFACT_UNAVAILABLE', `no source provides:\n${lines.join('\n')}`, {
    hint: nextStep([...attempts.values()].flat()),
    data: { missing: missing.map(({ name, version }) => ({ name, version })) },
  });
}

/** Network access alone may not be enough: some projects publish no binaries. */
function nextStep(failures: readonly SourceFailure[]): string {
  const steps = [...new Set(failures.flatMap(({ remedy }) => remedy ?? []))];
  const first = steps.length > 0 ? steps.join(' and ') : 'check the network and GOPROXY';
  const isIncomplete = failures.some(({ isUnlisted }) => isUnlisted);
  const other = isIncomplete
    ? "make the bundle again beside this cluster's cluster.yaml"
    : 'pass --bundle DIR made on another host';
  return `${first}, or ${other}`;
}

async function finish(ctx: Context, artifact: Artifact, pack?: Packer): Promise<void> {
  throwIfAborted(ctx);
  const start = Date.now();
  if (pack !== undefined) {
    await pack();
    return ready(ctx, artifact, 'pack', start);
  }
  const found = await lookUpArtifact(artifact);
  if (found.state !== 'cached') throw unknownArtifactError(artifact);
  ready(ctx, artifact, found.entry.source, start - found.entry.tookMs);
}

function ready(ctx: Context, artifact: Artifact, source: Origin | 'cache', since: number): void {
  ctx.emit('artifact.ready', { artifact: artifact.name, source, durationMs: Date.now() - since });
}

/** A small file, or the top of a registry, on every host that these artifacts come from. */
export function upstreamUrls(artifacts: readonly Artifact[], registries?: RegistriesSpec): readonly string[] {
  const urls = artifacts.flatMap((artifact) =>
    artifact.kind === 'image'
      ? imageLocations(artifact.reference, registries).map(({ url }) => `${new URL(url).origin}/v2/`)
      : artifact.kind === 'manifest'
        ? manifestUrls(artifact)
        : (recipeOfBinary(artifact).release?.checksumUrl ?? []),
  );
  return [...new Map(urls.map((url) => [new URL(url).host, url])).values()];
}

/** Probes all hosts in parallel to find the unreachable hosts: one by one, each would cost 5 s. */
async function knock(ctx: Context, network: ReleaseNetwork, urls: readonly string[]): Promise<void> {
  const requests = urls.map(async (url) => (await network.open(ctx, url)).destroy());
  await Promise.allSettled(requests);
}
