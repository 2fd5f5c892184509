// Go modules: downloaded from the user's module proxy, checked against the catalog, and combined into a wrapper
// module in which `go build` compiles programs of several projects.
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { runCommand } from '../../core/processes/command.ts';
import { mapDiskFullError } from '../cache.ts';
import type { GoModule, SourceProject } from '../recipes/recipe-types.ts';
import { modulesOf, type SourceBuild } from './projects.ts';
import { goEnv, goSetting } from './tools.ts';

/** Allows for slow connections: the Kubernetes module is about 40 MB. */
const DOWNLOAD_TIMEOUT_MS = 15 * 60_000;

const downloadSchema = z.object({
  Path: z.string(),
  Error: z.string().optional(),
  GoMod: z.string().optional(),
  Dir: z.string().optional(),
  Sum: z.string().optional(),
});

/** A module on this host, with the directory of its files and the path of its go.mod. */
export interface DownloadedModule {
  readonly module: GoModule;
  readonly dir: string;
  readonly goMod: string;
}

/**
 * The catalog or the Go checksum database vouches for every module. Throws ARTIFACT_CORRUPT if a hash differs,
 * COMMAND_FAILED if a download fails.
 */
export async function downloadModules(
  ctx: Context,
  go: string,
  directory: string,
  modules: readonly GoModule[],
): Promise<readonly DownloadedModule[]> {
  const argv = [go, 'mod', 'download', '-json', ...modules.map(({ path, version }) => `${path}@${version}`)];
  const isPinned = modules.every(({ sum }) => sum !== undefined);
  const env = { ...goEnv(false), ...(isPinned ? {} : await checkedByGo(ctx, go)) };
  const options = { cwd: directory, env, timeoutMs: DOWNLOAD_TIMEOUT_MS, allowFailure: true };
  const { stdout, stderr } = await runCommand(ctx, argv, options);
  // The output is a sequence of JSON objects.
  const texts = stdout.split(/^(?=\{)/m).filter((text) => text.trim() !== '');
  const answers = texts.map((text) => downloadSchema.parse(JSON.parse(text)));
  return modules.map((module) => {
    const answer = answers.find(({ Path }) => Path === module.path);
    return checkDownload(module, answer, stderr);
  });
}

/** Makes go compare every module with the checksum database. Throws COMMAND_FAILED if GOSUMDB is off. */
async function checkedByGo(ctx: Context, go: string): Promise<Record<string, string>> {
  // GONOSUMDB exempts modules by pattern. An empty value would count as unset.
  if ((await goSetting(ctx, go, 'GOSUMDB')) !== 'off') return { GONOSUMDB: 'none' };
  throw new QuorateError('COMMAND_FAILED', 'GOSUMDB is off, so source code that is not pinned cannot be verified', {
    hint: 'run again with GOSUMDB=sum.golang.org, or pass --bundle DIR made on another host',
  });
}

/** Exported for tests: it decides whether source code is what the catalog pins. */
export function checkDownload(
  module: GoModule,
  answer: z.infer<typeof downloadSchema> | undefined,
  stderr: string,
): DownloadedModule {
  const name = `${module.path}@${module.version}`;
  const { Error: problem, Sum, Dir, GoMod } = answer ?? {};
  if (problem !== undefined || Sum === undefined || Dir === undefined || GoMod === undefined) {
    throw new QuorateError('COMMAND_FAILED', `go mod download ${name}: ${problem ?? stderr.trim().slice(-400)}`);
  }
  if (module.sum !== undefined && Sum !== module.sum) {
    throw new QuorateError('ARTIFACT_CORRUPT', `module ${name} has ${Sum}, the catalog pins ${module.sum}`, {
      hint: 'do not trust the module proxy or cache: run go clean -modcache, check GOPROXY, and try again',
    });
  }
  return { module, dir: Dir, goMod: GoMod };
}

const goModSchema = z.object({
  Go: z.string().optional(),
  Godebug: z.array(z.object({ Key: z.string(), Value: z.string() })).nullish(),
  Require: z.array(z.object({ Path: z.string(), Version: z.string() })).nullish(),
  Replace: z
    .array(
      z.object({
        Old: z.object({ Path: z.string(), Version: z.string().optional() }),
        // Without a version, it is a directory.
        New: z.object({ Path: z.string(), Version: z.string().optional() }),
      }),
    )
    .nullish(),
});
type GoMod = z.infer<typeof goModSchema>;

/** Writes the wrapper module, and beside it copies of modules that are changed before they are compiled. */
export async function writeWrapperModule(
  ctx: Context,
  go: string,
  directory: string,
  build: SourceBuild,
  downloaded: readonly DownloadedModule[],
): Promise<void> {
  const find = (module?: GoModule) => downloaded.find((candidate) => candidate.module.path === module?.path);
  const leadGoMod = await readGoMod(ctx, go, find(build.lead.modules[0])?.goMod ?? '');
  await mapDiskFullError(directory, async () => {
    await rm(join(directory, 'modules'), { recursive: true, force: true });
    await writeFile(join(directory, 'go.mod'), renderWrapperGoMod(build, leadGoMod));
  });
  for (const project of build.projects) {
    for (const module of changedModules(project)) {
      const copy = join(directory, copyDir(module));
      await copyModule(ctx, copy, find(module)?.dir ?? '', project.edits ?? {});
      if (project.builtWith) await alignVersions(ctx, go, join(copy, 'go.mod'), leadGoMod);
    }
  }
}

export async function readGoMod(ctx: Context, go: string, path: string): Promise<GoMod> {
  const { stdout } = await runCommand(ctx, [go, 'mod', 'edit', '-json', path], { env: goEnv(false) });
  return goModSchema.parse(JSON.parse(stdout));
}

/** Modules of a project that are compiled from a copy: Go's module cache must not be changed. */
function changedModules({ modules, edits, builtWith }: SourceProject): readonly GoModule[] {
  if (edits === undefined && builtWith === undefined) return [];
  return modules.filter((module) => !builtWith?.modules.some(({ path }) => path === module.path));
}

async function copyModule(
  ctx: Context,
  copy: string,
  source: string,
  edits: NonNullable<SourceProject['edits']>,
): Promise<void> {
  await mapDiskFullError(copy, async () => {
    await mkdir(dirname(copy), { recursive: true });
    // The module cache is read-only; the copy must be writable.
    await runCommand(ctx, ['cp', '-r', '--no-preserve=mode', source, copy]);
    for (const [path, edit] of Object.entries(edits)) {
      const file = join(copy, path);
      await mkdir(dirname(file), { recursive: true });
      await writeFile(file, edit(await readFile(file, 'utf8').catch(() => '')));
    }
  });
}

/** Makes a copied module require the lead project's versions of shared libraries. */
async function alignVersions(ctx: Context, go: string, goMod: string, lead: GoMod): Promise<void> {
  const { Require } = await readGoMod(ctx, go, goMod);
  const own = new Set((Require ?? []).map(({ Path }) => Path));
  const shared = (lead.Require ?? []).filter(({ Path }) => own.has(Path));
  const changes = shared.map(({ Path, Version }) => `-require=${Path}@${Version}`);
  await runCommand(ctx, [go, 'mod', 'edit', ...changes, goMod], { env: goEnv(false) });
}

/** The wrapper's go.mod, with the language version and GODEBUG defaults of the main module. */
export function renderWrapperGoMod({ lead, projects }: Pick<SourceBuild, 'lead' | 'projects'>, goMod: GoMod): string {
  const lines = ['module quorate.local/build', '', `go ${goMod.Go ?? '1.24.0'}`, ''];
  for (const { Key, Value } of goMod.Godebug ?? []) lines.push(`godebug ${Key}=${Value}`);
  for (const { path, version } of modulesOf({ lead, projects })) lines.push(`require ${path} ${version}`);
  for (const { Old, New } of goMod.Replace ?? []) {
    // go honours `replace` directives only in the main module, which is the wrapper.
    if (New.Version !== undefined)
      lines.push(`replace ${[Old.Path, Old.Version, '=>', New.Path, New.Version].filter(Boolean).join(' ')}`);
    // Kubernetes keeps some libraries in its own tree (staging/), and publishes them under a different version.
    else if (lead.stagingVersion !== undefined && New.Path.startsWith('./staging/'))
      lines.push(`replace ${Old.Path} => ${Old.Path} ${lead.stagingVersion}`);
  }
  for (const module of projects.flatMap(changedModules)) lines.push(`replace ${module.path} => ./${copyDir(module)}`);
  return `${lines.join('\n')}\n`;
}

function copyDir({ path }: GoModule): string {
  return `modules/${path.replaceAll('/', '_')}`;
}
