// Data of claims that were made after the backup. No object of the backup leads to it, so it can only be named.
import { surveyCopies } from '../../change/volumes/copies.ts';
import { keptOf } from '../../change/volumes/kept.ts';
import type { Context } from '../../core/context.ts';
import type { Restore } from './planned.ts';
import type { Selected } from './select.ts';

export interface NewerVolume {
  /** `namespace/name` */
  readonly claim: string;
  readonly machine: string;
  readonly keptPath: string;
}

/** Of the selected claims, and of namespaces that are restored as a whole. */
export async function newerVolumes(
  ctx: Context,
  { fleet, takenAt }: Restore,
  selected: readonly Selected[],
): Promise<NewerVolume[]> {
  const of = (id: string) => selected.filter(({ served }) => served.id === id);
  const known = new Set(of('persistentvolumes').map(({ object }) => object.metadata.name));
  const wanted = new Set([
    ...of('namespaces').flatMap(({ object, isNamed }) => (isNamed ? object.metadata.name : [])),
    ...of('persistentvolumeclaims').map(({ object: { metadata } }) => `${metadata.namespace}/${metadata.name}`),
  ]);
  if (wanted.size === 0 || fleet.spec.storage?.keepDeleted === undefined) return [];
  const { copies, problems } = await surveyCopies(ctx, fleet);
  for (const { machine, problem } of problems)
    ctx.emit('warning', { text: `${machine} may have kept volumes that are newer than the backup: ${problem}` });
  return keptOf(copies)
    .filter(({ movedTo }) => movedTo === undefined)
    .filter(({ volume, deletedAt }) => !known.has(volume) && Date.parse(deletedAt) >= Date.parse(takenAt))
    .filter(({ claim }) => wanted.has(claim) || wanted.has(claim.replace(/\/.*/, '')))
    .map(({ claim, machine, keptPath }) => ({ claim, machine, keptPath }));
}
