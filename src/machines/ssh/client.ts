// Command lines of OpenSSH's client. The user's configuration, agent, jump hosts and known_hosts apply.
import { shellJoin } from '../../core/text.ts';
import { scaled } from '../../core/time-factor.ts';
import { DEFAULTS } from '../../spec/defaults.ts';
import { type SshTarget, socketPath, sshConfigFile } from './target.ts';

/** TCP sends its first packet four times within 10 s (tcp(7)). */
export const CONNECT_TIMEOUT_S = 10;
/** A connection is dead after 5 × 3 s without a response; TCP alone needs a quarter of an hour. */
const SERVER_ALIVE_INTERVAL_S = 5;
const SERVER_ALIVE_COUNT = 3;
/** How long a connection stays open for the next command. */
const PERSIST_S = 60;

interface ClientOptions {
  /**
   * auto: opens the shared connection if there is none. no: only reuses it; otherwise 40 commands that find it closed
   * would race to open it.
   */
  readonly sharing: 'auto' | 'no';
  /** Keeps the user's StrictHostKeyChecking=yes. */
  readonly knownHostsOnly?: boolean;
  /** Requests a remote terminal if this process has a terminal. */
  readonly terminal?: boolean;
}

/** Runs argv on the target. */
export function sshArgv(target: SshTarget, options: ClientOptions, remote: readonly string[]): readonly string[] {
  return [
    'ssh',
    ...(options.terminal ? ['-t'] : ['-T']),
    ...targetArguments(target),
    ...settings({
      ControlMaster: options.sharing,
      ...(options.sharing === 'auto' ? { ControlPersist: PERSIST_S } : {}),
      BatchMode: 'yes',
      ConnectTimeout: scaled(CONNECT_TIMEOUT_S),
      ServerAliveInterval: SERVER_ALIVE_INTERVAL_S,
      ServerAliveCountMax: scaled(SERVER_ALIVE_COUNT),
      // Accepts unknown host keys, but never changed keys.
      ...(options.knownHostsOnly ? {} : { StrictHostKeyChecking: 'accept-new' }),
      // Standard error is for the command, and for the reason of a failed connection.
      LogLevel: 'ERROR',
    }),
    '--',
    target.host,
    loginLine(remote),
  ];
}

/**
 * A line that all login shells understand, fish and tcsh included. It passes the encoded command to a bash without
 * startup files. `exec` replaces the login shell, whose traps could print after the output.
 */
function loginLine(remote: readonly string[]): string {
  const command = Buffer.from(shellJoin(remote)).toString('base64');
  // quorate reads messages of sudo, in English.
  return `exec bash --norc -p -c 'eval "LC_ALL=C exec $(base64 -d <<<$0)"' ${command}`;
}

/** Checks the shared connection without traffic, or closes it (ssh -O). */
export function controlArgv(target: SshTarget, command: 'check' | 'exit'): readonly string[] {
  return ['ssh', '-O', command, ...targetArguments(target), '--', target.host];
}

/** Prints the user's settings for the target (ssh -G). */
export function configArgv(target: SshTarget): readonly string[] {
  return ['ssh', '-G', ...targetArguments(target), '--', target.host];
}

/** True if `ssh -G` prints StrictHostKeyChecking=yes. */
export function hasStrictHostKeyChecking(settings: string): boolean {
  return /^stricthostkeychecking (yes|true)$/m.test(settings);
}

function targetArguments(target: SshTarget): readonly string[] {
  const config = sshConfigFile();
  return [
    ...(config === undefined ? [] : ['-F', config]),
    ...['-l', target.user],
    // Omits the default port, so that an alias in the user's ssh_config can set its own.
    ...(target.port === DEFAULTS.sshPort ? [] : ['-p', String(target.port)]),
    ...(target.keyPath === undefined ? [] : ['-i', target.keyPath, ...settings({ IdentitiesOnly: 'yes' })]),
    ...settings({ ControlPath: socketPath(target).replaceAll('%', '%%') }),
  ];
}

function settings(values: Readonly<Record<string, string | number>>): readonly string[] {
  return Object.entries(values).flatMap(([name, value]) => ['-o', `${name}=${value}`]);
}
