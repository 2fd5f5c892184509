// Selects and purges the kept data of deleted volumes, for `quorate volume`.
import { type Copy, isOfMove, type MachineProblem, surveyCopies } from '../../change/volumes/copies.ts';
import { type KeptVolume, keptOf, purgeKept } from '../../change/volumes/kept.ts';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { retentionSeconds } from '../../spec/syntax.ts';

export interface VolumeFilter {
  readonly namespace?: string;
  readonly machine?: string;
}

export type MovingCopy = Pick<Copy, 'claim' | 'volume' | 'machine' | 'state' | 'directory' | 'bytes' | 'movedTo'>;

export interface KeptList {
  readonly keepDeleted?: string;
  /** Without keepDeleted, nothing expires. */
  readonly volumes: readonly (KeptVolume & { readonly expiresAt?: string })[];
  /** The copies of unfinished moves. They never expire, and a purge leaves them. */
  readonly moving: readonly MovingCopy[];
  readonly problems: readonly MachineProblem[];
}

export interface PurgeReport {
  readonly purged: readonly KeptVolume[];
  readonly problems: readonly MachineProblem[];
}

/** `names`: claims or volumes. Throws MACHINE_NOT_FOUND, and USAGE for a name that no node has. */
export async function selectKept(
  ctx: Context,
  fleet: Fleet,
  { namespace, machine }: VolumeFilter,
  names: readonly string[] = [],
): Promise<KeptList> {
  const machines = machine === undefined ? undefined : [machine];
  const { copies, problems } = await surveyCopies(ctx, fleet, { machines, countsBytes: true });
  const isInNamespace = ({ claim }: Pick<Copy, 'claim'>) =>
    namespace === undefined || claim.startsWith(`${namespace}/`);
  const isNamed = ({ volume, claim }: KeptVolume, name: string): boolean =>
    name === volume || name === claim || `${namespace ?? ''}/${name}` === claim;
  const selected = keptOf(copies)
    .filter(isInNamespace)
    .filter((kept) => names.length === 0 || names.some((name) => isNamed(kept, name)));
  const unknown = names.find((name) => !selected.some((kept) => isNamed(kept, name)));
  if (unknown !== undefined && problems.length === 0)
    throw new QuorateError('USAGE', `no data of "${unknown}" is kept`, { hint: 'run: quorate volume list' });
  const keepDeleted = fleet.spec.storage?.keepDeleted;
  const expiry = ({ deletedAt }: KeptVolume): string | undefined =>
    keepDeleted && new Date(Date.parse(deletedAt) + retentionSeconds(keepDeleted) * 1000).toJSON();
  const volumes = selected.map((kept) => ({ ...kept, expiresAt: expiry(kept) }));
  return { keepDeleted, volumes, moving: movingOf(copies).filter(isInNamespace), problems };
}

function movingOf(copies: readonly Copy[]): readonly MovingCopy[] {
  return copies.filter(isOfMove).map(({ volume, machine, state, directory, bytes, movedTo }) => {
    const claim = copies.find((one) => one.volume === volume && one.claim !== '')?.claim ?? volume;
    return { claim, volume, machine, state, directory, bytes, movedTo };
  });
}

/** One volume that cannot be purged does not hold back the others. */
export async function purgeAll(ctx: Context, fleet: Fleet, list: KeptList): Promise<PurgeReport> {
  const purged: KeptVolume[] = [];
  const problems = [...list.problems];
  for (const kept of list.volumes) {
    const { machine, claim } = kept;
    try {
      if (await purgeKept(ctx, fleet.machine(machine), kept)) purged.push(kept);
      else ctx.emit('note', { text: `the data of ${claim} was restored or purged in the meantime` });
    } catch (error) {
      throwIfAborted(ctx);
      problems.push({ machine, problem: `${claim} was not purged: ${messageOf(error)}` });
    }
  }
  return { purged, problems };
}
