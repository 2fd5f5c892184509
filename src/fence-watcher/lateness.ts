// Finds nodes whose kubelet has missed a renewal of its Lease. It reads no clock, and trusts no node's clock.
import type { Heartbeat } from '../change/fencing/signs-of-life.ts';

/**
 * alone: every other node has renewed its Lease since this one was due. shared: another node is late too.
 * first: neither is known yet.
 */
export type Lateness = 'first' | 'alone' | 'shared';

/** In renewal intervals. The kubelet adds up to 4 % to each. */
const DUE = 1.04;
const LATE = 4 / 3;

/** One request for all node Leases, with monotonic times. */
export interface HeartbeatReading {
  readonly startMs: number;
  readonly endMs: number;
  readonly heartbeats: ReadonlyMap<string, Heartbeat>;
}

/** The latest renewal came between `afterMs` and `beforeMs`. */
interface Renewal extends Heartbeat {
  readonly afterMs: number;
  readonly beforeMs: number;
}

export class LateNodes {
  #renewals = new Map<string, Renewal>();
  #readMs = -Infinity;

  /** Kubelets could not renew while the API could not be read. */
  forget(): void {
    this.#renewals.clear();
  }

  /** `names`: without the nodes that are cordoned, fenced or shut down. Returns those that are late. */
  update(reading: HeartbeatReading, names: readonly string[]): ReadonlyMap<string, Lateness> {
    // Requests overlap, and an older response would look like a renewal.
    if (reading.startMs >= this.#readMs) this.#note(reading);
    const known = names.flatMap((name) => {
      const renewal = this.#renewals.get(name);
      return renewal === undefined ? [] : { name, ...renewal };
    });
    const late = known.filter(({ beforeMs, intervalMs }) => this.#readMs - beforeMs >= intervalMs * LATE);
    const [only] = late;
    if (only === undefined || late.length > 1) return new Map(late.map(({ name }) => [name, 'shared']));
    const dueMs = only.beforeMs + only.intervalMs * DUE;
    const isAlone = known.every((other) => other === only || other.afterMs >= dueMs);
    return new Map([[only.name, isAlone ? 'alone' : 'first']]);
  }

  #note({ startMs, endMs, heartbeats }: HeartbeatReading): void {
    const renewals = new Map<string, Renewal>();
    for (const [name, heartbeat] of heartbeats) {
      const before = this.#renewals.get(name);
      const afterMs = before === undefined ? -Infinity : this.#readMs;
      renewals.set(
        name,
        before?.renewedMs === heartbeat.renewedMs ? before : { ...heartbeat, afterMs, beforeMs: endMs },
      );
    }
    this.#renewals = renewals;
    this.#readMs = startMs;
  }
}
