// What a change does to users' data, for the plan, the question and the result.
import type { ClaimedVolume } from '../../cluster/volumes/volumes.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { bytes } from '../../core/terminal/format.ts';

export interface AffectedVolume {
  /** `namespace/name` */
  readonly claim: string;
  /** The PersistentVolume's name. */
  readonly volume: string;
  readonly size: string;
  /** Absent for a volume that is not on one machine. */
  readonly machine?: string;
  readonly path?: string;
  /**
   * deleted: by this change. lost: it was gone before. orphaned: it stays, and no pod can use it. unmanaged: pods can
   * use it, and nothing deletes it with its claim. moved: to `target`, with its pods.
   */
  readonly data: 'deleted' | 'lost' | 'orphaned' | 'unmanaged' | 'moved';
  /** The node that a moved volume goes to. */
  readonly target?: string;
  /** What a moved volume takes on its disk. `size` is only what the claim has requested. */
  readonly bytes?: number;
}

export type Listed = Pick<ClaimedVolume, 'name' | 'claim' | 'size' | 'path'>;

export function affected(found: Listed, machine: string | undefined, data: AffectedVolume['data']): AffectedVolume {
  return escapeControlCharacters({
    claim: found.claim,
    volume: found.name,
    size: found.size,
    machine,
    path: found.path,
    data,
  });
}

/** `shop/ledger (1Gi on w1)` */
export function shortName({ claim, size, machine }: AffectedVolume): string {
  return `${claim} (${size}${machine === undefined ? '' : ` on ${machine}`})`;
}

export function describeVolume(volume: AffectedVolume, isDone = false): string {
  const { data, path, machine } = volume;
  const claim = `claim ${shortName(volume)}`;
  const place = machine === undefined ? `in its storage, as ${volume.volume}` : `in ${path ?? volume.volume}`;
  if (data === 'moved')
    return `${isDone ? 'moved' : 'moves'} claim ${volume.claim} (${bytes(volume.bytes ?? 0)}) from ${machine} to ${volume.target}`;
  if (data === 'deleted') return `${isDone ? 'deleted' : 'deletes'} the data of ${claim}`;
  if (data === 'lost') return `the data of ${claim} is lost, so its pods stay Pending`;
  if (data === 'orphaned') return `${isDone ? 'orphaned' : 'orphans'} the data of ${claim}: it stays ${place}`;
  return `${claim} stays usable, but deleting it leaves its data ${place}`;
}

/** For a step's explanation. */
export function volumeDetail(volume: AffectedVolume): { readonly text: string; readonly volume: AffectedVolume } {
  return { text: describeVolume(volume), volume };
}

/** A run may choose another target than its plan. */
export const hasMoved = (result: unknown): boolean => volumesIn([result]).some(({ data }) => data === 'moved');

/** The volumes of steps, or of their results. Each counts once, as the first step names it. */
export function volumesIn(holders: readonly unknown[]): readonly AffectedVolume[] {
  const all = holders.flatMap((one) => (one as { volumes?: readonly AffectedVolume[] } | undefined)?.volumes ?? []);
  const first = new Map<string, AffectedVolume>();
  for (const one of all) if (!first.has(one.volume)) first.set(one.volume, one);
  return [...first.values()];
}
