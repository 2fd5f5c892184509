// Blocked connections of a cluster with Cilium. They are read only while a page shows them.
import {
  BLOCKED_FIELDS,
  BLOCKED_FILTERS,
  BLOCKED_WINDOW_MINUTES,
  BlockedConnections,
} from '../../cluster/cilium/hubble/blocked.ts';
import type { BlockedConnection } from '../../cluster/cilium/hubble/blocked-text.ts';
import { type Hubble, openHubble, requireHubble } from '../../cluster/cilium/hubble/hubble.ts';
import { type IsolatingPolicy, readIsolatingPolicies } from '../../cluster/cilium/hubble/isolation.ts';
import { followFlows, type UnreachableNode } from '../../cluster/cilium/hubble/observe.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import type { Fleet } from '../../machines/fleet.ts';

/** GET /api/connections; null where none are recorded. */
export interface Connections {
  /** False until the first responses have arrived. */
  readonly isReady: boolean;
  /** Why nothing can be read. */
  readonly problem?: string;
  readonly blocked: readonly BlockedConnection[];
  /** How many more connections are not listed. */
  readonly others: number;
  readonly silent: readonly UnreachableNode[];
}

export interface ConnectionWatch {
  /** The current connections. Each call keeps the reader running for another 30 s. */
  latest(): Connections;
  close(): void;
}

/** Pages poll every five seconds. */
const IDLE_MS = 30_000;
const POLICIES_MS = 30_000;
/** Agents answer within a second or two. */
const READY_MS = 2_500;
const MAX_SHOWN = 40;

/** Restarts when the fleet changes. `latest` is null while the cluster records nothing. */
export function followConnections(ctx: Context, fleet: () => Fleet): { latest(): Connections | null; close(): void } {
  let known: Fleet | undefined;
  let watch: ConnectionWatch | undefined;
  return {
    latest: () => {
      if (known !== fleet()) {
        known = fleet();
        watch?.close();
        watch = watchConnections(ctx, known);
      }
      return watch?.latest() ?? null;
    },
    close: () => watch?.close(),
  };
}

/** Undefined for a cluster that records nothing. */
export function watchConnections(ctx: Context, fleet: Fleet): ConnectionWatch | undefined {
  try {
    requireHubble(fleet.spec);
  } catch {
    return undefined;
  }
  // Commands that run all the time are not worth an event.
  const own: Context = { ...ctx, emit: () => {} };
  return connectionWatch(own, openHubble(own, fleet));
}

export function connectionWatch(ctx: Context, hubble: Hubble): ConnectionWatch {
  let reading: Reading | undefined;
  let idle: NodeJS.Timeout | undefined;
  const close = () => {
    clearTimeout(idle);
    reading?.stop();
    reading = undefined;
  };
  return {
    latest: () => {
      if (reading === undefined || reading.hasEnded) reading = new Reading(ctx, hubble, reading?.problem);
      clearTimeout(idle);
      idle = setTimeout(close, IDLE_MS).unref();
      return reading.latest();
    },
    close,
  };
}

class Reading {
  hasEnded = false;
  problem: string | undefined;
  #connections = new BlockedConnections();
  #silent: readonly UnreachableNode[] = [];
  #policies: readonly IsolatingPolicy[] = [];
  #controller = new AbortController();
  #startMs = Date.now();

  /** `problem`: the error of the previous attempt, shown until this attempt succeeds. */
  constructor(ctx: Context, hubble: Hubble, problem: string | undefined) {
    this.problem = problem;
    const own = { ...ctx, signal: AbortSignal.any([ctx.signal, this.#controller.signal]) };
    const filters = [...BLOCKED_FILTERS, ...BLOCKED_FIELDS, `--since=${BLOCKED_WINDOW_MINUTES}m`];
    const readPolicies = () => {
      const reading = hubble.client().then(readIsolatingPolicies);
      reading.then(
        (policies) => {
          this.#policies = policies;
        },
        // Keep the earlier data: stale is better than none.
        () => {},
      );
    };
    readPolicies();
    const timer = setInterval(readPolicies, POLICIES_MS);
    followFlows(
      own,
      hubble,
      { filters },
      {
        onFlows: (flows) => {
          for (const { line } of flows) this.#connections.add(line);
        },
        onUnreachable: (silent) => {
          this.#silent = silent;
        },
      },
    )
      .catch((error: unknown) => {
        this.problem = messageOf(error);
      })
      .finally(() => {
        clearInterval(timer);
        this.hasEnded = true;
      });
  }

  latest(): Connections {
    const now = Date.now();
    const all = this.#connections.list(now, this.#policies);
    const isReady = all.length > 0 || now - this.#startMs > READY_MS;
    if (isReady && !this.hasEnded) this.problem = undefined;
    const { problem } = this;
    return {
      isReady,
      ...(problem === undefined ? {} : { problem }),
      blocked: all.slice(0, MAX_SHOWN),
      others: Math.max(0, all.length - MAX_SHOWN),
      silent: this.#silent,
    };
  }

  stop(): void {
    this.#controller.abort();
  }
}
