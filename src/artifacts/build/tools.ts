// What a build needs on this host: Go, and for some projects a C compiler and libraries.
import { constants } from 'node:fs/promises';
import { availableParallelism, totalmem } from 'node:os';
import { join } from 'node:path';
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import { exists } from '../../core/files/file.ts';
import { cacheDir } from '../../core/files/paths.ts';
import { aptInstall } from '../../core/package-hints.ts';
import { runCommand } from '../../core/processes/command.ts';
import { goArch } from '../platform.ts';
import type { BuildTool, SourceProject } from '../recipes/recipe-types.ts';

/** sudo's secure_path lacks these. */
const GO_DIRECTORIES = ['/usr/local/go/bin', '/usr/lib/go/bin', '/snap/bin'];
/** The version in Kubernetes' go.mod. */
const GO_MINIMUM = { major: 1, minor: 26 };

/** All go commands of this host, of any version. */
export async function goCommands(env: NodeJS.ProcessEnv): Promise<readonly string[]> {
  const directories = [...(env.PATH ?? '').split(':'), ...GO_DIRECTORIES].filter((directory) => directory !== '');
  const paths = directories.map((directory) => join(directory, 'go'));
  const found = await Promise.all(paths.map((path) => exists(path, constants.X_OK)));
  return paths.filter((_path, index) => found[index]);
}

/** The first go command that is new enough, with its version (1.26.8). */
export async function findGo(
  ctx: Context,
  env: NodeJS.ProcessEnv = process.env,
): Promise<{ readonly path: string; readonly version: string } | undefined> {
  for (const path of await goCommands(env)) {
    const [, version = '', major, minor] = /^go((\d+)\.(\d+)\S*)/.exec(await goSetting(ctx, path, 'GOVERSION')) ?? [];
    if (Number(major) === GO_MINIMUM.major && Number(minor) >= GO_MINIMUM.minor) return { path, version };
  }
  return undefined;
}

/** Output of `go env`; empty when it fails. */
export async function goSetting(ctx: Context, go: string, name: string): Promise<string> {
  // In `/` there is no go.mod that switches to another version.
  const options = { cwd: '/', env: { GOTOOLCHAIN: 'local' }, allowFailure: true };
  return (await runCommand(ctx, [go, 'env', name], options)).stdout.trim();
}

/**
 * The environment of a build. It keeps the user's GOPROXY, GOSUMDB and GOTOOLCHAIN, and replaces GOFLAGS and GOWORK.
 */
export function goEnv(cgo: boolean, env: NodeJS.ProcessEnv = process.env): Record<string, string> {
  return {
    CGO_ENABLED: cgo ? '1' : '0',
    GOOS: 'linux',
    GOARCH: goArch(),
    GOFLAGS: '-mod=mod',
    GOWORK: 'off',
    GO111MODULE: 'on',
    // Each go command finds its own GOROOT.
    GOROOT: '',
    // Compilers and linkers exit before their garbage matters, so they collect it only near the limit.
    GOGC: 'off',
    GOMEMLIMIT: `${memoryLimitMiB(totalmem(), availableParallelism())}MiB`,
    // Services may have no home directory, where Go has its caches.
    ...(env.HOME ? {} : { HOME: join(cacheDir(), 'home') }),
  };
}

/**
 * Memory for one compiler. One compiler runs per CPU; half of the memory stays free, and a linker needs 1 GiB.
 */
export function memoryLimitMiB(totalBytes: number, cpus: number): number {
  const share = Math.floor(totalBytes / 2 / cpus / 1024 ** 2);
  return Math.min(1536, Math.max(1024, share));
}

export async function missingTools(ctx: Context, projects: readonly SourceProject[]): Promise<readonly BuildTool[]> {
  const tools = new Map(projects.flatMap((project) => project.tools).map((tool) => [tool.name, tool]));
  const missing: BuildTool[] = [];
  for (const tool of tools.values()) if (!(await hasTool(ctx, tool))) missing.push(tool);
  return missing;
}

async function hasTool(ctx: Context, tool: BuildTool): Promise<boolean> {
  try {
    return (await runCommand(ctx, tool.probe, { allowFailure: true })).exitCode === 0;
  } catch (error) {
    if (hasCode(error, 'ABORTED')) throw error;
    return false;
  }
}

export function describeMissing(tools: readonly BuildTool[]): string {
  return `${tools.map((tool) => tool.name).join(', ')} not found on this host; on Debian: ${installCommand(tools)}`;
}

export function installCommand(tools: readonly BuildTool[]): string {
  return aptInstall(tools.flatMap((tool) => tool.debianPackage.split(' ')));
}
