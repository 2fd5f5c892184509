// Debian packages, downloaded with this host's apt. Nothing is installed, and apt's own state is not touched.
import { mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { lowerCaseProxies } from '../../core/network/proxy.ts';
import { type ExecOptions, runCommand } from '../../core/processes/command.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { goArch } from '../platform.ts';

const DEADLINE_MS = 10 * 60_000;

export interface AptPaths {
  /** The lists of packages are kept here. */
  readonly root: string;
  /** Where the packages go. */
  readonly archives: string;
  /** A file in the format of /var/lib/dpkg/status: the packages installed on the target system. */
  readonly status: string;
  /** Of the target system. Default: this host's. */
  readonly arch?: string;
}

/** Of this host, apt uses only the package sources and keys. Works without root. */
export function aptOptions({ root, archives, status, arch = goArch() }: AptPaths): readonly string[] {
  const settings = {
    'APT::Architecture': arch,
    'APT::Architectures': arch,
    // Otherwise apt reads an unknown name with a . or + as a regular expression.
    'APT::Cmd::Pattern-Only': 'true',
    'Dir::State::lists': join(root, 'lists'),
    'Dir::State::status': status,
    'Dir::Cache::archives': archives,
    'Dir::Cache::pkgcache': '',
    'Dir::Cache::srcpkgcache': '',
    // apt's own user could not write to the cache.
    'APT::Sandbox::User': '',
    'Acquire::Retries': '1',
    'Acquire::http::Timeout': String(scaled(20)),
  };
  return Object.entries(settings).flatMap(([name, value]) => ['-o', `${name}=${value}`]);
}

/** Returns the options that let apt use only the sources which `write` puts into the directory. */
export async function withAptSources(directory: string, write: () => Promise<unknown>): Promise<readonly string[]> {
  await rm(directory, { recursive: true, force: true });
  await mkdir(directory, { recursive: true });
  await write();
  return ['-o', 'Dir::Etc::SourceList=/dev/null', '-o', `Dir::Etc::SourceParts=${directory}`];
}

/**
 * Downloads packages with everything that they depend on, and returns the names of all files in `archives`, sorted.
 * `options` choose other package sources. Throws COMMAND_FAILED with apt's reason, COMMAND_TIMED_OUT,
 * COMMAND_NOT_FOUND, ABORTED.
 */
export async function downloadPackages(
  ctx: Context,
  paths: AptPaths,
  packages: readonly string[],
  options: readonly string[] = [],
): Promise<readonly string[]> {
  for (const directory of [join(paths.archives, 'partial'), join(paths.root, 'lists', 'partial')])
    await mkdir(directory, { recursive: true });
  const apt = (action: readonly string[], extra: ExecOptions = {}) =>
    runCommand(
      ctx,
      ['apt-get', '-qq', '-y', ...aptOptions(paths), ...options, ...action],
      { timeoutMs: DEADLINE_MS, env: lowerCaseProxies(), ...extra },
      { machine: null, argv: ['apt-get', ...action] },
    );
  // Old lists may be sufficient; if not, the download fails.
  const update = await apt(['update'], { allowFailure: true });
  // Removes files of earlier runs that a newer version has replaced.
  await apt(['autoclean'], { allowFailure: true });
  await apt(['install', '--no-install-recommends', '--download-only', ...packages]).catch((error: unknown) => {
    const complaints = update.stderr.split('\n').filter((line) => /^(E|W: (Failed|GPG|OpenPGP))/.test(line));
    if (!(error instanceof QuorateError) || complaints.length === 0) throw error;
    // Without lists, apt only says that it knows no such package.
    const message = [...complaints.slice(0, 3), error.message].join('\n');
    throw new QuorateError(error.code, message, { data: error.data, cause: error });
  });
  return (await readdir(paths.archives)).filter((name) => name.endsWith('.deb')).sort();
}
