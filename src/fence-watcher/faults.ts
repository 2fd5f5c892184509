// Finds machines that answer but cannot work (fencing.unhealthy). It reads no clock and no machine itself.
import { formatDuration } from '../core/time/wait.ts';
import { type DiskWrites, describeStall, isFrozenForSnapshot, stalledDisk } from '../node/facts/disk-writes.ts';
import type { UnhealthyLimits } from '../spec/settings/fencing.ts';

/** A disk that was readable this recently, and is not any more, may hang too. */
const LOST_DISK_MS = 600_000;
/** A write that takes this long can make a node NotReady. */
const SLOW_WRITE_MS = 1_000;

export interface Symptoms {
  readonly name: string;
  readonly bootId: string;
  readonly isReady: boolean;
  readonly hasDiskPressure: boolean;
  /** Undefined: unknown. */
  readonly disks?: readonly DiskWrites[];
}

export interface Fault {
  /** disk: the machine cannot shut down. */
  readonly kind: 'disk' | 'not-ready';
  readonly why: string;
  /** For how long it has been beyond its limit. */
  readonly overdueMs: number;
  /** Other nodes that had a fault within the same time. */
  readonly sharedWith: readonly string[];
}

/** Monotonic times of one node. */
interface Times {
  readonly bootId: string;
  readonly watchedSinceMs: number;
  /** When it was last Ready, or only busy, or had a disk that was only full, slow or frozen for a snapshot. */
  excusedMs: number;
  diskReadMs: number;
  suspectMs: number;
}

export class Faults {
  #times = new Map<string, Times>();

  /** All disks may have hung while the API could not be read, so each limit starts again. */
  forget(): void {
    this.#times.clear();
  }

  /** The node's limit for NotReady starts again. */
  excuse(nowMs: number, name: string): void {
    const times = this.#times.get(name);
    if (times !== undefined) times.excusedMs = nowMs;
  }

  /** `nodes`: without those that are cordoned, fenced or shut down. Returns faults that have lasted for their limit. */
  update(nowMs: number, nodes: readonly Symptoms[], limits: UnhealthyLimits): ReadonlyMap<string, Fault> {
    const timed = nodes.map((node) => ({ node, times: this.#advance(nowMs, node) }));
    this.#times = new Map(timed.map(({ node, times }) => [node.name, times]));
    const faults = new Map<string, Fault>();
    for (const { node, times } of timed) {
      const due = dueFault(nowMs, node, times, limits);
      if (due === undefined) continue;
      const { limitMs, ...fault } = due;
      // Machines recover from a shared fault one by one, so recent faults of other nodes count too.
      const others = timed.filter((other) => other.node !== node && nowMs - other.times.suspectMs < limitMs);
      faults.set(node.name, { ...fault, sharedWith: others.map((other) => other.node.name) });
    }
    return faults;
  }

  #advance(nowMs: number, node: Symptoms): Times {
    const { name, bootId, isReady, disks } = node;
    let times = this.#times.get(name);
    if (times?.bootId !== bootId) {
      const suspectMs = times?.suspectMs ?? -Infinity;
      times = { bootId, watchedSinceMs: nowMs, excusedMs: nowMs, diskReadMs: -Infinity, suspectMs };
    }
    if (disks !== undefined) times.diskReadMs = nowMs;
    const isStalled = stalledDisk(disks) !== undefined;
    const isDiskLost = disks === undefined && nowMs - times.diskReadMs < LOST_DISK_MS;
    if (isReady || (hasSlowOrFullDisk(node) && deadDisk(disks) === undefined)) times.excusedMs = nowMs;
    if (!isReady || isStalled || isDiskLost) times.suspectMs = nowMs;
    return times;
  }
}

function hasSlowOrFullDisk({ hasDiskPressure, disks = [] }: Symptoms): boolean {
  const isLate = ({ state, latencyMs }: DiskWrites) => state !== 'ok' || latencyMs >= SLOW_WRITE_MS;
  return hasDiskPressure || disks.some(isLate);
}

function deadDisk(disks: readonly DiskWrites[] = []): DiskWrites | undefined {
  return stalledDisk(disks.filter((disk) => !isFrozenForSnapshot(disk)));
}

function dueFault(
  nowMs: number,
  { disks }: Symptoms,
  { watchedSinceMs, excusedMs }: Times,
  { diskStalledMs = Infinity, notReadyMs = Infinity }: UnhealthyLimits,
): (Omit<Fault, 'sharedWith'> & { readonly limitMs: number }) | undefined {
  const disk = deadDisk(disks);
  const due = (why: string, lastedMs: number, limitMs: number) => {
    const kind = disk === undefined ? ('not-ready' as const) : ('disk' as const);
    return lastedMs < limitMs ? undefined : { kind, why, overdueMs: lastedMs - limitMs, limitMs };
  };
  const ofDisk = disk && due(describeStall(disk), Math.min(disk.stalledMs, nowMs - watchedSinceMs), diskStalledMs);
  return ofDisk ?? due(`NotReady for ${formatDuration(nowMs - excusedMs)}`, nowMs - excusedMs, notReadyMs);
}
