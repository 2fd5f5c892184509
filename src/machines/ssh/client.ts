// Command lines of OpenSSH's client. The user's configuration, agent, jump hosts and known_hosts apply.
import { shellJoin, shellQuote } from '../../core/text.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { DEFAULTS } from '../../spec/defaults.ts';
import { type Login, type SshTarget, sshConfigFile } from './target.ts';

/** TCP sends its first packet four times within 10 s (tcp(7)). */
export const CONNECT_TIMEOUT_S = 10;
/** A connection is dead after 5 × 3 s without a response; TCP alone needs a quarter of an hour. */
const SERVER_ALIVE_INTERVAL_S = 5;
const SERVER_ALIVE_COUNT = 3;
/** How long a connection stays open for the next command. */
const PERSIST_S = 60;

/** Undoes settings for interactive sessions, as scp(1) does. */
const UNATTENDED = { RemoteCommand: 'none', ClearAllForwardings: 'yes', PermitLocalCommand: 'no', ForwardX11: 'no' };
/** Clients before OpenSSH 8.7 reject these keywords, and their `ssh -G` does not print them. */
const UNATTENDED_IF_KNOWN = { SessionType: 'default', StdinNull: 'no', ForkAfterAuthentication: 'no' };
/** A host may reach its proxy or mirror only through a RemoteForward. The user's own session may hold the port. */
const WITH_FORWARDINGS = { ClearAllForwardings: 'no', ExitOnForwardFailure: 'no' };

type Destination = Omit<SshTarget, 'machine'>;

interface ClientOptions {
  /**
   * auto: opens the shared connection if there is none. no: only reuses it; otherwise 40 commands that find it closed
   * would race to open it.
   */
  readonly sharing: 'auto' | 'no';
  /** Requests a remote terminal if this process has a terminal. */
  readonly terminal?: boolean;
}

/** Runs argv on the target. */
export function sshArgv(login: Login, options: ClientOptions, remote: readonly string[]): readonly string[] {
  const known = Object.entries(UNATTENDED_IF_KNOWN).filter(([name]) => name.toLowerCase() in login.settings);
  const knownHostsOnly = /^(yes|true)$/.test(login.settings.stricthostkeychecking ?? '');
  return [
    'ssh',
    ...(options.terminal ? ['-t'] : ['-T']),
    ...socketArguments(login),
    ...settings({
      ControlMaster: options.sharing,
      ...(options.sharing === 'auto' ? { ControlPersist: PERSIST_S } : {}),
      BatchMode: 'yes',
      ConnectTimeout: scaled(CONNECT_TIMEOUT_S),
      ServerAliveInterval: SERVER_ALIVE_INTERVAL_S,
      ServerAliveCountMax: scaled(SERVER_ALIVE_COUNT),
      // Accepts unknown host keys, but never changed keys.
      ...(knownHostsOnly ? {} : { StrictHostKeyChecking: 'accept-new' }),
      // Standard error is for the command, and for the reason of a failed connection.
      LogLevel: 'ERROR',
      ...UNATTENDED,
      ...(options.sharing === 'auto' && 'remoteforward' in login.settings ? WITH_FORWARDINGS : {}),
      ...Object.fromEntries(known),
    }),
    ...destinationArguments(login.target),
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
export function controlArgv(login: Login, command: 'check' | 'exit'): readonly string[] {
  return ['ssh', '-O', command, ...socketArguments(login), ...destinationArguments(login.target)];
}

/** Prints the user's settings for the target (ssh -G). */
export function configArgv(target: SshTarget): readonly string[] {
  return ['ssh', '-G', ...destinationArguments(target)];
}

/** A line for the user's shell that connects as quorate does. Every hint for a machine uses it. */
export function sshCommand(target: Destination, options: readonly string[] = []): string {
  // Shells expand ~ only outside of quotes.
  const quote = (word: string) => (word.startsWith('~/') ? `~/${shellQuote(word.slice(2))}` : shellQuote(word));
  return ['ssh', ...options, ...destinationArguments(target)].map(quote).join(' ');
}

/** Only what cluster.yaml sets, because arguments override the user's configuration. */
function destinationArguments({ host, user, port, keyPath }: Destination): readonly string[] {
  const config = sshConfigFile();
  const destination = user === undefined ? host : `${user}@${host}`;
  // ssh would misread a user before `ops@host` or `ssh://host`, and a leading dash.
  const isPlain = !/[@/]/.test(host) && !destination.startsWith('-');
  return [
    ...(config === undefined ? [] : ['-F', config]),
    // Stored cluster files spell out the default port.
    ...(port === DEFAULTS.sshPort ? [] : ['-p', String(port)]),
    ...(keyPath === undefined ? [] : ['-i', keyPath, ...settings({ IdentitiesOnly: 'yes' })]),
    ...(isPlain ? [destination] : [...(user === undefined ? [] : ['-l', user]), '--', host]),
  ];
}

function socketArguments({ socket, isBorrowed }: Login): readonly string[] {
  return isBorrowed ? [] : settings({ ControlPath: socket.replaceAll('%', '%%') });
}

function settings(values: Readonly<Record<string, string | number>>): readonly string[] {
  return Object.entries(values).flatMap(([name, value]) => ['-o', `${name}=${value}`]);
}
