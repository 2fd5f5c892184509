// The shared connection to a machine. One command opens it while the others wait.
import { dirname } from 'node:path';
import { type ExecResult, runCommand } from '../../core/command.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { aptInstall, hostInstall } from '../../core/package-hints.ts';
import { Semaphore } from '../../core/semaphore.ts';
import { lastLine } from '../../core/text.ts';
import { scaled } from '../../core/time-factor.ts';
import { throwIfAborted } from '../../core/wait.ts';
import { CONNECT_TIMEOUT_S, configArgv, controlArgv, hasStrictHostKeyChecking, sshArgv } from './client.ts';
import { loginError, unreachableError } from './failures.ts';
import { LOGIN_PROBE, SSH_ERROR_EXIT_CODE, START_MARK } from './remote-command.ts';
import { makeSocketDirectory, type SshTarget, socketPath } from './target.ts';

/** sshd allows 10 sessions on a connection (sshd_config(5)), and another quorate may share it. */
const SESSIONS_PER_HOST = 8;
/** A connection that responded this recently is not checked. ssh takes as long to detect a dead peer (client.ts). */
const FRESH_MS = 15_000;
const LOGIN_DEADLINE_MS = (3 * CONNECT_TIMEOUT_S + 5) * 1000;
/** For commands that send nothing to the machine. */
const LOCAL_DEADLINE_MS = 10_000;

/** Logs in on first use, and again when the connection is dead. */
export class Connection {
  readonly target: SshTarget;
  readonly #sessions = new Semaphore(SESSIONS_PER_HOST);
  readonly #processes: Semaphore;
  #answeredMs = 0;
  #login: Promise<void> | undefined;
  #knownHostsOnly: boolean | undefined;

  /** `processes` limits the ssh processes of all connections. */
  constructor(target: SshTarget, processes: Semaphore) {
    this.target = target;
    this.#processes = processes;
  }

  /** For sockets and lifelines. Exists after the start of a session. */
  get directory(): string {
    return dirname(socketPath(this.target));
  }

  /**
   * Runs `work`, which may run one ssh process at a time. Throws MACHINE_UNREACHABLE, SSH_AUTH_FAILED,
   * SSH_HOST_KEY_CHANGED, SSH_HOST_KEY_UNKNOWN, HOST_TOOL_MISSING and ABORTED.
   */
  async session<T>(ctx: Context, work: () => Promise<T>): Promise<T> {
    return this.#sessions.use(ctx, () =>
      this.#processes.use(ctx, async () => {
        await this.#ensureAnswers(ctx);
        return work();
      }),
    );
  }

  /** argv on this host that runs `remote` on the machine. */
  argv(remote: readonly string[], terminal = false): readonly string[] {
    return sshArgv(this.target, { sharing: 'no', terminal, ...this.#strictness() }, remote);
  }

  markAnswered(): void {
    this.#answeredMs = Date.now();
  }

  /** The next session checks the connection first. */
  markLost(): void {
    this.#answeredMs = 0;
  }

  /** True while there is a connection, even a dead one. */
  async isOpen(ctx: Context): Promise<boolean> {
    return (await this.#ask(ctx, controlArgv(this.target, 'check'), LOCAL_DEADLINE_MS)).exitCode === 0;
  }

  #strictness() {
    return { knownHostsOnly: this.#knownHostsOnly ?? false };
  }

  async #ensureAnswers(ctx: Context): Promise<void> {
    while (Date.now() - this.#answeredMs > FRESH_MS) {
      const isMine = this.#login === undefined;
      this.#login ??= this.#logIn(ctx).finally(() => {
        this.#login = undefined;
      });
      try {
        await this.#login;
      } catch (error) {
        // Another caller aborted the shared login: try again.
        if (isMine || !hasCode(error, 'ABORTED')) throw error;
        throwIfAborted(ctx);
      }
    }
  }

  async #logIn(ctx: Context): Promise<void> {
    await makeSocketDirectory(socketPath(this.target));
    this.#knownHostsOnly ??= hasStrictHostKeyChecking(
      (await this.#ask(ctx, configArgv(this.target), LOCAL_DEADLINE_MS)).stdout,
    );
    const argv = sshArgv(this.target, { sharing: 'auto', ...this.#strictness() }, LOGIN_PROBE);
    let result = await this.#ask(ctx, argv, LOGIN_DEADLINE_MS);
    // An earlier command may have left a dead connection: close it and try again.
    if (result.exitCode === SSH_ERROR_EXIT_CODE && (await this.#drop(ctx)))
      result = await this.#ask(ctx, argv, LOGIN_DEADLINE_MS);
    if (result.exitCode === SSH_ERROR_EXIT_CODE) throw loginError(this.target, result.stderr);
    if (result.exitCode !== 0 || !result.stdout.includes(START_MARK)) throw shellRefused(this.target, result);
    this.markAnswered();
  }

  async #drop(ctx: Context): Promise<boolean> {
    return (await this.#ask(ctx, controlArgv(this.target, 'exit'), LOCAL_DEADLINE_MS)).exitCode === 0;
  }

  /** Emits no event. */
  async #ask(ctx: Context, argv: readonly string[], timeoutMs: number): Promise<ExecResult> {
    try {
      const quiet = { ...ctx, emit: () => {} };
      return await runCommand(quiet, argv, { allowFailure: true, timeoutMs, env: { LC_ALL: 'C' } });
    } catch (error) {
      if (hasCode(error, 'COMMAND_NOT_FOUND')) throw sshMissing(error);
      if (hasCode(error, 'COMMAND_TIMED_OUT'))
        throw unreachableError(this.target, `no login within ${scaled(timeoutMs) / 1000} s`);
      throw error;
    }
  }
}

/** The login works, but commands do not: there is no bash, or a startup file exits. */
function shellRefused({ machine, host, user }: SshTarget, { exitCode, stderr, stdout }: ExecResult): QuorateError {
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

function sshMissing(cause: unknown): QuorateError {
  return new QuorateError('HOST_TOOL_MISSING', 'ssh is not installed on this host', {
    hint: `install it with: ${hostInstall(['openssh-client'])}`,
    cause,
  });
}
