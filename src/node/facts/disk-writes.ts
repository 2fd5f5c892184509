// Whether a disk takes writes, as the hardware probe has measured it.
import { formatDuration } from '../../core/terminal/format.ts';

export interface DiskWrites {
  /** The first of the cluster's directories on this disk. */
  readonly path: string;
  /**
   * A slow disk is `ok`. hung: it has finished no write for 20 s. failing: it returns I/O errors. frozen: by fsfreeze,
   * as for a snapshot. waiting: the probe's write is late, and nothing shows whether other writes finish.
   */
  readonly state: 'ok' | 'full' | 'hung' | 'failing' | 'read-only' | 'frozen' | 'waiting';
  /** How long it has taken no write, by the machine's monotonic clock. 0 if it is `ok` or `full`. */
  readonly stalledMs: number;
  /** The fastest of the last three synced writes. */
  readonly latencyMs: number;
}

const STALLS: Readonly<Partial<Record<DiskWrites['state'], string>>> = {
  hung: 'hangs',
  failing: 'returns I/O errors',
  'read-only': 'is read-only',
  frozen: 'is frozen',
};

/** The disk that has taken no write for the longest time. Never one that is only full, slow or waiting. */
export function stalledDisk(disks: readonly DiskWrites[] | undefined): DiskWrites | undefined {
  return disks?.filter(({ state }) => state in STALLS).sort((a, b) => b.stalledMs - a.stalledMs)[0];
}

/** After this time, whatever should have thawed a file system has failed. */
const LONGEST_FREEZE_MS = 300_000;

/** Such a disk recovers by itself, and a power cut would spoil the snapshot. */
export function isFrozenForSnapshot({ state, stalledMs }: DiskWrites): boolean {
  return state === 'frozen' && stalledMs < LONGEST_FREEZE_MS;
}

/** `the disk of /var/lib hangs, and has taken no write for 45.0 s` */
export function describeStall({ path, state, stalledMs }: DiskWrites, subject = `the disk of ${path}`): string {
  const duration = stalledMs === 0 ? '' : `, and has taken no write for ${formatDuration(stalledMs)}`;
  return `${subject} ${STALLS[state]}${duration}`;
}
