// One build: downloads its source code, then runs `go build` or gcc.
import { mkdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Context } from '../../core/context.ts';
import { runCommand } from '../../core/processes/command.ts';
import { buildDir, mapDiskFullError } from '../cache.ts';
import { archOf, gnuTriplet, osOf } from '../platform.ts';
import type { ProgressState } from '../progress.ts';
import type { BinaryRecipe, SourceProject } from '../recipes/recipe-types.ts';
import { type CompileMeter, PACKAGE_FORMAT, readPackages, type SourcePackage } from './compile-meter.ts';
import { type DownloadedModule, downloadModules, writeWrapperModule } from './modules.ts';
import { modulesOf, type SourceBuild } from './projects.ts';
import { goEnv } from './tools.ts';

/** Building Kubernetes takes a small fraction of this time, even on two slow cores. */
const TIMEOUT_MS = 6 * 60 * 60_000;

export interface Compiler {
  readonly ctx: Context;
  /** Path of the go command. */
  readonly go: string;
  readonly update: (state: ProgressState) => void;
  readonly meter: CompileMeter;
}

/** Downloads everything that a build needs. Returns the function that compiles it into `staging`. */
export async function prepareBuild(
  compiler: Compiler,
  build: SourceBuild,
  staging: string,
): Promise<() => Promise<void>> {
  const { ctx, go } = compiler;
  const directory = buildDir(build.lead.id);
  await mapDiskFullError(directory, () => mkdir(directory, { recursive: true }));
  const modules = await downloadModules(ctx, go, directory, modulesOf(build));
  if (build.lead.compiler === 'go') return await prepareGo(compiler, build, modules, staging);
  return async () => {
    for (const recipe of build.recipes) {
      const output = join(staging, outputFileName(recipe));
      const source = join(modules[0]?.dir ?? '', recipe.source);
      await runCommand(ctx, [crossEnv(build.lead).CC ?? 'gcc', ...recipe.project.flags, '-o', output, source]);
    }
  };
}

async function prepareGo(
  { ctx, go, update, meter }: Compiler,
  build: SourceBuild,
  modules: readonly DownloadedModule[],
  staging: string,
): Promise<() => Promise<void>> {
  const packages = await loadPackages(ctx, go, build, modules);
  const programs = build.recipes.map(({ source }) => source);
  const metered = meter.add(packages, programs);
  const report = (detail: string) => {
    const { fraction } = meter;
    update({ detail, ...(fraction === undefined ? {} : { fraction }) });
  };
  const onOutput = (text: string) => {
    const started = text.split('\n').filter((line) => line !== '' && !line.startsWith('go: '));
    for (const path of started) metered.started(path);
    const last = started.at(-1);
    if (last !== undefined) report(`compiling ${last}`);
  };
  return async () => {
    report(`compiling ${build.lead.id}`);
    await runCommand(ctx, [go, ...goBuildArguments(build, staging)], { ...goOptions(build), onOutput });
    metered.finished();
    report(`compiled ${build.lead.id}`);
  };
}

function crossEnv(project: SourceProject): Readonly<Record<string, string>> {
  if (project.platform === undefined) return {};
  const triplet = gnuTriplet(archOf(project));
  const forC = { CC: `${triplet}-gcc`, PKG_CONFIG_LIBDIR: `/usr/lib/${triplet}/pkgconfig` };
  return { GOOS: osOf(project), GOARCH: archOf(project), ...forC };
}

function goOptions({ lead }: SourceBuild) {
  return {
    cwd: buildDir(lead.id),
    env: { ...goEnv(lead.cgo), ...crossEnv(lead), GOFIPS140: lead.fips ?? 'off' },
    timeoutMs: TIMEOUT_MS,
  };
}

/** Writes the wrapper module and lists every package of the build, for which `go` downloads the modules. */
export async function loadPackages(
  ctx: Context,
  go: string,
  build: SourceBuild,
  modules: readonly DownloadedModule[],
): Promise<readonly SourcePackage[]> {
  await writeWrapperModule(ctx, go, buildDir(build.lead.id), build, modules);
  const programs = build.recipes.map(({ source }) => source);
  const argv = [go, 'list', ...loadFlags(build), '-deps', '-f', PACKAGE_FORMAT, ...programs];
  return await readPackages((await runCommand(ctx, argv, goOptions(build))).stdout);
}

/** Flags that decide which files and modules a build loads. */
function loadFlags({ lead }: SourceBuild): readonly string[] {
  return ['-mod=mod', ...(lead.tags.length === 0 ? [] : [`-tags=${lead.tags.join(',')}`])];
}

/** `-v` names packages for the progress line. `-dwarf=false` saves a tenth: `-s -w` drops debugging data anyway. */
export function goBuildArguments(build: SourceBuild, staging: string): readonly string[] {
  const linkFlags = build.recipes.map(
    ({ source, project }) => `-ldflags=${source}=${['-s -w', ...project.flags].join(' ')}`,
  );
  return [
    ...['build', '-v', ...loadFlags(build), '-trimpath', '-gcflags=all=-dwarf=false'],
    ...linkFlags,
    ...['-o', `${staging}/`],
    ...build.recipes.map((recipe) => recipe.source),
  ];
}

/** `go build` names a file after the last element of its import path, without a major version. */
export function outputFileName(recipe: BinaryRecipe): string {
  return recipe.project.compiler === 'gcc' ? recipe.name : basename(recipe.source.replace(/\/v\d+$/, ''));
}
