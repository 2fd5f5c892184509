// Which volumes the removal of a machine, or of a whole cluster, deletes or orphans.

import { connectKube } from '../../cluster/kube/connect.ts';
import type { ObservedNode } from '../../cluster/observed-kube.ts';
import { type ClaimedVolume, isOnNode, readVolumes } from '../../cluster/volumes/volumes.ts';
import type { Context } from '../../core/context.ts';
import { bytes } from '../../core/terminal/format.ts';
import { scaledTimeout } from '../../core/time/time-factor.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { PowerState } from '../../machines/machine.ts';
import { affected, type Listed, shortName, volumeDetail } from '../plan/affected-volumes.ts';
import type { StepDetail } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { incompletePlan } from '../plan/warnings.ts';
import { surveyCopies } from './copies.ts';
import { keptOf } from './kept.ts';
import { findNewestCopy } from './newest.ts';

/** An API server that is down takes half a minute to time out. */
const API_DEADLINE_MS = 8_000;

/** `deletes`: directories, or `/` for the whole disk. */
export function isDeleted({ path = '' }: Listed, deletes: readonly string[]): boolean {
  return deletes.some((directory) => directory === '/' || `${path}/`.startsWith(`${directory}/`));
}

export interface Wipe {
  readonly name: string;
  readonly node: ObservedNode | undefined;
  readonly state: PowerState;
  readonly isReplaced: boolean;
  readonly deletes: readonly string[];
  /** The volumes that have left by then. */
  readonly moved?: readonly string[];
}

export async function explainWipe(
  ctx: Context,
  tools: Pick<Toolbox, 'fleet' | 'kube'>,
  { name, node, state, isReplaced, deletes, moved = [] }: Wipe,
): Promise<readonly StepDetail[]> {
  try {
    const volumes = (await readVolumes(await tools.kube(ctx))).filter(
      (volume) => isOnNode(volume, name, node) && !moved.includes(volume.name),
    );
    const deleted = await findKeptData(ctx, tools.fleet, state === 'absent' ? [] : [name]);
    const details = [...volumes, ...deleted.volumes].map((volume) => {
      if (state === 'absent') return volumeDetail(affected(volume, name, 'lost'));
      if (isDeleted(volume, deletes)) return volumeDetail(affected(volume, name, 'deleted'));
      const kept = affected(volume, name, 'orphaned');
      return isReplaced ? `keeps the data of claim ${shortName(kept)}, if the disk has it` : volumeDetail(kept);
    });
    return [...details, ...(deleted.warning === undefined ? [] : [deleted.warning])];
  } catch (error) {
    return incompletePlan(error, `the volumes on ${name} cannot be listed, and their data may be deleted`);
  }
}

export interface PlacedVolume extends Listed, Pick<ClaimedVolume, 'createdMs'> {
  readonly machine: string | undefined;
}

export interface Inventory {
  readonly volumes: readonly PlacedVolume[];
  /** Set if there may be more. */
  readonly warning?: string;
}

/** The data of deleted claims, which the API does not know. Throws only ABORTED. */
export async function findKeptData(ctx: Context, fleet: Fleet, names?: readonly string[]): Promise<Inventory> {
  if (fleet.spec.storage === undefined) return { volumes: [] };
  const found = await surveyCopies(ctx, fleet, { machines: names, countsBytes: true });
  const deleted = keptOf(found.copies).filter(({ movedTo }) => movedTo === undefined);
  const volumes = deleted.map(({ volume: name, claim, machine, keptPath: path, bytes: used }) => {
    const size = `${used === undefined ? 'unknown size' : bytes(used)}, kept since its deletion`;
    return { name, claim, size, path, machine, createdMs: 0 };
  });
  if (found.problems.length === 0 || fleet.spec.storage.keepDeleted === undefined) return { volumes };
  const unseen = found.problems.map(({ machine }) => machine).sort();
  return { volumes, warning: `deleted volumes that are kept on ${unseen.join(', ')} cannot be listed` };
}

/** From the API. If that is down, the directories of local-path-provisioner. Throws only ABORTED. */
export async function findAllVolumes(ctx: Context, fleet: Fleet): Promise<Inventory> {
  using timeout = scaledTimeout(API_DEADLINE_MS);
  const own = { ...ctx, signal: AbortSignal.any([ctx.signal, timeout.signal]) };
  try {
    const volumes = await readVolumes(await connectKube(own, fleet));
    return { volumes: volumes.map((volume) => ({ ...volume, machine: machineOf(fleet, volume) })) };
  } catch {
    throwIfAborted(ctx);
    const { volumes, unseen } = await findDirectories(ctx, fleet);
    const others = unseen.length === 0 ? '' : `, and not those on ${unseen.join(', ')}`;
    return { volumes, warning: `the API does not respond, so only volumes of local-path can be named${others}` };
  }
}

export function machineOf({ spec }: Fleet, volume: ClaimedVolume): string | undefined {
  return spec.machines.find(({ name }) => isOnNode(volume, name))?.name;
}

/** The directories of local-path-provisioner, also those that a move has set aside. `unseen`: unreachable nodes. */
export async function findDirectories(
  ctx: Context,
  fleet: Fleet,
  names?: readonly string[],
): Promise<{ readonly volumes: readonly PlacedVolume[]; readonly unseen: readonly string[] }> {
  const { copies, problems } = await surveyCopies(ctx, fleet, { machines: names, countsBytes: true });
  const newest = [...Map.groupBy(copies, ({ volume }) => volume)].flatMap(([name, own]) => {
    const verdict = findNewestCopy({ name, isCreatedIfMissing: false }, own, []);
    if (verdict.kind === 'found') return verdict.newest;
    return verdict.kind === 'disputed' ? verdict.rivals : [];
  });
  const volumes = newest
    .filter(({ state }) => state !== 'kept')
    .map(({ volume: name, claim, directory: path, machine, createdMs, bytes: used }) => {
      return {
        name,
        claim,
        size: used === undefined ? 'unknown size' : `${bytes(used)} used`,
        path,
        machine,
        createdMs,
      };
    });
  return { volumes, unseen: problems.map(({ machine }) => machine) };
}
