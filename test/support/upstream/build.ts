// Compiles upstream's programs for tests, with the modules and flags of the cluster's Kubernetes.
import { mkdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { findGo, projects } from '../../../src/artifacts/build/index.ts';
import { downloadModules, writeWrapperModule } from '../../../src/artifacts/build/modules.ts';
import { modulesOf } from '../../../src/artifacts/build/projects.ts';
import { goEnv } from '../../../src/artifacts/build/tools.ts';
import { buildDir } from '../../../src/artifacts/cache.ts';
import type { GoModule } from '../../../src/artifacts/recipes/recipe-types.ts';
import { silentContext } from '../../../src/core/context.ts';
import { runCommand } from '../../../src/core/processes/command.ts';
import { VERSION } from '../cli.ts';
import { DEADLINE_MS } from '../wait.ts';

export interface Workspace {
  readonly directory: string;
  /** The source tree of Kubernetes. */
  readonly sources: string;
  /** The source tree of `module`. */
  readonly moduleSources: string;
  /** Returns the path of the program. Minutes the first time, then seconds. */
  compile(what: 'program' | 'tests', source: string, flags?: readonly string[]): Promise<string>;
  /** Runs go in the workspace, and returns its output. */
  go(...args: readonly string[]): Promise<string>;
}

interface WorkspaceOptions {
  readonly cgo?: boolean;
  /** Of Kubernetes. */
  readonly version?: string;
}

/** `module`: another project, which is compiled with Kubernetes' versions of their shared libraries. */
export async function openWorkspace(
  name: string,
  module?: GoModule,
  { cgo = false, version = VERSION }: WorkspaceOptions = {},
): Promise<Workspace> {
  const ctx = silentContext();
  const go = (await findGo(ctx))?.path ?? 'go';
  const lead = projects.kubernetes(version);
  const build = { lead, projects: [module ? { ...lead, modules: [module], builtWith: lead } : lead], recipes: [] };
  const directory = buildDir(`${name}-${version}`);
  await mkdir(directory, { recursive: true });
  const modules = await downloadModules(ctx, go, directory, modulesOf(build));
  await writeWrapperModule(ctx, go, directory, build, modules);
  // The flags of src/artifacts/build/compile.ts: most packages are in Go's cache with them.
  const flags = ['-trimpath', '-gcflags=all=-dwarf=false', `-ldflags=-s -w ${lead.flags.join(' ')}`];
  const options = { cwd: directory, env: goEnv(cgo), timeoutMs: 6 * DEADLINE_MS };
  return {
    directory,
    sources: modules[0]?.dir ?? '',
    moduleSources: modules.at(-1)?.dir ?? '',
    go: async (...args) => (await runCommand(ctx, [go, ...args], options)).stdout,
    compile: async (what, source, more = []) => {
      const program = join(directory, what === 'tests' ? 'specs' : basename(source));
      const verb = what === 'tests' ? ['test', '-c', '-vet=off'] : ['build'];
      await runCommand(ctx, [go, ...verb, ...flags, ...more, '-o', program, source], options);
      return program;
    },
  };
}
