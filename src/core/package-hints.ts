// The commands that errors give for installing packages. packages/distribution.ts says which a machine understands.
import { shellJoin } from './text.ts';

export interface InstallHint {
  /** For a new system, whose package lists may be empty, and without a question. */
  readonly isUnattended?: boolean;
  readonly flags?: readonly string[];
  /** Packages to hold at their version afterwards. */
  readonly held?: readonly string[];
}

/** NAME:ARCH is a package of another architecture. */
export function aptInstall(
  packages: readonly string[],
  { isUnattended, flags = [], held = [] }: InstallHint = {},
): string {
  const foreign = [...new Set(packages.flatMap((name) => /^[^=]+:(\w+)$/.exec(name)?.[1] ?? []))];
  const commands = [
    ...foreign.map((arch) => ['dpkg', '--add-architecture', arch]),
    ...(isUnattended || foreign.length > 0 ? [['apt-get', 'update']] : []),
    ['apt-get', 'install', ...(isUnattended ? ['-y'] : []), ...flags, ...new Set(packages)],
    ...(held.length === 0 ? [] : [['apt-mark', 'hold', ...held]]),
  ];
  return commands.map((argv) => shellJoin(argv)).join(' && ');
}

export function dnfInstall(packages: readonly string[], { isUnattended, flags = [] }: InstallHint = {}): string {
  return shellJoin(['dnf', 'install', ...(isUnattended ? ['-y'] : []), ...flags, ...new Set(packages)]);
}

const IN_HOMEBREW: Readonly<Record<string, string>> = { 'openssh-client': 'openssh' };

/** For the operator's host. The names are Debian's. */
export function hostInstall(packages: readonly string[], options?: InstallHint): string {
  if (process.platform !== 'darwin') return aptInstall(packages, options);
  return shellJoin(['brew', 'install', ...new Set(packages.map((name) => IN_HOMEBREW[name] ?? name))]);
}
