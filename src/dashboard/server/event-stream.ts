// Server-sent events: the current picture first, then all updates.
import type { Context } from 'hono';
import { streamSSE } from 'hono/streaming';
import type { Activity, ClusterState, Point, Update } from '../monitor/picture.ts';
import type { ClusterStateSource } from '../monitor/source.ts';

/** After this idle time a keep-alive comment is sent, so that both sides notice a dead connection. */
const HEARTBEAT_MS = 10_000;

/**
 * Each event is an Update as JSON. After a lost connection, the browser names the last activity that it saw
 * (`last-event-id` or `?after=`), and gets the later ones.
 */
export function streamUpdates(c: Context, source: ClusterStateSource): Response {
  return streamSSE(c, async (stream) => {
    const outbox = new Outbox();
    const seenMs = Number(c.req.header('last-event-id') ?? c.req.query('after') ?? 0) || 0;
    outbox.add({ type: 'picture', data: source.current() });
    for (const data of source.activity()) if (data.t > seenMs) outbox.add({ type: 'activity', data });
    const unsubscribe = source.subscribe((update) => outbox.add(update));
    stream.onAbort(unsubscribe);
    try {
      while (!stream.aborted && !stream.closed) {
        const updates = outbox.take();
        for (const update of updates) {
          const id = update.type === 'activity' ? { id: String(update.data.t) } : {};
          await stream.writeSSE({ data: JSON.stringify(update), ...id });
        }
        if (updates.length === 0) await stream.write(': still here\n\n');
        await outbox.wait(HEARTBEAT_MS);
      }
    } finally {
      unsubscribe();
    }
  });
}

/** Queue limit: the oldest entries are dropped. */
const MAX_POINTS = 4_000;
const MAX_ACTIVITIES = 500;

/** Updates that one browser has not been sent yet. A slow browser gets only the newest picture. */
export class Outbox {
  #picture: ClusterState | undefined;
  #points: readonly Point[] = [];
  #activities: readonly Activity[] = [];
  #runs: Extract<Update, { type: 'runs' }> | undefined;
  #wake: () => void = () => {};

  add(update: Update): void {
    if (update.type === 'picture') this.#picture = update.data;
    else if (update.type === 'points') this.#points = [...this.#points, ...update.data].slice(-MAX_POINTS);
    else if (update.type === 'activity') this.#activities = [...this.#activities, update.data].slice(-MAX_ACTIVITIES);
    else this.#runs = update;
    this.#wake();
  }

  /** The pending updates include at most one picture. */
  take(): readonly Update[] {
    const updates: Update[] = [
      ...(this.#picture === undefined ? [] : [{ type: 'picture', data: this.#picture } as const]),
      ...(this.#points.length === 0 ? [] : [{ type: 'points', data: this.#points } as const]),
      ...this.#activities.map((data) => ({ type: 'activity', data }) as const),
      ...(this.#runs === undefined ? [] : [this.#runs]),
    ];
    this.#picture = undefined;
    this.#points = [];
    this.#activities = [];
    this.#runs = undefined;
    return updates;
  }

  /** Returns when there is an update, or after `ms`. */
  async wait(ms: number): Promise<void> {
    if (this.#picture ?? this.#runs ?? this.#points[0] ?? this.#activities[0]) return;
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, ms);
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
    this.#wake = () => {};
  }
}
