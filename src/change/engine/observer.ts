// What a run knows of the cluster between its phases. It reads again what has changed, and waits for what it cannot.
import { refuseSplit } from '../../cluster/etcd/split.ts';
import { type ObserveOptions, observe } from '../../cluster/observe/observe.ts';
import { isStarting, type Observation, whyUnread } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { isPresent } from '../../core/reading.ts';
import { firstLine } from '../../core/text.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';

/** etcd and three API servers need 14 s on two cores; a busy host needs many times that. */
export const API_DEADLINE_MS = 240_000;
/** For what may come back by itself, but that the run can do without. */
const GRACE_MS = 60_000;
const MACHINE_GRACE_MS = 20_000;

type WhyUnread = (observed: Observation) => string | undefined;

export class Observer {
  #observed: Observation;
  #isCurrent: 'nothing' | 'machines' | 'all' = 'all';
  #hasReadApi = false;
  readonly #answering = new Set<string>();
  readonly #fleet: Fleet;
  readonly #isForming: boolean;

  /** `earlier`: what the confirmed plan was made from. */
  constructor(fleet: Fleet, observed: Observation, earlier: Observation, isForming: boolean) {
    this.#fleet = fleet;
    this.#isForming = isForming;
    this.#observed = this.#note(earlier) && this.#note(observed);
  }

  get observed(): Observation {
    return this.#observed;
  }

  /** True unless the API has answered in this run and still runs somewhere. Waiting alone would not help. */
  get isDown(): boolean {
    return !isPresent(this.#observed.kube) && !(this.#hasReadApi && isStarting(this.#observed, 'kube-apiserver'));
  }

  changed(): void {
    this.#isCurrent = 'nothing';
  }

  /** Returns true if it has observed. Throws ETCD_SPLIT. */
  async refresh(ctx: Context, what: 'machines' | 'all'): Promise<boolean> {
    const isStale = this.#isCurrent !== 'all' && this.#isCurrent !== what;
    if (isStale) {
      const machines = this.#isCurrent === 'machines' ? this.#observed.machines : undefined;
      await this.#read(ctx, what, { machines, isForming: this.#isForming });
    }
    if (this.#lostMachines(this.#observed) === undefined) return isStale;
    const why: WhyUnread = (observed) => this.#lostMachines(observed);
    await this.#await(ctx, 'the machines answer again', MACHINE_GRACE_MS, why, what).catch(unlessTimedOut);
    for (const { name, facts } of Object.values(this.#observed.machines)) if (!facts) this.#answering.delete(name);
    return true;
  }

  /** Throws WAIT_TIMED_OUT with the reason, ETCD_SPLIT. */
  async require(ctx: Context, why: WhyUnread): Promise<void> {
    await this.#await(ctx, 'the cluster can be read', API_DEADLINE_MS, why).catch((error: unknown) => {
      if (!hasCode(error, 'WAIT_TIMED_OUT')) throw error;
      const hint = 'find the cause: quorate diagnose; then run the same command again';
      throw new QuorateError(error.code, error.message, { hint, data: error.data });
    });
  }

  /** Throws like `require`. */
  async awaitApi(ctx: Context): Promise<void> {
    await this.refresh(ctx, 'all');
    await this.require(ctx, (observed) => whyUnread(observed, 'api'));
  }

  /** Gives an API server that has just been started time to answer. */
  async awaitStart(ctx: Context): Promise<void> {
    const why: WhyUnread = (observed) => whyUnread(observed, 'api');
    await this.#await(ctx, 'the API answers', GRACE_MS, why).catch(unlessTimedOut);
  }

  async #await(
    ctx: Context,
    condition: string,
    deadlineMs: number,
    why: WhyUnread,
    what: 'machines' | 'all' = 'all',
  ): Promise<void> {
    if (why(this.#observed) === undefined) return;
    const isFinal = (error: unknown) => hasCode(error, 'ETCD_SPLIT');
    await waitFor(ctx, { condition, deadlineMs, intervalMs: 1_000, isFinal }, async () => {
      await this.#read(ctx, what);
      return why(this.#observed) ?? true;
    });
  }

  async #read(ctx: Context, what: 'machines' | 'all', options: ObserveOptions = {}): Promise<void> {
    this.#observed = this.#note(await observe(ctx, this.#fleet, what === 'all' ? options : { ...options, parts: [] }));
    this.#isCurrent = what;
    refuseSplit(this.#observed);
  }

  #note(observed: Observation): Observation {
    this.#hasReadApi ||= isPresent(observed.kube);
    for (const { name, facts } of Object.values(observed.machines)) if (facts) this.#answering.add(name);
    return observed;
  }

  #lostMachines({ machines }: Observation): string | undefined {
    const lost = Object.values(machines).filter(
      ({ name, state }) => state === 'unreachable' && this.#answering.has(name),
    );
    return (
      lost.map(({ name, error }) => `${name}: ${firstLine(error?.message ?? 'no answer')}`).join('; ') || undefined
    );
  }
}

function unlessTimedOut(error: unknown): void {
  if (!hasCode(error, 'WAIT_TIMED_OUT')) throw error;
}
