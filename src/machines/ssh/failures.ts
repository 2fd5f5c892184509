// Errors of failed connections, from the messages of ssh (sshconnect.c, sshconnect2.c), which are always English.

import { QuorateError } from '../../core/errors.ts';
import { aptInstall } from '../../core/package-hints.ts';
import type { ExecResult } from '../../core/processes/command.ts';
import { lastLine, shellJoin, shellQuote } from '../../core/text.ts';
import { sshCommand } from './client.ts';
import type { Login, SshTarget } from './target.ts';

const CHANGED_KEY = /REMOTE HOST IDENTIFICATION HAS CHANGED|^Host key for .* has changed/m;
const UNKNOWN_KEY = /^Host key verification failed|^No .* host key is known for/m;
const DENIED = /^.*(Permission denied \(|Too many authentication failures).*/m;
/** What ssh adds to the message of a jump host or a ProxyCommand. */
const CLOSED = /closed by UNKNOWN|_exchange_identification|UNKNOWN.*Broken pipe/;
const NO_CONNECTION = /^.*(connect to host|Could not resolve|open failed|banner exchange).*/m;

export function loginError(login: Login, stderr: string): QuorateError {
  const { target, user } = login;
  const { machine, host } = target;
  const data = { machine, host };
  if (CHANGED_KEY.test(stderr)) return changedKeyError(target, stderr);
  if (UNKNOWN_KEY.test(stderr)) {
    const message = `the host key of ${machine} (${host}), or of a jump host, is unknown`;
    const hint = `verify the fingerprint and accept it: ${sshCommand(target, ['-o', 'StrictHostKeyChecking=ask'])}`;
    return new QuorateError('SSH_HOST_KEY_UNKNOWN', message, { data, hint });
  }
  const denied = DENIED.exec(stderr)?.[0];
  if (denied === undefined) {
    const cause = causeIn(stderr);
    return unreachableError(target, cause, { beforeAuthentication: NO_CONNECTION.test(cause) });
  }
  const beforeAuthentication = isClosedByProxy(login, stderr);
  const message = beforeAuthentication
    ? `the jump host of ${machine} (${host}) rejected the SSH login`
    : `${machine} (${host}) rejected the SSH login of ${user}`;
  const hint = `the login must work without a prompt; test the connection: ${sshCommand(target, ['-o', 'BatchMode=yes'])}`;
  return new QuorateError('SSH_AUTH_FAILED', `${message}: ${denied}`, {
    data: { ...data, beforeAuthentication },
    hint,
  });
}

function causeIn(stderr: string): string {
  const telling = stderr
    .split('\n')
    .filter((line) => !CLOSED.test(line))
    .join('\n');
  return NO_CONNECTION.exec(telling)?.[0] || lastLine(telling) || lastLine(stderr) || 'ssh failed without a message';
}

/** True if a jump host or a ProxyCommand has ended the connection. LogLevel ERROR can hide ssh's own message. */
export function isClosedByProxy({ settings }: Login, stderr: string): boolean {
  const hasProxy = (settings.proxyjump ?? settings.proxycommand) !== undefined;
  return hasProxy && (stderr.trim() === '' || CLOSED.test(stderr));
}

/** True if the machine has not seen the user's name, so another user would fail too. */
export function isBeforeAuthentication({ code, data }: QuorateError): boolean {
  return code.startsWith('SSH_HOST_KEY') || data.beforeAuthentication === true;
}

/** ssh names the entry and its file, which depend on HostName, Port, HostKeyAlias and the jump hosts. */
function changedKeyError({ machine, host }: SshTarget, stderr: string): QuorateError {
  const entry = /host key for (\S+) has changed/i.exec(stderr)?.[1] ?? host;
  const file = /^Offending \S+ key in (.+):\d+$/m.exec(stderr)?.[1];
  const remove = shellJoin(['ssh-keygen', '-R', entry, ...(file === undefined ? [] : ['-f', file])]);
  return new QuorateError('SSH_HOST_KEY_CHANGED', `cannot log in to ${machine}: the host key of ${entry} has changed`, {
    hint: `this may be an attack; after a reinstallation or a change of addresses, remove the old key: ${remove}`,
    data: { machine, host },
  });
}

export function unreachableError(
  target: SshTarget,
  reason: string,
  how: { readonly beforeAuthentication?: boolean; readonly timedOut?: true } = {},
): QuorateError {
  const { machine, host } = target;
  return new QuorateError('MACHINE_UNREACHABLE', `${machine} (${host}) is unreachable over SSH: ${reason}`, {
    hint: `test the connection: ${sshCommand(target)}`,
    data: { machine, host, ...how },
  });
}

export function sudoRefusedError({ target: { machine, host }, user }: Login, stderr: string): QuorateError {
  // Each colleague gets a file. sudo skips files with a dot in their name (sudoers(5)).
  const file = `/etc/sudoers.d/quorate-${user.replace(/[^\w-]/g, '_')}`;
  return new QuorateError('SUDO_REFUSED', `${user} may not run commands as root on ${machine}: ${lastLine(stderr)}`, {
    hint: `on ${host}, as root: echo ${shellQuote(`${user} ALL=(root) NOPASSWD: ALL`)} > ${file}`,
    data: { machine, host },
  });
}

/** The login works, but commands do not: there is no bash, or a startup file exits. */
export function shellRefusedError(
  { target: { machine, host }, user }: Login,
  { exitCode, stderr, stdout }: ExecResult,
): QuorateError {
  const said = lastLine(stderr) || lastLine(stdout);
  const lacksBash = exitCode === 127 && /bash/.test(stderr);
  const how = exitCode === 0 ? 'exited without running the command' : `exited with code ${exitCode}`;
  const hint = lacksBash
    ? `on ${host}, as root: ${aptInstall(['bash'])}`
    : `look for exit, exec and set -e in the startup files of ${user} there, or give ${user} another shell: chsh -s /bin/bash ${user}`;
  return new QuorateError(
    'SSH_AUTH_FAILED',
    `${user} can log in to ${machine} but not run commands: the login shell ${how}${said === '' ? '' : `: ${said}`}`,
    { hint, data: { machine } },
  );
}
