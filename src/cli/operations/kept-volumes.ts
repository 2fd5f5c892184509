// Selects and purges the kept data of deleted volumes, for `quorate volume`.
import { type KeptVolume, listAllKept, type MachineProblem, purgeKept } from '../../change/volumes/kept.ts';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { retentionSeconds } from '../../spec/syntax.ts';

export interface VolumeFilter {
  readonly namespace?: string;
  readonly machine?: string;
}

export interface KeptList {
  readonly keepDeleted?: string;
  /** Without keepDeleted, nothing expires. */
  readonly volumes: readonly (KeptVolume & { readonly expiresAt?: string })[];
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
  const { volumes: all, problems } = await listAllKept(ctx, fleet, machine === undefined ? undefined : [machine]);
  const isNamed = ({ volume, claim }: KeptVolume, name: string): boolean =>
    name === volume || name === claim || `${namespace ?? ''}/${name}` === claim;
  const selected = all
    .filter(({ claim }) => namespace === undefined || claim.startsWith(`${namespace}/`))
    .filter((kept) => names.length === 0 || names.some((name) => isNamed(kept, name)));
  const unknown = names.find((name) => !selected.some((kept) => isNamed(kept, name)));
  if (unknown !== undefined && problems.length === 0)
    throw new QuorateError('USAGE', `no data of "${unknown}" is kept`, { hint: 'run: quorate volume list' });
  const keepDeleted = fleet.spec.storage?.keepDeleted;
  const expiry = ({ deletedAt }: KeptVolume): string | undefined =>
    keepDeleted && new Date(Date.parse(deletedAt) + retentionSeconds(keepDeleted) * 1000).toJSON();
  return { keepDeleted, volumes: selected.map((kept) => ({ ...kept, expiresAt: expiry(kept) })), problems };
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
