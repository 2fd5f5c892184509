// Errors of failed connections, from the messages of ssh. They are always English (OpenSSH has no translations).

import type { ErrorCode } from '../../core/error-codes.ts';
import { QuorateError } from '../../core/errors.ts';
import { lastLine } from '../../core/text.ts';
import type { SshTarget } from './target.ts';

interface Failure {
  readonly words: RegExp;
  readonly code: ErrorCode;
  readonly message: (target: SshTarget) => string;
  /** Absent: the general hint of the code. */
  readonly hint?: (target: SshTarget) => string;
}

/** The first match wins. Messages are from sshconnect.c and sshconnect2.c. */
const FAILURES: readonly Failure[] = [
  {
    words: /REMOTE HOST IDENTIFICATION HAS CHANGED|^Host key for .* has changed/m,
    code: 'SSH_HOST_KEY_CHANGED',
    message: ({ machine, host }) => `the host key of ${machine} (${host}) has changed`,
    hint: (target) =>
      `after a reinstallation, remove the old key: ssh-keygen -R ${shellName(target)}; otherwise this may be an attack`,
  },
  {
    words: /^Host key verification failed|^No .* host key is known for/m,
    code: 'SSH_HOST_KEY_UNKNOWN',
    message: ({ machine, host }) => `the host key of ${machine} (${host}), or of a jump host, is unknown`,
  },
  {
    words: /Permission denied \(|Permission denied, please try again|Too many authentication failures/,
    code: 'SSH_AUTH_FAILED',
    message: ({ machine, host, user }) => `${machine} (${host}) rejected the SSH login of ${user}`,
    hint: (target) => `test the connection: ${byHand(target)}`,
  },
];

export function loginError(target: SshTarget, stderr: string): QuorateError {
  const { machine, host } = target;
  const data = { machine, host };
  const failure = FAILURES.find(({ words }) => words.test(stderr));
  if (failure === undefined) return unreachableError(target, lastLine(stderr) || 'ssh failed without a message');
  const { code, message, hint } = failure;
  const said = code === 'SSH_AUTH_FAILED' ? `: ${lastLine(stderr)}` : '';
  return new QuorateError(code, `${message(target)}${said}`, { data, hint: hint?.(target) });
}

export function unreachableError(target: SshTarget, reason: string): QuorateError {
  const { machine, host } = target;
  return new QuorateError('MACHINE_UNREACHABLE', `${machine} (${host}) is unreachable over SSH: ${reason}`, {
    hint: `test the connection: ${byHand(target)}`,
    data: { machine, host },
  });
}

export function sudoRefusedError({ machine, host, user }: SshTarget, stderr: string): QuorateError {
  return new QuorateError('SUDO_REFUSED', `${user} may not run commands as root on ${machine}: ${lastLine(stderr)}`, {
    hint: `on ${host}, as root: echo '${user} ALL=(root) NOPASSWD: ALL' > /etc/sudoers.d/quorate`,
    data: { machine, host },
  });
}

function byHand({ host, user, port, keyPath }: SshTarget): string {
  return ['ssh', ...(keyPath === undefined ? [] : ['-i', keyPath]), '-p', port, `${user}@${host}`].join(' ');
}

/** The name in known_hosts (sshd(8)). */
function shellName({ host, port }: SshTarget): string {
  return port === 22 ? host : `'[${host}]:${port}'`;
}
