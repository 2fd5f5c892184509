// Reads flows from all nodes at once.
import type { Context } from '../../../core/context.ts';
import { hasCode, messageOf } from '../../../core/errors.ts';
import { throwIfAborted } from '../../../core/time/wait.ts';
import { type Flow, parseFlow } from './flow.ts';
import type { Agent, Hubble } from './hubble.ts';
import { FlowMerger } from './merge.ts';

/** Timeout for an agent's response, in milliseconds. */
export const AGENT_TIMEOUT_MS = 15_000;

export interface FlowQuery {
  /** Flags of `hubble observe` that say which flows are wanted. */
  readonly filters: readonly string[];
  /** Total for all nodes. */
  readonly limit?: { readonly end: 'first' | 'last'; readonly flows: number };
}

/** A node whose flows are missing. */
export interface UnreachableNode {
  readonly node: string;
  readonly reason: string;
}

/**
 * What the agents have recorded, by time. Throws only when no agent answers: HUBBLE_OFF, COMMAND_FAILED,
 * API_UNREACHABLE, KUBE_FAILED, ABORTED.
 */
export async function readFlows(
  ctx: Context,
  hubble: Hubble,
  { filters, limit }: FlowQuery,
): Promise<{ readonly flows: readonly Flow[]; readonly silent: readonly UnreachableNode[] }> {
  const merger = new FlowMerger();
  // The merger drops up to half of the flows as duplicates.
  const count = limit === undefined ? [] : [`--${limit.end}=${2 * limit.flows}`];
  const words = ['observe', ...filters, ...count, '--output=json'];
  const silent = await queryAllAgents(await hubble.agents(), (agent) =>
    hubble.run(ctx, agent, words, {
      onOutput: lineSplitter((line) => {
        const flow = parseFlow(line);
        if (flow !== undefined) merger.add(flow);
      }),
      responseTimeoutMs: AGENT_TIMEOUT_MS,
    }),
  );
  throwIfAborted(ctx);
  const flows = merger.rest();
  if (limit === undefined) return { flows, silent };
  return { flows: limit.end === 'first' ? flows.slice(0, limit.flows) : flows.slice(-limit.flows), silent };
}

/** Queries every agent. Returns the nodes that did not respond; throws if none did. */
export async function queryAllAgents(
  agents: readonly Agent[],
  ask: (agent: Agent) => Promise<void>,
): Promise<readonly UnreachableNode[]> {
  const errors: unknown[] = [];
  const answers = await Promise.all(
    agents.map(async (agent): Promise<UnreachableNode[]> => {
      if (agent.trouble !== undefined) return [{ node: agent.node, reason: agent.trouble }];
      try {
        await ask(agent);
        return [];
      } catch (error) {
        errors.push(error);
        return [{ node: agent.node, reason: reasonOf(error) }];
      }
    }),
  );
  const silent = answers.flat();
  if (errors.length > 0 && silent.length === agents.length) throw errors[0];
  return silent;
}

/** Calls `onLine` for every whole line. */
export function lineSplitter(onLine: (line: string) => void): (chunk: Buffer) => void {
  const decoder = new TextDecoder();
  let rest = '';
  return (chunk) => {
    const parts = (rest + decoder.decode(chunk, { stream: true })).split('\n');
    rest = parts.pop() ?? '';
    for (const line of parts) if (line !== '') onLine(line);
  };
}

/** Flows of different nodes may come half a second apart. */
const SETTLE_MS = 500;
/** Interval for finding new agents and reconnecting to lost ones. */
const POLL_MS = 5_000;
/** A replaced agent or API server is back within this time. */
const UNRESPONSIVE_MS = 8_000;

export interface FlowHandlers {
  /** Receives flows in time order. */
  readonly onFlows: (flows: readonly Flow[]) => void;
  /** Called when the set of nodes with missing flows changes. A short break loses nothing, and is not reported. */
  readonly onUnreachable: (silent: readonly UnreachableNode[]) => void;
}

/**
 * Streams until `ctx` aborts. Survives agent and API server restarts, and catches up afterwards. Throws the errors of
 * readFlows if it cannot start.
 */
export async function followFlows(
  ctx: Context,
  hubble: Hubble,
  query: FlowQuery,
  follower: FlowHandlers,
): Promise<void> {
  const agents = await hubble.agents();
  await checkFilters(ctx, hubble, query, agents);
  const following = new Following(ctx, hubble, query, follower);
  following.read(agents, 0);
  const timers = [setInterval(() => following.tell(), SETTLE_MS), setInterval(() => void following.refresh(), POLL_MS)];
  await new Promise<void>((resolve) => {
    ctx.signal.addEventListener('abort', () => resolve(), { once: true });
    if (ctx.signal.aborted) resolve();
  });
  for (const timer of timers) clearInterval(timer);
  following.end();
}

