// Gives pods the newest copy of a volume, and clears what a move has left. Only under the operator lock.
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Copy } from './copies.ts';
import { restoreKept } from './kept.ts';
import { type Located, newestOf } from './locate.ts';
import { missingVolumes } from './missing.ts';
import { VolumeCopy } from './move/copy.ts';
import { onSite, type Site } from './move/host.ts';
import { placeOf } from './newest.ts';

const siteOf = (fleet: Fleet, name: string, { machine, path }: Pick<Copy, 'machine' | 'path'>): Site => ({
  host: fleet.machine(machine),
  name,
  path,
});

/** Idempotent. Throws VOLUME_DATA_GONE, VOLUME_NOT_MOVED, COMMAND_FAILED, MACHINE_UNREACHABLE. */
export async function putInPlace(ctx: Context, fleet: Fleet, located: Located): Promise<void> {
  const { volume, home } = located;
  const newest = newestOf(located);
  if (newest === undefined || home === undefined) return;
  const [from, to] = [siteOf(fleet, volume.name, newest), siteOf(fleet, volume.name, home)];
  if (newest.state === 'kept') await restoreKept(ctx, from.host, newest);
  else if (newest.machine !== home.machine) {
    // Only a comparison with the source proves that the target's copy is complete.
    await new VolumeCopy(from, to).lastRound(ctx, () => {});
    await onSite(ctx, to, 'place');
  } else if (newest.state === 'aside') await onSite(ctx, from, 'unhide');
  if ((await missingVolumes(ctx, to.host, [{ ...volume, path: home.path }], 'check')).length > 0)
    throw new QuorateError('VOLUME_DATA_GONE', `${placeOf(newest)} has just been purged or moved`);
}

/**
 * Older copies become kept volumes, and partial ones are deleted. Without a newest copy, all stay. `receiver`: a node
 * that goes on with its partial copy. Returns whether there were any. Throws VOLUME_NOT_MOVED, MACHINE_UNREACHABLE.
 */
export async function clearLeftovers(
  ctx: Context,
  fleet: Fleet,
  located: Located,
  receiver?: string,
): Promise<boolean> {
  const { volume, copies, home } = located;
  const newest = newestOf(located);
  if (newest === undefined || home === undefined) return false;
  const older = copies.filter((one) => one.state === 'aside' && (one !== newest || one.machine !== home.machine));
  const partial = copies.filter(({ state, machine }) => state === 'partial' && machine !== receiver);
  for (const one of older) await onSite(ctx, siteOf(fleet, volume.name, one), 'keep', one.movedTo ?? home.machine);
  for (const one of partial) await onSite(ctx, siteOf(fleet, volume.name, one), 'discard');
  return older.length + partial.length > 0;
}

/** For a volume that no claim uses: a copy that a move has marked as older expires, as after any move. */
export async function expireMoved(ctx: Context, fleet: Fleet, { volume, copies }: Located): Promise<void> {
  for (const { state, movedTo, ...place } of copies)
    if (state === 'aside' && movedTo !== undefined)
      await onSite(ctx, siteOf(fleet, volume.name, place), 'keep', movedTo);
}
