// Sends each artifact over this host's link at most once. Machines pass on what they have (docs/adr/0033-transfers.md).
import { compressedCopy } from '../../../artifacts/compressed.ts';
import { isLocallyBuilt } from '../../../artifacts/oci.ts';
import type { CachedArtifact } from '../../../artifacts/types.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { messageOf } from '../../../core/errors.ts';
import { memoizeByObject } from '../../../core/per-object.ts';
import { lastLine } from '../../../core/text.ts';
import { throwIfAborted } from '../../../core/time/wait.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import type { Machine } from '../../../machines/machine.ts';
import { diskThreshold } from '../../../node/kubelet/disk-thresholds.ts';
import { mayReach, type Peer, Peers } from './peers.ts';
import { piecesOf } from './pieces.ts';
import { clearSpool, feed, isDamaged, isIntact, type Parcel, type StoredParcel, write } from './spool.ts';

/** A file in a machine's spool. */
interface Copy {
  readonly parcel: Parcel;
  /** Other machines may ask for it until the run ends. */
  readonly isKept: boolean;
}

/** `has` is false if its transfer has failed. */
interface Holder {
  readonly peer: Peer;
  readonly has: Promise<boolean>;
}

const keyOf = ({ name }: Machine, { sha256 }: CachedArtifact): string => `${name} ${sha256}`;

