// The shared connection to a machine. One command opens it while the others wait.
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import { Semaphore } from '../../core/semaphore.ts';
import { isSharing, type Shared } from '../../core/sharing.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import { firstLogin, logIn } from './login.ts';
import type { Login, SshTarget } from './target.ts';

/** sshd allows 10 sessions on a connection (sshd_config(5)), and another quorate may share it. */
const SESSIONS_PER_HOST = 8;
/** A connection that responded this recently is not checked. ssh takes as long to detect a dead peer (client.ts). */
const FRESH_MS = 15_000;

/** Logs in on first use, and again when the connection is dead. */
export class Connection {
  readonly #target: SshTarget;
  readonly #sessions = new Semaphore(SESSIONS_PER_HOST);
  readonly #processes: Semaphore;
  #answeredMs = 0;
  #pending: Promise<void> | undefined;
  #login: Login | undefined;
  #refusal: { readonly look: Shared; readonly error: unknown } | undefined;

  /** `processes` limits the ssh processes of all connections. */
  constructor(target: SshTarget, processes: Semaphore) {
    this.#target = target;
    this.#processes = processes;
  }

  /** Runs `work`, which may run one ssh process at a time. Throws like `firstLogin`. */
  async session<T>(ctx: Context, work: (login: Login) => Promise<T>): Promise<T> {
    return this.#sessions.use(ctx, () => this.#processes.use(ctx, async () => work(await this.#ensureAnswers(ctx))));
  }

  markAnswered(): void {
    this.#answeredMs = Date.now();
  }

  /** The next session checks the connection first. */
  markLost(): void {
    this.#answeredMs = 0;
  }

  async #ensureAnswers(ctx: Context): Promise<Login> {
    while (this.#login === undefined || Date.now() - this.#answeredMs > FRESH_MS) {
      const isMine = this.#pending === undefined;
      this.#pending ??= this.#logIn(ctx).finally(() => {
        this.#pending = undefined;
      });
      try {
        await this.#pending;
      } catch (error) {
        // Another caller aborted the shared login: try again.
        if (isMine || !hasCode(error, 'ABORTED')) throw error;
        throwIfAborted(ctx);
      }
    }
    return this.#login;
  }

  /** Keeps the user, because a machine that boots refuses everybody but root for a while (pam_nologin(8)). */
  async #logIn(ctx: Context): Promise<void> {
    const look = isSharing(ctx) ? ctx.shared?.() : undefined;
    // Several readings of a look may try each machine, and fail2ban blocks a client whose logins keep failing.
    if (look !== undefined && this.#refusal?.look === look) throw this.#refusal.error;
    try {
      this.#login = await (this.#login === undefined ? firstLogin(ctx, this.#target) : logIn(ctx, this.#login));
    } catch (error) {
      if (look !== undefined && hasCode(error, 'SSH_AUTH_FAILED')) this.#refusal = { look, error };
      throw error;
    }
    this.markAnswered();
  }
}
