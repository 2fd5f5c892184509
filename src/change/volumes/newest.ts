// The one rule for which copy of a local volume is the newest (ADR 0039). It compares no clocks of different nodes.
import { join } from 'node:path/posix';
import type { ClaimedVolume } from '../../cluster/volumes/volumes.ts';
import { shellJoin } from '../../core/text.ts';
import { MOVED_MARK_NAME } from '../../node/paths.ts';
import type { Copy, MachineProblem } from './copies.ts';

/** How the kubelet creates a missing hostPath directory. The provisioner's have the mode 777. */
const KUBELET_ACCESS = '0:755';

export const RECOVER_COMMAND = 'quorate volume recover';

/** unknown: a node that did not respond may have the newest copy. disputed: nothing says which of `rivals` it is. */
export type Verdict =
  | { readonly kind: 'found'; readonly newest: Copy }
  | { readonly kind: 'unknown'; readonly unseen: readonly MachineProblem[] }
  | { readonly kind: 'disputed'; readonly rivals: readonly Copy[] }
  | { readonly kind: 'gone' };

/** With a pathPattern, claims of one name share a path, and only such a path proves whose directory it is. */
export function namesVolume(path: string, name: string): boolean {
  return path.split(/[/_]/).includes(name);
}

/** `copies`: all of this volume. `unseen`: the nodes that did not respond. Pure. */
export function findNewestCopy(
  volume: Pick<ClaimedVolume, 'name' | 'isCreatedIfMissing'>,
  copies: readonly Copy[],
  unseen: readonly MachineProblem[],
): Verdict {
  // A node receives a copy only while another node has the volume.
  const isReceiving = ({ machine }: Copy) => copies.some((one) => one.state === 'partial' && one.machine === machine);
  const current = copies.filter(({ movedTo }) => movedTo === undefined);
  const aside = current.filter((one) => one.state === 'aside' && !isReceiving(one));
  const kept = lastOfEachNode(current.filter(({ state }) => state === 'kept'));
  const live = current.filter(
    ({ state, path }) => state === 'live' && (kept.length === 0 || namesVolume(path, volume.name)),
  );
  // The live copy may be an empty directory that the kubelet has created while the data was kept or set aside.
  const displaced =
    volume.isCreatedIfMissing && live.some(({ access }) => access === KUBELET_ACCESS)
      ? [...kept, ...aside].filter(({ access }) => access !== KUBELET_ACCESS)
      : [];
  // A volume is used and deleted only where its newest copy is. A source may have missed the end of its move.
  const settled = live.length > 0 ? [...live, ...displaced] : kept;
  if (settled.length === 0 && unseen.length > 0) return { kind: 'unknown', unseen };
  const rivals = settled.length > 0 ? settled : aside;
  const [newest, second] = rivals;
  if (newest === undefined) return { kind: 'gone' };
  return second === undefined ? { kind: 'found', newest } : { kind: 'disputed', rivals };
}

function lastOfEachNode(kept: readonly Copy[]): readonly Copy[] {
  const sorted = kept.toSorted((a, b) => (a.deletedAt ?? '').localeCompare(b.deletedAt ?? ''));
  return [...new Map(sorted.map((one) => [one.machine, one])).values()];
}

export const placeOf = ({ directory, machine }: Copy): string => `${directory} on ${machine}`;

const onNode = ({ machine }: Copy, ...argv: readonly string[]): string =>
  shellJoin(['quorate', 'machine', 'exec', machine, '--', ...argv]);

export interface Obstacle {
  /** Why no pod can have the volume. */
  readonly why: string;
  /** What has to happen before `quorate volume recover` helps. */
  readonly fix: string;
}

export function obstacleOf(verdict: Exclude<Verdict, { kind: 'found' | 'gone' }>): Obstacle {
  if (verdict.kind === 'unknown') {
    const names = verdict.unseen.map(({ machine }) => machine).join(', ');
    return {
      why: `its newest data may be on ${names}, which did not respond (${verdict.unseen[0]?.problem})`,
      fix: `start ${names}, or remove a machine that is lost for good from cluster.yaml`,
    };
  }
  const { rivals } = verdict;
  const commands = rivals.map(moveAway);
  return {
    why: `its newest data may be ${rivals.map(placeOf).join(' or ')}`,
    fix: `stop its pods, compare the copies, and move each that you do not want out of the way: ${commands.join(', or: ')}`,
  };
}

/** The command that renames a copy on its own disk, so that quorate no longer takes it for a volume. */
function moveAway(copy: Copy): string {
  return onNode(copy, 'mv', '-T', copy.directory, join(copy.path, '..', `unwanted-${copy.state}-${copy.volume}`));
}

/** For a volume that is gone: the copies that a move has left, and how to make one count as the newest. */
export function olderCopyTexts(copies: readonly Copy[]): readonly string[] {
  return copies
    .filter(({ state }) => state === 'kept' || state === 'aside')
    .map((one) => {
      const partial = copies.filter(({ state, machine }) => state === 'partial' && machine === one.machine);
      const commands = [
        ...(one.movedTo === undefined ? [] : [onNode(one, 'rm', join(one.directory, '..', MOVED_MARK_NAME))]),
        ...(one.state === 'aside' ? partial.map(moveAway) : []),
      ];
      const before = one.movedTo === undefined ? '' : `, from before its move to ${one.movedTo}`;
      return `${one.machine} has an older copy${before}; to use that: ${commands.join(', and: ')}`;
    });
}
