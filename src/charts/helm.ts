// Runs Helm on this host, with its own private directories and none of the user's Helm settings.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { helmArtifact } from '../artifacts/catalog.ts';
import type { Artifact, CachedArtifact } from '../artifacts/types.ts';
import type { KubeClient } from '../cluster/kube/client.ts';
import { kubeconfigOf } from '../cluster/kube/credentials.ts';
import type { Context } from '../core/context.ts';
import { QuorateError } from '../core/errors.ts';
import type { Emit } from '../core/events.ts';
import { workDir } from '../core/files/paths.ts';
import { createScratchDir } from '../core/files/scratch.ts';
import { withoutProxy } from '../core/network/proxy.ts';
import { ENDS_WITH_PARENT } from '../core/processes/background.ts';
import { describeExit, runCommand } from '../core/processes/command.ts';
import type { ClusterSpec } from '../spec/types.ts';
import type { Mask } from './content.ts';

/** Returns the path of Helm. Nothing is fetched until it is called. */
export type FindHelm = () => Promise<string>;

export function helmFinder(
  ctx: Context,
  spec: ClusterSpec,
  pull: (wanted: readonly Artifact[]) => Promise<readonly CachedArtifact[]>,
): FindHelm {
  return async () => {
    const own = process.env.QUORATE_HELM;
    if (!own) return (await pull([helmArtifact(spec.fips)]))[0]?.path ?? '';
    const { stdout } = await runCommand(ctx, [own, 'version', '--short']);
    if (stdout.startsWith('v4.')) return own;
    throw new QuorateError('HOST_TOOL_MISSING', `QUORATE_HELM names ${own}, which is not Helm 4`, {
      hint: 'unset QUORATE_HELM, so that quorate downloads Helm',
    });
  };
}

export interface HelmResult {
  readonly stdout: string;
  /** Why the command failed, masked. Undefined if it succeeded. */
  readonly error?: string;
}

export interface Helm {
  readonly directory: string;
  /** Writes a private file, and returns its path. */
  file(name: string, content: string): Promise<string>;
  /** A timeout is an error in the result. Throws ABORTED. */
  run(args: readonly string[], timeoutMs: number): Promise<HelmResult>;
}

export interface HelmOptions {
  /** Helm takes the same route to the API, which may be a tunnel of this process. */
  readonly kube?: KubeClient;
  readonly mask?: Mask;
}

export async function withHelm<T>(
  ctx: Context,
  find: FindHelm,
  { kube, mask = (text) => text }: HelmOptions,
  work: (helm: Helm) => Promise<T>,
): Promise<T> {
  const binary = await find();
  const { path: directory, remove } = await createScratchDir(workDir(), 'helm');
  const file: Helm['file'] = async (name, content) => {
    await writeFile(join(directory, name), content, { mode: 0o600 });
    return join(directory, name);
  };
  try {
    const server = kube?.target.server;
    const env = {
      ...environmentOf(directory),
      KUBECONFIG: await file('kubeconfig', kube ? kubeconfigOf(kube.target) : ''),
      ...(server === undefined ? {} : withoutProxy([new URL(server).hostname])),
    };
    // Helm's messages quote values, so they reach the journal only masked, as part of an error.
    const emit: Emit = (code, data) => ctx.emit(code, 'stderr' in data ? { ...data, stderr: undefined } : data);
    const run: Helm['run'] = async (args, timeoutMs) => {
      // A Helm that outlived a killed run would work against the next run.
      const argv = [...ENDS_WITH_PARENT, binary, ...args];
      try {
        const result = await runCommand({ ...ctx, emit }, argv, { env, timeoutMs, allowFailure: true });
        if (result.exitCode === 0) return { stdout: result.stdout };
        return { stdout: '', error: errorIn(mask(result.stderr)) || `helm ${describeExit(result)}` };
      } catch (error) {
        if (!(error instanceof QuorateError) || error.code !== 'COMMAND_TIMED_OUT') throw error;
        return { stdout: '', error: `helm ${args[0]} did not finish in time` };
      }
    };
    return await work({ directory, file, run });
  } finally {
    await remove();
  }
}

/** The user's HELM_KUBEAPISERVER or HELM_DRIVER would send a release elsewhere. */
function environmentOf(directory: string): Readonly<Record<string, string | undefined>> {
  const inherited = Object.keys(process.env).filter((name) => name.startsWith('HELM_'));
  return {
    ...Object.fromEntries(inherited.map((name) => [name, undefined])),
    HELM_CONFIG_HOME: directory,
    HELM_CACHE_HOME: join(directory, 'cache'),
    HELM_DATA_HOME: join(directory, 'data'),
    HELM_REGISTRY_CONFIG: join(directory, 'registry.json'),
    // Helm falls back to the user's ~/.docker/config.json.
    DOCKER_CONFIG: directory,
    KUBECACHEDIR: join(directory, 'discovery'),
  };
}

const LONGEST_ERROR = 1_500;

/** Warnings come before the error. */
function errorIn(stderr: string): string {
  const start = stderr.search(/^Error: /m);
  const text = start < 0 ? stderr : stderr.slice(start + 'Error: '.length);
  return text
    .replace(/^(INSTALLATION|UPGRADE) FAILED: /, '')
    .replace(/\s*Use --debug flag to render out invalid YAML/, '')
    .trim()
    .slice(0, LONGEST_ERROR);
}

/** Values travel in files. Helm splits the argument at commas, which the path of the state directory may have. */
export async function valueArguments(helm: Helm, texts: readonly string[]): Promise<readonly string[]> {
  const paths = await Promise.all(texts.map((text, index) => helm.file(`values-${index + 1}.yaml`, text)));
  return paths.map((path) => `--values=${/[,"]/.test(path) ? `"${path.replaceAll('"', '""')}"` : path}`);
}
