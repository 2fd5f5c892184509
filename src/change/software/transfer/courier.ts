// Sends each artifact over this host's link once. Machines then pass it on (docs/adr/0033-transfers.md).
import { compressedCopy } from '../../../artifacts/compressed.ts';
import type { CachedArtifact } from '../../../artifacts/types.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { messageOf } from '../../../core/errors.ts';
import { memoizeByObject } from '../../../core/per-object.ts';
import { Semaphore } from '../../../core/semaphore.ts';
import { lastLine } from '../../../core/text.ts';
import { scaledTimeout } from '../../../core/time/time-factor.ts';
import { throwIfAborted } from '../../../core/time/wait.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import type { Machine } from '../../../machines/machine.ts';
import { diskThreshold } from '../../../node/kubelet/disk-thresholds.ts';
import { TRANSFER_PORT } from '../../../spec/network/ports.ts';
import { clearSpool, feed, isDamaged, listSpool, type Parcel, pass, type Spool, write } from './spool.ts';

/** A machine that is down must not delay the others. */
const SURVEY_MS = 5_000;
/** A machine that this many others cannot reach gets the rest from this host. */
const MOST_FAILED_SENDERS = 2;
/** An image takes about three times its compressed size again once it is unpacked. */
const ROOM_FACTOR = 5;

/** What a run knows of one machine. */
interface Stop {
  readonly machine: Machine;
  /** As the run found it. */
  readonly spool: Spool;
  readonly port: Semaphore;
  readonly failedSenders: Set<string>;
  spentBytes: number;
  isUsed: boolean;
}

/** `has` is false if its transfer has failed. */
interface Holder {
  readonly stop: Stop;
  readonly has: Promise<boolean>;
}

