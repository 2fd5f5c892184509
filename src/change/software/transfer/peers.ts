// What a run knows of the machines that can pass files to each other, and which of them sends.

import { MACHINES_AT_ONCE, mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { messageOf } from '../../../core/errors.ts';
import { findByName } from '../../../core/per-object.ts';
import { Semaphore } from '../../../core/semaphore.ts';
import { lastLine } from '../../../core/text.ts';
import { scaledTimeout } from '../../../core/time/time-factor.ts';
import { throwIfAborted } from '../../../core/time/wait.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import type { Machine } from '../../../machines/machine.ts';
import { TRANSFER_PORT } from '../../../spec/network/ports.ts';
import { etcdMachines } from '../../../spec/types.ts';
import type { Piece, PiecesOn } from './pieces.ts';
import { isDamaged, listSpool, type Parcel, pass, type Spool } from './spool.ts';

/** A machine that is down must not delay the others. */
const SURVEY_MS = 5_000;
/** After this many senders of one kind have failed to reach a machine, no further one tries. */
const MOST_FAILED_SENDERS = 2;
/** Of the machines that have installed a file. */
const MOST_TRIED_COPIES = 3;
/** Each takes two of the SSH driver's processes, and a receiver without its sender would wait in vain. */
const PASSES_AT_ONCE = 8;

export interface Peer {
  readonly machine: Machine;
  /** As the run found it. */
  readonly spool: Spool;
  readonly port: Semaphore;
  /** Counted apart: new machines that the cluster cannot reach may reach each other. */
  readonly failedSenders: Readonly<Record<'installed' | 'spooled', Set<string>>>;
  /** Transfers that it sends, or that wait for it. */
  sending: number;
}

export class Peers {
  readonly #fleet: Fleet;
  readonly #peers = new Map<string, Peer>();
  readonly #passes = new Semaphore(PASSES_AT_ONCE);
  #survey: Promise<unknown> | undefined;

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
  }

  /** Those that have responded. */
  get all(): readonly Peer[] {
    return [...this.#peers.values()];
  }

  /** The first call also asks all other machines what they have. Throws what Machine.exec throws. */
  async of(ctx: Context, machine: Machine): Promise<Peer> {
    this.#survey ??= this.#surveyAll(ctx);
    await this.#survey;
    return this.#ask(ctx, machine);
  }

  async #surveyAll(ctx: Context): Promise<void> {
    const { signal, end } = scaledTimeout(SURVEY_MS);
    const own = { ...ctx, signal: AbortSignal.any([ctx.signal, signal]) };
    const distant = this.#fleet.machines.map(({ name }) => this.#fleet.machine(name)).filter((one) => one.isDistant);
    await mapLimit(distant, MACHINES_AT_ONCE, (machine) => this.#ask(own, machine).catch(() => undefined));
    end();
  }

  async #ask(ctx: Context, machine: Machine): Promise<Peer> {
    const spool = this.#peers.get(machine.name)?.spool ?? (await listSpool(ctx, machine));
    const failedSenders = { installed: new Set<string>(), spooled: new Set<string>() };
    const peer = this.#peers.get(machine.name) ?? { machine, spool, port: new Semaphore(1), failedSenders, sending: 0 };
    this.#peers.set(machine.name, peer);
    return peer;
  }

  /** From a machine that has installed the file: without etcd if possible, then in the same zone, then idle. */
  async passInstalled(ctx: Context, to: Peer, parcel: Parcel, what: string, piecesOn: PiecesOn): Promise<boolean> {
    const zoneOf = ({ machine }: Peer) => findByName(this.#fleet.machines, machine.name)?.zone;
    const members = etcdMachines(this.#fleet.spec);
    // etcd's writes must not wait for the disk.
    const cost = (peer: Peer): number =>
      (findByName(members, peer.machine.name) ? 2 : 0) + Number(zoneOf(peer) !== zoneOf(to));
    const senders = this.all
      .filter((from) => mayReach(from, to, 'installed') && piecesOn(from.spool) !== undefined)
      .sort((a, b) => cost(a) - cost(b) || a.sending - b.sending);
    for (const from of senders.slice(0, MOST_TRIED_COPIES))
      if (await this.pass(ctx, from, to, parcel, what, piecesOn(from.spool))) return true;
    return false;
  }

  /** Without `pieces`, from the sender's spool. `what` names the file in a note. Throws only ABORTED. */
  async pass(
    ctx: Context,
    from: Peer,
    to: Peer,
    parcel: Parcel,
    what: string,
    pieces?: readonly Piece[],
  ): Promise<boolean> {
    const kind = pieces === undefined ? 'spooled' : 'installed';
    const [sender, receiver] = [from.machine.name, to.machine.name];
    const attempt = async (): Promise<boolean> => {
      if (!mayReach(from, to, kind)) return false;
      try {
        await this.#passes.use(ctx, () => pass(ctx, from.machine, to.machine, parcel, pieces));
        return true;
      } catch (error) {
        throwIfAborted(ctx);
        if (!isDamaged(error)) to.failedSenders[kind].add(sender);
        const text = isDamaged(error)
          ? `the copy of ${what} on ${sender} is damaged or gone, so ${receiver} gets another one`
          : `${sender} cannot copy files to ${receiver} on port ${TRANSFER_PORT}, so another machine or this host sends them: ${lastLine(messageOf(error))}`;
        ctx.emit('note', { text });
        return false;
      }
    };
    from.sending += 1;
    return to.port.use(ctx, attempt).finally(() => {
      from.sending -= 1;
    });
  }
}

export function mayReach(from: Peer, to: Peer, kind: keyof Peer['failedSenders']): boolean {
  const hasFailed = Object.values(to.failedSenders).some((names) => names.has(from.machine.name));
  return from !== to && !hasFailed && to.failedSenders[kind].size < MOST_FAILED_SENDERS;
}
