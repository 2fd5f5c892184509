// How a machine of cluster.yaml is reached, and the socket of its shared connection.

import { createHash } from 'node:crypto';
import { lstat, mkdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { QuorateError } from '../../core/errors.ts';
import { expandHome, runtimeDir } from '../../core/files/paths.ts';
import type { MachineSpec } from '../../spec/types.ts';

/** A machine's `ssh:` part with its defaults filled in. */
export interface SshTarget {
  readonly machine: string;
  /** Name, address, or an alias of the user's ssh_config(5). */
  readonly host: string;
  /** Absent: login.ts chooses the user. */
  readonly user?: string;
  readonly port: number;
  /** Absent: keys of the user's configuration and agent. */
  readonly keyPath?: string;
}

/** The output of `ssh -G`. Keywords are in lower case. */
export type SshSettings = Readonly<Record<string, string | undefined>>;

/** A target, and what the user's configuration makes of it. */
export interface Login {
  readonly target: SshTarget;
  readonly settings: SshSettings;
  readonly user: string;
  readonly socket: string;
  /** Uses the connection at the user's own ControlPath, which quorate neither opens nor closes. */
  readonly isBorrowed?: boolean;
}

/**
 * sun_path has 104 bytes on some systems (unix(7)). ssh first uses a temporary name with 17 more characters (mux.c).
 */
const MAX_SOCKET_PATH = 104 - 17 - 1;

export function sshTarget({ name, ssh }: MachineSpec): SshTarget {
  if (ssh === undefined) throw new RangeError(`machine ${name} is not reached over SSH`);
  const { host, user, port, keyPath } = ssh;
  return { machine: name, host, user, port, keyPath: keyPath && expandHome(keyPath) };
}

/** For `ssh -F`, instead of ~/.ssh/config. */
export function sshConfigFile(env: NodeJS.ProcessEnv = process.env): string | undefined {
  return env.QUORATE_SSH_CONFIG || undefined;
}

/** Equal for settings that reach the same server in the same way. */
export function routeOf({ hostname, port, proxyjump, proxycommand }: SshSettings): string {
  return JSON.stringify([hostname, port, proxyjump, proxycommand]);
}

/** ControlPath. All of this user's commands share one connection, until the configuration leads elsewhere. */
export function socketPath(target: SshTarget, settings: SshSettings, runtime: string = runtimeDir()): string {
  const identity = JSON.stringify([target.host, target.keyPath, settings.user, routeOf(settings), sshConfigFile()]);
  const name = createHash('sha256').update(identity).digest('hex').slice(0, 16);
  const path = join(runtime, 'ssh', name);
  return Buffer.byteLength(path) <= MAX_SOCKET_PATH ? path : join(tmpdir(), `quorate-ssh-${process.getuid?.()}`, name);
}

/** A user who can open the socket can run commands as root. Throws HOST_UNFIT if others can enter the directory. */
export async function makeSocketDirectory(socket: string): Promise<void> {
  const directory = dirname(socket);
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const { uid, mode } = await lstat(directory);
  if (uid === process.getuid?.() && (mode & 0o170077) === 0o040000) return;
  throw new QuorateError('HOST_UNFIT', `${directory} is not a private directory of this user`, {
    hint: `remove it, or run: chmod 700 ${directory}`,
  });
}
