// Asks the first trusted device of a silent node before the regular wait is over. It switches nothing.
import { hasLostPower, type PowerReading, type PowerSwitch } from '../change/fencing/switching.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../core/concurrency.ts';
import type { Context } from '../core/context.ts';
import { messageOf } from '../core/errors.ts';
import { withOwnSignal } from '../core/processes/own-signal.ts';
import { timeoutSignal } from '../core/time/time-factor.ts';
import { isDownOnPurpose, type WatchedNode } from './decide.ts';

/** A device may take one session at a time, so an early request must end before the regular one. */
const EARLY_STATUS_MS = 10_000;
/** A BMC can report a change of power some seconds late. */
const ASK_AGAIN_MS = 3_000;

type Node = WatchedNode & { readonly trusted: readonly PowerSwitch[] };

/** What a node's device has reported during one outage. */
interface Readings {
  /** When its device was last asked because the node was late. Infinity: it is not asked for that again. */
  askedMs: number;
  isOffWhileLate: boolean;
  /** Undefined until its device is asked because the node is unreachable. */
  isOffWhileUnreachable?: boolean;
}

/** Throws nothing: the regular request reports a device that fails. */
export function readFirstDevice(ctx: Context, { trusted: [device] }: Node): Promise<PowerReading> {
  const signals = [ctx.signal, timeoutSignal(EARLY_STATUS_MS)];
  return withOwnSignal(signals, async (signal) => (await device?.status({ ...ctx, signal })) ?? 'unknown').catch(
    (error: unknown) => ({ error: messageOf(error) }),
  );
}

export class EarlyPower {
  readonly #outages = new Map<string, Readings>();

  /** Ends the outages of all other nodes. */
  keepOnly(silent: readonly string[]): void {
    for (const name of this.#outages.keys()) if (!silent.includes(name)) this.#outages.delete(name);
  }

  of(name: string): Pick<WatchedNode, 'isSeenOff' | 'isOffWhileLate'> {
    const readings = this.#outages.get(name);
    return { isSeenOff: readings?.isOffWhileUnreachable, isOffWhileLate: readings?.isOffWhileLate };
  }

  /** Stops trusting an early "off" for this outage: the node is fenced only once it is unreachable. */
  requireUnreachable(name: string): void {
    Object.assign(this.#readings(name), { askedMs: Infinity, isOffWhileLate: false });
  }

  /** Stops trusting any "off" for this outage: the node must be unreachable for the whole of `afterMs`. */
  requireWholeWait(name: string): void {
    this.requireUnreachable(name);
    this.#readings(name).isOffWhileUnreachable = false;
  }

  /** Asks once about each node that is unreachable for `offAfterMs`. Returns whether a late node has turned out off. */
  async read(ctx: Context, nodes: readonly Node[], offAfterMs: number, nowMs: number): Promise<boolean> {
    const found = await mapLimit(nodes, MACHINES_AT_ONCE, async (node) => {
      if (node.trusted.length === 0 || isDownOnPurpose(node)) return false;
      if ((node.unreachableMs ?? -1) < offAfterMs) return this.#readLate(ctx, node, nowMs);
      this.requireUnreachable(node.name);
      const readings = this.#readings(node.name);
      if (readings.isOffWhileUnreachable !== undefined) return false;
      readings.isOffWhileUnreachable = false;
      readings.isOffWhileUnreachable = (await readFirstDevice(ctx, node)) === 'off';
      return false;
    });
    return found.includes(true);
  }

  async #readLate(ctx: Context, node: Node, nowMs: number): Promise<boolean> {
    if (node.lateness === undefined || node.lateness === 'shared' || !node.trusted[0]?.measuresPower) return false;
    const readings = this.#readings(node.name);
    if (readings.isOffWhileLate || nowMs - readings.askedMs < ASK_AGAIN_MS) return false;
    readings.askedMs = nowMs;
    readings.isOffWhileLate = hasLostPower(await readFirstDevice(ctx, node));
    return readings.isOffWhileLate;
  }

  #readings(name: string): Readings {
    return this.#outages.getOrInsert(name, { askedMs: -Infinity, isOffWhileLate: false });
  }
}
