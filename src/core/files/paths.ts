// Directories on this host: FHS for root, the XDG base directories for other users.
import { homedir } from 'node:os';
import { join } from 'node:path';

const isRoot = process.getuid?.() === 0;

/** Artifacts and machine images, which can be made again. */
export function cacheDir(env: NodeJS.ProcessEnv = process.env): string {
  if (env.QUORATE_CACHE_DIR) return env.QUORATE_CACHE_DIR;
  return isRoot ? '/var/cache/quorate' : join(env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'quorate');
}

/** Disks of local machines, journals of runs. */
export function stateDir(env: NodeJS.ProcessEnv = process.env): string {
  if (env.QUORATE_STATE_DIR) return env.QUORATE_STATE_DIR;
  return isRoot ? '/var/lib/quorate' : join(env.XDG_STATE_HOME ?? join(homedir(), '.local', 'state'), 'quorate');
}

/** Temporary private directories with decrypted backups and copies of secrets. */
export function workDir(): string {
  return join(stateDir(), 'work');
}

/** Runs of drills, and the faults that they have not healed. */
export const drillsDir = (): string => join(stateDir(), 'drills');

export const clusterDrillsDir = (cluster: string): string => join(drillsDir(), cluster);

/** Locks and process ids, which do not survive a reboot. */
export function runtimeDir(env: NodeJS.ProcessEnv = process.env): string {
  if (env.QUORATE_RUNTIME_DIR) return env.QUORATE_RUNTIME_DIR;
  // macOS has no /run, and its root directory is read-only.
  if (isRoot) return process.platform === 'darwin' ? '/var/run/quorate' : '/run/quorate';
  return join(env.XDG_RUNTIME_DIR ?? join(homedir(), '.local', 'state'), 'quorate');
}

/** Expands `~` and `~/…` as a shell does, and nothing else. */
export function expandHome(path: string, home: string = homedir()): string {
  return path === '~' || path.startsWith('~/') ? join(home, path.slice(1)) : path;
}

/** The reverse of `expandHome`, for an absolute path. */
export function abbreviateHome(path: string, home: string = homedir()): string {
  const prefix = join(home, '/');
  return prefix !== '/' && path.startsWith(prefix) ? `~/${path.slice(prefix.length)}` : path;
}