/** Without this check, a wrong flag would look like nodes that keep failing. */
async function checkFilters(ctx: Context, hubble: Hubble, query: FlowQuery, agents: readonly Agent[]): Promise<void> {
  const agent = agents.find(({ trouble }) => trouble === undefined);
  if (agent === undefined) return;
  const words = ['observe', ...query.filters, ...limitOf(query), '--follow', '--output=json', '--print-raw-filters'];
  try {
    await hubble.run(ctx, agent, words, { onOutput: () => {}, responseTimeoutMs: AGENT_TIMEOUT_MS });
  } catch (error) {
    if (hasCode(error, 'COMMAND_FAILED', 'ABORTED')) throw error;
  }
}

function limitOf({ limit }: FlowQuery): readonly string[] {
  return limit === undefined ? [] : [`--${limit.end}=${limit.flows}`];
}

interface Connection {
  readonly node: string;
  /** Absent until the program has been started. */
  readonly sinceMs?: number;
}

class Following {
  #ctx: Context;
  #hubble: Hubble;
  #query: FlowQuery;
  #follower: FlowHandlers;
  #merger = new FlowMerger();
  /** By pod. */
  #open = new Map<string, Connection>();
  /** Newest flow of each node. */
  #newest = new Map<string, Flow>();
  /** Nodes that do not answer, and since when. */
  #failing = new Map<string, UnreachableNode & { readonly sinceMs: number }>();
  #told = '';

  constructor(ctx: Context, hubble: Hubble, query: FlowQuery, follower: FlowHandlers) {
    this.#ctx = ctx;
    this.#hubble = hubble;
    this.#query = query;
    this.#follower = follower;
  }

  tell(): void {
    this.#hand(this.#merger.settled());
  }

  end(): void {
    this.#hand(this.#merger.rest());
  }

  /** Starts following agents that are not followed yet. `sinceMs`: when the unavailable agents began to fail. */
  read(agents: readonly Agent[], sinceMs = Date.now()): void {
    for (const agent of agents) {
      if (agent.trouble !== undefined) this.#fail(agent.node, agent.trouble, sinceMs);
      else if (!this.#open.has(agent.pod)) void this.#follow(agent);
    }
    this.#reportUnreachable();
  }

  async refresh(): Promise<void> {
    const steady = [...this.#open.values()].filter(({ sinceMs }) => Date.now() - (sinceMs ?? Number.NaN) >= POLL_MS);
    for (const { node } of steady) this.#failing.delete(node);
    // If no API server responds, the failing connections report the reason.
    this.read(await this.#hubble.agents().catch(() => []));
  }

  async #follow(agent: Agent): Promise<void> {
    const { node, pod } = agent;
    const last = this.#newest.get(node);
    const from = last === undefined ? limitOf(this.#query) : [`--since=${last.time}`];
    const words = ['observe', ...this.#query.filters, ...from, '--follow', '--output=json'];
    const onLine = (line: string) => {
      const flow = parseFlow(line);
      // After a reconnect, the last flow is sent again.
      if (flow === undefined || (last !== undefined && flow.order <= last.order)) return;
      this.#merger.add(flow);
      this.#newest.set(node, flow);
    };
    this.#open.set(pod, { node });
    const onStart = () => void this.#open.set(pod, { node, sinceMs: Date.now() });
    try {
      await this.#hubble.run(this.#ctx, agent, words, { onOutput: lineSplitter(onLine), onStart });
      this.#fail(node, 'its agent has stopped');
    } catch (error) {
      this.#fail(node, reasonOf(error));
    } finally {
      this.#open.delete(pod);
    }
  }

  #hand(flows: readonly Flow[]): void {
    if (flows.length > 0) this.#follower.onFlows(flows);
  }

  /** Keeps the first reason. */
  #fail(node: string, reason: string, sinceMs = Date.now()): void {
    if (!this.#failing.has(node)) this.#failing.set(node, { node, reason, sinceMs });
  }

  #reportUnreachable(): void {
    const started = [...this.#open.values()].filter(({ sinceMs }) => sinceMs !== undefined).map(({ node }) => node);
    const silent = [...this.#failing.values()]
      .filter(({ node, sinceMs }) => Date.now() - sinceMs >= UNRESPONSIVE_MS && !started.includes(node))
      .map(({ node, reason }) => ({ node, reason }));
    const text = JSON.stringify(silent);
    if (this.#ctx.signal.aborted || text === (this.#told || '[]')) return;
    this.#told = text;
    this.#follower.onUnreachable(silent);
  }
}

/** The error message without the node and pod names. */
function reasonOf(error: unknown): string {
  if (hasCode(error, 'API_UNREACHABLE')) return 'the connection broke';
  if (hasCode(error, 'KUBE_FAILED', 'COMMAND_FAILED') && typeof error.data.reason === 'string')
    return error.data.reason;
  return messageOf(error);
}
