// Reads and writes the record of the moves that have begun.
import { type KubeClient, unlessMissing } from '../../../cluster/kube/client.ts';
import { MOVES, type Move } from '../../../cluster/volumes/move-progress.ts';
import { abbreviateNames } from '../../../core/text.ts';
import { type AffectedVolume, affected } from '../../plan/affected-volumes.ts';
import { stateOf } from './rebind.ts';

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
