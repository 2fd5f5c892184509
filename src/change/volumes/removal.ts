// Which volumes the removal of a machine, or of a whole cluster, deletes or orphans.

import { basename } from 'node:path/posix';
import { connectKube } from '../../cluster/kube/connect.ts';
import type { ObservedNode } from '../../cluster/observed-kube.ts';
import { type ClaimedVolume, isOnNode, readVolumes } from '../../cluster/volumes/volumes.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { bytes } from '../../core/terminal/format.ts';
import { scaledTimeout } from '../../core/time/time-factor.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { PowerState } from '../../machines/machine.ts';
import { renderScript } from '../../node/scripts/script.ts';
import { isNode } from '../../spec/types.ts';
import { affected, type Listed, shortName, volumeDetail } from '../plan/affected-volumes.ts';
import type { StepDetail } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { incompletePlan } from '../plan/warnings.ts';
import { listAllKept } from './kept.ts';
import listVolumes from './list-volumes.sh';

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
  const found = await listAllKept(ctx, fleet, names);
  const deleted = found.volumes.filter(({ movedTo }) => movedTo === undefined);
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
  const timeout = scaledTimeout(API_DEADLINE_MS);
  const own = { ...ctx, signal: AbortSignal.any([ctx.signal, timeout.signal]) };
  try {
    const volumes = await readVolumes(await connectKube(own, fleet));
    return { volumes: volumes.map((volume) => ({ ...volume, machine: machineOf(fleet, volume) })) };
  } catch {
    throwIfAborted(ctx);
    const { volumes, unseen } = await findDirectories(ctx, fleet);
    const others = unseen.length === 0 ? '' : `, and not those on ${unseen.join(', ')}`;
    return { volumes, warning: `the API does not respond, so only volumes of local-path can be named${others}` };
  } finally {
    timeout.end();
  }
}

export function machineOf({ spec }: Fleet, volume: ClaimedVolume): string | undefined {
  return spec.machines.find(({ name }) => isOnNode(volume, name))?.name;
}

/** local-path-provisioner names a directory after its volume, namespace and claim. `unseen`: unreachable nodes. */
export async function findDirectories(
  ctx: Context,
  fleet: Fleet,
  names: readonly string[] = fleet.spec.machines.filter(isNode).map(({ name }) => name),
): Promise<{ readonly volumes: readonly PlacedVolume[]; readonly unseen: readonly string[] }> {
  const argv = ['sh', '-c', renderScript(listVolumes), 'list-volumes'];
  const results = await mapLimit(names, MACHINES_AT_ONCE, (name) =>
    fleet
      .machine(name)
      .exec(ctx, argv)
      .catch(() => undefined),
  );
  throwIfAborted(ctx);
  const volumes = names.flatMap((machine, index) =>
    [...(results[index]?.stdout ?? '').matchAll(/^(\S*)\t(\d*)\t(.+)$/gm)].map(([, created, used, path = '']) => {
      const [name = '', namespace, claim] = basename(path).split('_');
      const size = used ? `${bytes(Number(used) * 1024)} used` : 'unknown size';
      return { name, claim: `${namespace}/${claim}`, size, path, machine, createdMs: Number(created) * 1000 };
    }),
  );
  return { volumes, unseen: names.filter((_name, index) => results[index] === undefined) };
}
