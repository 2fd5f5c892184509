// The moves that have begun, so that any operator can finish them.
import * as z from 'zod';
import type { V1PersistentVolume } from '../../../cluster/kube/api-types.ts';
import { type KubeClient, unlessMissing } from '../../../cluster/kube/client.ts';
import { type ProgressMap, progressMap } from '../../../cluster/kube/progress-map.ts';
import { abbreviateNames } from '../../../core/text.ts';
import { type AffectedVolume, affected } from '../../plan/affected-volumes.ts';
import { stateOf } from './rebind.ts';

export interface MovingVolume {
  /** The PersistentVolume's name. */
  readonly name: string;
  /** `namespace/name` */
  readonly claim: string;
  readonly size: string;
  readonly path: string;
  readonly targetPath: string;
  readonly isCreatedIfMissing: boolean;
  /** On the source's disk, when the move was planned. */
  readonly bytes: number;
  readonly inodes: number;
}

/** Volumes that share pods move together. */
export interface Move {
  readonly source: string;
  readonly target: string;
  readonly volumes: readonly MovingVolume[];
  /** The PersistentVolumes for the target. Set once the last copy is verified; the move then only goes forward. */
  readonly replacements?: readonly V1PersistentVolume[];
}

const MOVES_MAP = 'quorate-volume-moves';

const text = z.string();
const volume = z.object({
  name: text,
  claim: text,
  size: text,
  path: text,
  targetPath: text,
  isCreatedIfMissing: z.boolean(),
  bytes: z.number(),
  inodes: z.number(),
});
const schema = z.object({
  at: text,
  source: text,
  target: text,
  volumes: z.array(volume).min(1),
  replacements: z.array(z.looseObject({})).optional(),
});

/** An entry never expires: it may have the only copy of a PersistentVolume. */
const MOVES: ProgressMap<Move & { readonly at: string }> = progressMap(
  MOVES_MAP,
  'the moves of volumes',
  schema,
  Number.POSITIVE_INFINITY,
);

export const keyOf = ({ volumes }: Pick<Move, 'volumes'>): string => volumes[0]?.name ?? '';

/** Without `sources`: all. Throws API_UNREACHABLE, KUBE_FAILED, RECORD_UNREADABLE. */
export async function readMoves(kube: KubeClient, sources?: readonly string[]): Promise<readonly Move[]> {
  const moves = [...(await MOVES.read(kube)).values()].filter(({ source }) => sources?.includes(source) ?? true);
  return Promise.all(
    moves.map(async (move) => ((await hasLostCopy(kube, move)) ? { ...move, replacements: undefined } : move)),
  );
}

/** The target has been removed before any pod could use it, so the source is as new as the copy was. */
async function hasLostCopy(kube: KubeClient, move: Move): Promise<boolean> {
  if (move.replacements === undefined || !(await hasLostTarget(kube, move))) return false;
  return (await Promise.all(move.replacements.map((one) => stateOf(kube, one)))).every((state) => state === 'old');
}

export async function hasLostTarget(kube: KubeClient, { target }: Move): Promise<boolean> {
  return (await unlessMissing(kube.get('Node', { name: target }))) === undefined;
}

export const writeMove = (kube: KubeClient, move: Move): Promise<void> => MOVES.write(kube, { [keyOf(move)]: move });
export const removeMove = (kube: KubeClient, move: Move): Promise<void> => MOVES.remove(kube, keyOf(move));

/** `claim shop/ledger`, `claims shop/data, shop/wal` */
export function claimsText(volumes: readonly { readonly claim: string }[]): string {
  return `claim${volumes.length > 1 ? 's' : ''} ${abbreviateNames(volumes.map(({ claim }) => claim))}`;
}

export function movedVolumes({ source, target, volumes }: Move): readonly AffectedVolume[] {
  return volumes.map((one) => ({ ...affected(one, source, 'moved'), target, bytes: one.bytes }));
}