class Courier {
  readonly #fleet: Fleet;
  readonly #stops = new Map<string, Stop>();
  /** By the artifact's SHA-256, so that all machines get the same copy. */
  readonly #parcels = new Map<string, Promise<Parcel>>();
  /** By the parcel's SHA-256. They keep their file until the run ends. */
  readonly #holders = new Map<string, Holder[]>();
  #survey: Promise<unknown> | undefined;

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
  }

  /**
   * Runs `argv` on the machine, with the artifact on its standard input. Returns false, and has done nothing, if the
   * machine is on this host or has no room for a copy. Throws what Machine.exec throws.
   */
  async deliver(ctx: Context, machine: Machine, cached: CachedArtifact, argv: readonly string[]): Promise<boolean> {
    if (!machine.isDistant) return false;
    this.#survey ??= this.#surveyAll(ctx);
    const [parcel] = await Promise.all([this.#parcelOf(ctx, cached), this.#survey]);
    const stop = await this.#stopOf(ctx, machine);
    if (!this.#takeRoom(stop, parcel)) return false;
    stop.isUsed = true;
    const isHolder = await this.#obtain(ctx, stop, parcel);
    try {
      await feed(ctx, machine, parcel, argv, isHolder);
    } catch (error) {
      if (!isDamaged(error)) throw error;
      await write(ctx, machine, parcel, 0);
      await feed(ctx, machine, parcel, argv, isHolder);
    }
    return true;
  }

  /** After a run has succeeded. One that has failed leaves its files for the next. */
  async clear(ctx: Context): Promise<void> {
    const used = [...this.#stops.values()].filter(({ isUsed, spool }) => isUsed || spool.files.size > 0);
    this.#stops.clear();
    this.#holders.clear();
    this.#survey = undefined;
    await mapLimit(used, MACHINES_AT_ONCE, ({ machine }) =>
      clearSpool(ctx, machine).catch((error: unknown) => {
        throwIfAborted(ctx);
        ctx.emit('note', { text: `${machine.name}: copied files were not removed: ${lastLine(messageOf(error))}` });
      }),
    );
  }

  /** Finds what an interrupted run has left. */
  async #surveyAll(ctx: Context): Promise<void> {
    const { signal, end } = scaledTimeout(SURVEY_MS);
    const own = { ...ctx, signal: AbortSignal.any([ctx.signal, signal]) };
    const distant = this.#fleet.machines.map(({ name }) => this.#fleet.machine(name)).filter((one) => one.isDistant);
    await mapLimit(distant, MACHINES_AT_ONCE, (machine) => this.#stopOf(own, machine).catch(() => undefined));
    end();
  }

  async #stopOf(ctx: Context, machine: Machine): Promise<Stop> {
    const spool = this.#stops.get(machine.name)?.spool ?? (await listSpool(ctx, machine));
    const fresh = {
      machine,
      spool,
      port: new Semaphore(1),
      failedSenders: new Set<string>(),
      spentBytes: 0,
      isUsed: false,
    };
    const stop = this.#stops.get(machine.name) ?? fresh;
    this.#stops.set(machine.name, stop);
    return stop;
  }

  #parcelOf(ctx: Context, cached: CachedArtifact): Promise<Parcel> {
    const make = async (): Promise<Parcel> => {
      const copy = await compressedCopy(ctx, cached);
      const { path, sha256, sizeBytes } = copy ?? cached;
      return { path, sha256, sizeBytes, isCompressed: copy !== undefined };
    };
    const parcel = this.#parcels.get(cached.sha256) ?? make();
    this.#parcels.set(cached.sha256, parcel);
    return parcel;
  }

  /** A copy must not be what makes the kubelet evict pods. */
  #takeRoom(stop: Stop, { sizeBytes }: Parcel): boolean {
    const [percent, amount] = diskThreshold(this.#fleet.spec.kubelet ?? {}, 'fs.available');
    stop.spentBytes += ROOM_FACTOR * sizeBytes;
    return stop.spool.freeBytes - stop.spentBytes > Math.max(amount, (stop.spool.sizeBytes * percent) / 100);
  }

  /** Returns whether the machine holds the file for others. */
  async #obtain(ctx: Context, stop: Stop, parcel: Parcel): Promise<boolean> {
    const holders = this.#holders.get(parcel.sha256) ?? this.#leftovers(ctx, parcel);
    this.#holders.set(parcel.sha256, holders);
    for (const holder of holders) if (holder.stop === stop && (await holder.has)) return true;
    // Holders that are added meanwhile are tried too.
    for (const holder of holders) if (await this.#passes(ctx, holder, stop, parcel)) return false;
    const writing = write(ctx, stop.machine, parcel, 0);
    holders.push({ stop, has: succeeds(writing) });
    await writing;
    return true;
  }

  /** The machines that have the file, or else the one that has most of it. */
  #leftovers(ctx: Context, parcel: Parcel): Holder[] {
    const stops = [...this.#stops.values()];
    const complete = stops.filter(({ spool }) => spool.files.has(parcel.sha256));
    if (complete.length > 0) return complete.map((stop) => ({ stop, has: Promise.resolve(true) }));
    const bytesOn = ({ spool }: Stop) => spool.files.get(`${parcel.sha256}.part`) ?? 0;
    const [stop] = stops.filter((one) => bytesOn(one) > 0).sort((a, b) => bytesOn(b) - bytesOn(a));
    return stop ? [{ stop, has: succeeds(write(ctx, stop.machine, parcel, bytesOn(stop))) }] : [];
  }

  async #passes(ctx: Context, { stop: from, has }: Holder, to: Stop, parcel: Parcel): Promise<boolean> {
    const isHopeless = () => to.failedSenders.has(from.machine.name) || to.failedSenders.size >= MOST_FAILED_SENDERS;
    if (from === to || isHopeless() || !(await has)) return false;
    return to.port.use(ctx, async () => {
      if (isHopeless()) return false;
      try {
        await pass(ctx, from.machine, to.machine, parcel);
        return true;
      } catch (error) {
        throwIfAborted(ctx);
        to.failedSenders.add(from.machine.name);
        const what = `${from.machine.name} cannot copy files to ${to.machine.name} on port ${TRANSFER_PORT}`;
        ctx.emit('note', { text: `${what}, so this host sends more: ${lastLine(messageOf(error))}` });
        return false;
      }
    });
  }
}

const succeeds = (work: Promise<unknown>): Promise<boolean> =>
  work.then(
    () => true,
    () => false,
  );

export const courierOf: (fleet: Fleet) => Pick<Courier, 'deliver' | 'clear'> = memoizeByObject(
  (fleet: Fleet) => new Courier(fleet),
);
