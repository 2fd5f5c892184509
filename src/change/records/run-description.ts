// What a run tells other commands about itself, through its locks.

import { randomUUID } from 'node:crypto';
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { hostLockPath } from '../../cluster/observe/run.ts';
import type { Context } from '../../core/context.ts';
import type { Emit, QuorateEvent } from '../../core/events.ts';
import { processIdentity } from '../../core/processes/process.ts';
import { scaled } from '../../core/time/time-factor.ts';
import type { LockHolder } from '../../node/facts/lock-holder.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { operatorName } from './history.ts';

/** Pods and load balancers need a moment after a machine's step has ended. */
const AFTER_STEP_MS = 30_000;

/** What a run changes from its beginning to its end. Its steps add their machines. */
export type RunScope = Pick<LockHolder, 'machines' | 'isWhole' | 'hasPlan' | 'boots'>;

export class RunDescription {
  #holder: LockHolder;
  #fixed: readonly string[] = [];
  #phase: string | undefined;
  readonly #steps = new Map<string, string>();
  /** By machine: until when it counts after its last step. */
  readonly #settling = new Map<string, number>();
  #path: string | undefined;

  static async of({ args, redactor }: Context, verb: string, machines?: readonly string[]): Promise<RunDescription> {
    const description = new RunDescription({
      id: randomUUID(),
      who: operatorName(),
      verb,
      process: await processIdentity(process.pid),
      args: args?.map((word) => redactor.redact(word)),
      startedAt: new Date().toISOString(),
    });
    description.widen({ machines });
    return description;
  }

  private constructor(holder: LockHolder) {
    this.#holder = holder;
  }

  /** The same object until something changes. */
  current(): LockHolder {
    const now = Date.now();
    const settling = [...this.#settling].flatMap(([name, untilMs]) => (now < untilMs ? name : []));
    const machines = [...new Set([...this.#steps.values(), ...settling, ...this.#fixed])].sort();
    const isSame = this.#phase === this.#holder.phase && machines.join() === this.#holder.machines?.join();
    if (!isSame) this.#update({ phase: this.#phase, machines });
    return this.#holder;
  }

  widen({ machines = [], isWhole, ...scope }: RunScope): void {
    this.#fixed = [...this.#fixed, ...machines];
    this.#update({ ...scope, isWhole: isWhole || this.#holder.isWhole });
    this.current();
  }

  /** Passes events on, and notes the steps among them. */
  following(emit: Emit): Emit {
    return (code, data) => {
      this.#note({ code, data } as QuorateEvent);
      emit(code, data);
    };
  }

  /** Keeps the description on this host during `work`. The caller holds this host's lock of the cluster. */
  async onHost<T>(spec: ClusterSpec, work: () => Promise<T>): Promise<T> {
    const path = hostLockPath(spec);
    this.#path = path;
    this.#update({});
    try {
      return await work();
    } finally {
      this.#path = undefined;
      rmSync(path, { force: true });
    }
  }

  #note({ code, data }: QuorateEvent): void {
    if (code === 'phase.started') this.#phase = data.title;
    if ((code !== 'step.started' && code !== 'step.finished') || data.machine === undefined) return;
    if (code === 'step.started') this.#steps.set(data.step, data.machine);
    else this.#steps.delete(data.step);
    this.#settling.set(data.machine, Date.now() + scaled(AFTER_STEP_MS));
  }

  #update(change: Partial<LockHolder>): void {
    this.#holder = { ...this.#holder, ...change, serial: (this.#holder.serial ?? 0) + 1 };
    if (this.#path === undefined) return;
    try {
      writeFileSync(`${this.#path}.new`, JSON.stringify(this.#holder), { mode: 0o600 });
      renameSync(`${this.#path}.new`, this.#path);
    } catch {
      // A full disk must not end the run. The machines have the description too.
    }
  }
}
