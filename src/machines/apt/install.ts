// Installs Debian packages: from a bundle, the machine's package sources, or, without a network, this host's.

import type { BundleOpener } from '../../artifacts/bundle/open.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { lowerCaseProxies } from '../../core/network/proxy.ts';
import { aptInstall } from '../../core/package-hints.ts';
import type { ExecResult } from '../../core/processes/command.ts';
import { envAssignments } from '../../node/containerd/proxy.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { renderScript, runScript } from '../../node/scripts/script.ts';
import { requireSuccess } from '../commands.ts';
import type { Machine } from '../machine.ts';
import { fetchPackages, packagesFromBundle } from './fetch.ts';
import installScript from './install-packages.sh';
import { type AptProblem, repositoryProblem } from './repositories.ts';

/** Exit code of INSTALL_SCRIPT: a package cannot be downloaded, and nothing was changed. */
const CANNOT_FETCH = 45;
/** Exit code of INSTALL_SCRIPT: the last line of its output names a virtual package. */
const VIRTUAL_PACKAGE = 46;
/** New virtual machines often run apt at their first boot, which locks it. */
const LOCK_DEADLINE_S = 300;
const INSTALL_DEADLINE_MS = LOCK_DEADLINE_S * 1000 + 15 * 60_000;
/** For package files on a machine while they are installed. */
const PUSH_DIRECTORY = '/var/cache/quorate/packages';

export const INSTALL_SCRIPT = renderScript(installScript, { LOCK_DEADLINE_SECONDS: LOCK_DEADLINE_S });

interface InstallRequest {
  readonly packages: readonly string[];
  /** The packages are those of spec.hostPackages. */
  readonly isListed?: boolean;
}

/**
 * `proxies`: for apt, as environment variables. `bundle`: tried first. Throws HOST_PACKAGES_MISSING if neither the
 * machine nor this host can download the packages, and COMMAND_FAILED with apt's message if they do not install.
 */
export async function installPackages(
  ctx: Context,
  machine: Machine,
  facts: Pick<MachineFacts, 'os' | 'arch'>,
  packages: readonly string[],
  proxies: Readonly<Record<string, string>> = {},
  bundle?: BundleOpener,
  { isListed }: Pick<InstallRequest, 'isListed'> = {},
): Promise<void> {
  const request = { packages, isListed };
  if (bundle !== undefined && (await installFromBundle(ctx, machine, facts, request, bundle))) return;
  const stdin = envAssignments(lowerCaseProxies(proxies));
  const fetched = await install(ctx, machine, 'fetch', request, { stdin });
  if (fetched.exitCode !== CANNOT_FETCH) {
    requireSuccess(ctx, fetched);
    return;
  }
  const said = (fetched.stderr.trim() || fetched.stdout.trim()).slice(-400);
  const files = await fetchPackages(ctx, machine, facts, packages).catch(async (error: unknown) => {
    const problem = await repositoryProblem(ctx, machine, fetched.stderr);
    const unknown = isListed && problem === undefined ? unknownPackages(fetched.stderr) : [];
    if (unknown.length > 0 && hasCode(error, 'HOST_PACKAGES_MISSING')) throw unknownError(machine, unknown, error);
    throw lacking(machine, packages, problem ?? { text: said.split('\n').at(-1) ?? '' }, error);
  });
  await push(ctx, machine, request, files);
}

/** False if the bundle lacks some of the packages; other sources are tried then. */
async function installFromBundle(
  ctx: Context,
  machine: Machine,
  facts: Pick<MachineFacts, 'os' | 'arch'>,
  request: InstallRequest,
  bundle: BundleOpener,
): Promise<boolean> {
  const opened = await bundle(ctx);
  try {
    const files = await packagesFromBundle(ctx, machine, facts, request.packages, opened);
    if (files !== undefined) {
      await push(ctx, machine, request, files);
      return true;
    }
    const { id, versionId } = facts.os;
    ctx.emit('note', {
      text: `the bundle ${opened.dir} has no packages for ${id}-${versionId}; ${machine.name} uses its own package sources`,
    });
  } catch (error) {
    if (!hasCode(error, 'HOST_PACKAGES_MISSING')) throw error;
    ctx.emit('warning', { text: `the bundle's packages are not sufficient for ${machine.name}: ${error.message}` });
  }
  return false;
}

async function push(
  ctx: Context,
  machine: Machine,
  request: InstallRequest,
  files: Awaited<ReturnType<typeof fetchPackages>>,
): Promise<void> {
  const remote = files.map(({ name }) => `${PUSH_DIRECTORY}/${name}`);
  for (const [index, { path }] of files.entries()) await machine.upload(ctx, path, remote[index] ?? '', 0o644);
  requireSuccess(ctx, await install(ctx, machine, 'files', request, { files: remote }));
}

async function install(
  ctx: Context,
  machine: Machine,
  mode: 'fetch' | 'files',
  { packages, isListed }: InstallRequest,
  { files = [], stdin = '' }: { readonly files?: readonly string[]; readonly stdin?: string },
): Promise<ExecResult> {
  const args = [mode, packages.join(' '), ...files];
  const env = isListed ? { IS_LISTED: 'yes' } : undefined;
  const options = { stdin, env, allowFailure: true, timeoutMs: INSTALL_DEADLINE_MS };
  const result = await runScript(ctx, machine, INSTALL_SCRIPT, args, options);
  if (result.exitCode !== VIRTUAL_PACKAGE) return result;
  const name = result.stdout.trim().split('\n').at(-1);
  throw new QuorateError(
    'HOST_PACKAGES_MISSING',
    `spec.hostPackages lists ${name}, which is a virtual package on ${machine.name}`,
    {
      hint: `list a package that provides it: quorate machine exec ${machine.name} -- apt-cache showpkg ${name}`,
      data: { machine: machine.name, packages: [name] },
    },
  );
}

function unknownPackages(output: string): readonly string[] {
  const errors = output.matchAll(
    /^E: (?:Unable to locate package (\S+)|Package '(\S+)' has no installation candidate)/gm,
  );
  return [...errors].flatMap(([, unknown, obsolete]) => unknown ?? obsolete ?? []);
}

function unknownError({ name }: Machine, packages: readonly string[], cause: unknown): QuorateError {
  const text = `spec.hostPackages lists ${packages.join(', ')}, which the package sources of ${name} do not have`;
  return new QuorateError('HOST_PACKAGES_MISSING', text, {
    hint: `correct the name in cluster.yaml, or add a package source to ${name}; then run the same command again`,
    data: { machine: name, packages },
    cause,
  });
}

function lacking(machine: Machine, packages: readonly string[], problem: AptProblem, cause: unknown): unknown {
  if (cause instanceof QuorateError && cause.code !== 'HOST_PACKAGES_MISSING') return cause;
  const why = cause instanceof Error ? cause.message : String(cause);
  return new QuorateError(
    'HOST_PACKAGES_MISSING',
    `${machine.name} lacks ${packages.join(', ')}; it cannot fetch them (${problem.text}), and ${why}`,
    {
      hint: problem.isKey ? problem.hint : `on ${machine.name}: ${installHint(packages)}`,
      data: { machine: machine.name, packages },
      cause,
    },
  );
}

/** Includes removed packages whose configuration is left: a purge would delete it. */
export async function listPackages(ctx: Context, machine: Machine): Promise<readonly string[]> {
  return (await machine.exec(ctx, ['dpkg-query', '-W', `-f=\${Package}\\n`])).stdout.split('\n').filter(Boolean);
}

export function installHint(packages: readonly string[]): string {
  return aptInstall(packages, { flags: ['--no-install-recommends'] });
}