/** Its methods throw what Machine.exec throws. */
class Courier {
  readonly #fleet: Fleet;
  #peers: Peers;
  /** By the artifact's SHA-256, so that all machines get the same copy. */
  readonly #parcels = new Map<string, Promise<StoredParcel>>();
  /** By the parcel's SHA-256. */
  readonly #holders = new Map<string, Holder[]>();
  readonly #staged = new Map<string, Copy>();
  readonly #spentBytes = new Map<Peer, number>();
  /** The machines whose spool this run has written to. */
  readonly #used = new Set<string>();

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
    this.#peers = new Peers(fleet);
  }

  /**
   * Runs `argv` on the machine, with the artifact on its standard input. Returns false, and has done nothing, if the
   * machine is on this host or has no room for a copy.
   */
  async deliver(ctx: Context, machine: Machine, cached: CachedArtifact, argv: readonly string[]): Promise<boolean> {
    if (!machine.isDistant) return false;
    const peer = await this.#peers.of(ctx, machine);
    const staged = this.#staged.get(keyOf(machine, cached));
    if (staged === undefined && !this.#takeRoom(peer, await installedBytes(cached))) return false;
    this.#staged.delete(keyOf(machine, cached));
    const { parcel, isKept } = staged ?? (await this.#obtain(ctx, peer, cached));
    try {
      await feed(ctx, machine, parcel, argv, isKept);
    } catch (error) {
      if (!isDamaged(error)) throw error;
      await feed(ctx, machine, await this.#sendAgain(ctx, machine, cached), argv, isKept);
    }
    return true;
  }

  /** Puts a verified copy where nothing runs it, so that `deliver` sends nothing. The caller checks the disk. */
  async stage(ctx: Context, machine: Machine, cached: CachedArtifact): Promise<void> {
    const peer = await this.#peers.of(ctx, machine);
    const copy = this.#staged.get(keyOf(machine, cached)) ?? (await this.#obtain(ctx, peer, cached));
    const parcel = (await isIntact(ctx, machine, copy.parcel))
      ? copy.parcel
      : await this.#sendAgain(ctx, machine, cached);
    this.#staged.set(keyOf(machine, cached), { ...copy, parcel });
  }

  isStaged(machine: Machine, cached: CachedArtifact): boolean {
    return this.#staged.has(keyOf(machine, cached));
  }

  /** Like `deliver`, for a file that only another machine has. Also returns false if that cannot pass it on. */
  async relay(ctx: Context, from: Machine, to: Machine, file: StoredParcel, argv: readonly string[]): Promise<boolean> {
    const [sender, receiver] = [await this.#peers.of(ctx, from), await this.#peers.of(ctx, to)];
    if (!this.#takeRoom(receiver, 2 * file.sizeBytes)) return false;
    this.#used.add(to.name);
    if (!(await this.#peers.pass(ctx, sender, receiver, file, file.path, [file]))) return false;
    await feed(ctx, to, file, argv, false);
    return true;
  }

  /** After a run has succeeded. One that has failed leaves its files for the next. `others` have such files. */
  async clear(ctx: Context, others: readonly string[] = []): Promise<void> {
    const found = this.#peers.all.flatMap(({ machine, spool }) => (spool.files.size > 0 ? machine.name : []));
    const names = new Set([...this.#used, ...found, ...others]);
    this.#peers = new Peers(this.#fleet);
    for (const known of [this.#holders, this.#staged, this.#spentBytes, this.#used]) known.clear();
    await mapLimit([...names], MACHINES_AT_ONCE, (name) =>
      clearSpool(ctx, this.#fleet.machine(name)).catch((error: unknown) => {
        throwIfAborted(ctx);
        ctx.emit('note', { text: `${name}: copied files were not removed: ${lastLine(messageOf(error))}` });
      }),
    );
  }

  #parcelOf(ctx: Context, cached: CachedArtifact): Promise<StoredParcel> {
    const make = async (): Promise<StoredParcel> => {
      const copy = await compressedCopy(ctx, cached);
      const { path, sha256, sizeBytes } = copy ?? cached;
      return { path, sha256, sizeBytes, isCompressed: copy !== undefined };
    };
    const parcel = this.#parcels.get(cached.sha256) ?? make();
    this.#parcels.set(cached.sha256, parcel);
    return parcel;
  }

  async #sendAgain(ctx: Context, machine: Machine, cached: CachedArtifact): Promise<Parcel> {
    const parcel = await this.#parcelOf(ctx, cached);
    await write(ctx, machine, parcel, 0);
    return parcel;
  }

  /** A copy must not be what makes the kubelet evict pods. */
  #takeRoom(peer: Peer, bytes: number): boolean {
    const [percent, amount] = diskThreshold(this.#fleet.spec.kubelet ?? {}, 'fs.available');
    const spentBytes = (this.#spentBytes.get(peer) ?? 0) + bytes;
    this.#spentBytes.set(peer, spentBytes);
    return peer.spool.freeBytes - spentBytes > Math.max(amount, (peer.spool.sizeBytes * percent) / 100);
  }

  /** What an interrupted run has left on the machine, else what the cluster has installed, else this host's file. */
  async #obtain(ctx: Context, peer: Peer, cached: CachedArtifact): Promise<Copy> {
    this.#used.add(peer.machine.name);
    const { files } = peer.spool;
    const { name } = cached.artifact;
    const plain = { sha256: cached.sha256, sizeBytes: cached.sizeBytes, isCompressed: false };
    const forms = files.size === 0 ? [] : [plain, await this.#parcelOf(ctx, cached)];
    const left = forms.find(({ sha256 }) => files.has(sha256));
    if (left !== undefined) return { parcel: left, isKept: true };
    if (await this.#peers.passInstalled(ctx, peer, plain, name, await piecesOf(cached)))
      return { parcel: plain, isKept: false };
    const parcel = await this.#parcelOf(ctx, cached);
    return { parcel, isKept: await this.#sendOnce(ctx, peer, parcel, name) };
  }

  /** Returns whether the machine holds the file for others. */
  async #sendOnce(ctx: Context, peer: Peer, parcel: StoredParcel, what: string): Promise<boolean> {
    const holders = this.#holders.get(parcel.sha256) ?? this.#leftovers(ctx, parcel);
    this.#holders.set(parcel.sha256, holders);
    for (const holder of holders) if (holder.peer === peer && (await holder.has)) return true;
    // Holders that are added meanwhile are tried too.
    for (const { peer: from, has } of holders) {
      const isOffered = mayReach(from, peer, 'spooled') && (await has);
      if (isOffered && (await this.#peers.pass(ctx, from, peer, parcel, what))) return false;
    }
    const writing = write(ctx, peer.machine, parcel, 0);
    holders.push({ peer, has: succeeds(writing) });
    await writing;
    return true;
  }

  /** The machines that have the file, or else the one that has most of it. */
  #leftovers(ctx: Context, parcel: StoredParcel): Holder[] {
    const peers = this.#peers.all;
    const complete = peers.filter(({ spool }) => spool.files.has(parcel.sha256));
    if (complete.length > 0) return complete.map((peer) => ({ peer, has: Promise.resolve(true) }));
    const bytesOn = ({ spool }: Peer) => spool.files.get(`${parcel.sha256}.part`) ?? 0;
    const [peer] = peers.filter((one) => bytesOn(one) > 0).sort((a, b) => bytesOn(b) - bytesOn(a));
    return peer ? [{ peer, has: succeeds(write(ctx, peer.machine, parcel, bytesOn(peer))) }] : [];
  }
}

/** With its copy in the spool. An image has blobs and unpacked layers, and upstream compresses the blobs to a third. */
async function installedBytes({ artifact, path, sizeBytes }: CachedArtifact): Promise<number> {
  if (artifact.kind !== 'image') return 2 * sizeBytes;
  return ((await isLocallyBuilt(path)) ? 3 : 5) * sizeBytes;
}

const succeeds = (work: Promise<unknown>): Promise<boolean> =>
  work.then(
    () => true,
    () => false,
  );

export const courierOf: (fleet: Fleet) => Pick<Courier, keyof Courier> = memoizeByObject(
  (fleet: Fleet) => new Courier(fleet),
);
