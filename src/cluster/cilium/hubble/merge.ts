// Merges the flows of all nodes in time order.
import type { Flow } from './flow.ts';

/** Agents sample an open connection every five seconds (monitor-aggregation-interval), each at its own time. */
const SAME_MS = 5_000;

interface Arrival {
  readonly node: string;
  readonly atMs: number;
}

/** Both nodes report a packet between them. Only the arrival is listed, so a packet that never arrived stands out. */
export class FlowMerger {
  #waiting: Flow[] = [];
  /** Length of #waiting at the last call of `settled`. */
  #before = 0;
  #arrivals = new Map<string, Arrival[]>();

  add(flow: Flow): void {
    this.#waiting.push(flow);
    const { packet, seen, node, atMs } = flow;
    if (packet === undefined || seen !== 'arrived') return;
    const arrivals = this.#arrivals.get(packet) ?? [];
    arrivals.push({ node, atMs });
    this.#arrivals.set(packet, arrivals);
  }

  /** While streaming: returns the flows that have waited since the last call, and all older flows. */
  settled(): readonly Flow[] {
    const orders = this.#waiting.slice(0, this.#before).map(({ order }) => order);
    const latest = orders.sort().at(-1) ?? '';
    const due = this.#waiting.filter(({ order }) => order <= latest);
    this.#waiting = this.#waiting.filter(({ order }) => order > latest);
    this.#before = this.#waiting.length;
    const merged = this.#merge(due);
    this.#forgetBefore((due.at(-1)?.atMs ?? 0) - 2 * SAME_MS);
    return merged;
  }

  /** Returns all remaining flows. */
  rest(): readonly Flow[] {
    const due = this.#waiting;
    this.#waiting = [];
    this.#before = 0;
    return this.#merge(due);
  }

  #merge(flows: readonly Flow[]): readonly Flow[] {
    return flows
      .filter((flow) => !this.#hasArrived(flow))
      .sort((a, b) => (a.order < b.order ? -1 : a.order > b.order ? 1 : 0));
  }

  #hasArrived({ packet, seen, node, atMs }: Flow): boolean {
    if (packet === undefined || seen !== 'sent') return false;
    const arrivals = this.#arrivals.get(packet) ?? [];
    return arrivals.some((arrival) => arrival.node !== node && Math.abs(arrival.atMs - atMs) <= SAME_MS);
  }

  #forgetBefore(ms: number): void {
    for (const [packet, arrivals] of this.#arrivals) {
      if (arrivals.every(({ atMs }) => atMs < ms)) this.#arrivals.delete(packet);
    }
  }
}
