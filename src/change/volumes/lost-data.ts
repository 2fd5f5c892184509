// The data that a leaving machine takes with it, as effects for the gate: one for each volume, named after its claim.
import type { KubeClient } from '../../cluster/kube/client.ts';
import { collect } from '../../cluster/kube/pages.ts';
import { type ClaimedVolume, isOnNode, readVolumes, toClaimedVolume } from '../../cluster/volumes/volumes.ts';
import type { Context } from '../../core/context.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Declared } from '../plan/irreversible.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { movableOn, namesIn, type StuckVolume } from './move/plan.ts';
import { readMoves } from './move/record.ts';
import { volumesOnDisk } from './on-disk.ts';
import { isDeleted, type Wipe } from './removal.ts';

type Tools = Pick<Toolbox, 'fleet' | 'kube'>;

/** Stands for the namespace of a PersistentVolume without a claim, as in `kubectl get pv/NAME`. */
const UNCLAIMED = 'pv';

interface Data extends Pick<ClaimedVolume, 'name' | 'claim'> {
  /** Its claim was deleted, and another claim may have that name now. */
  readonly isFormer: boolean;
}

/** `shop/cache`, and `shop/cache@pvc-0b0e7d6c` for the data of a former claim. */
function nameOf({ name, claim, isFormer }: Data): string {
  return isFormer ? `${claim}@${name.replace(/^(pvc-[0-9a-f]{8})-.*/, '$1')}` : claim;
}

function deletes(machine: string, volumes: readonly Data[]): readonly Declared[] {
  return volumes.map((data) => {
    const name = nameOf(data);
    const text = `${machine} has the only copy of the data of ${name}${data.isFormer ? ', a deleted claim' : ''}, and loses it`;
    const volume = { name: data.name, claim: data.claim, machine };
    return escapeControlCharacters({ effect: 'deletes-data', name, text, volume });
  });
}

/** The wipe deletes the only copy of these volumes. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function dataDeleted(ctx: Context, tools: Tools, wipe: Wipe): Promise<readonly Declared[]> {
  const { name: machine, node, moved = [] } = wipe;
  // A host that was unreachable for the plan may respond to the wipe, so its volumes count too.
  const known = (await readAllVolumes(await tools.kube(ctx)))
    .filter((one) => one.path && isOnNode(one, machine, node) && isDeleted(one, wipe.deletes))
    .map((one) => ({ ...one, isFormer: one.phase === 'Released' || one.phase === 'Failed' }));
  const others = (await volumesOnDisk(tools.fleet, machine))
    .filter(({ name }) => !known.some((one) => one.name === name))
    .map((one) => ({ ...one, isFormer: true }));
  const staying = [...known, ...others].filter(({ name }) => !moved.includes(name));
  return deletes(machine, staying);
}

/** For a local machine that is deleted while the API is down. */
export async function diskDeleted(fleet: Fleet, machine: string): Promise<readonly Declared[]> {
  const volumes = (await volumesOnDisk(fleet, machine)).map((one) => ({ ...one, isFormer: one.isKept }));
  return deletes(machine, volumes);
}

/** A PersistentVolume without a claim may have data too: an administrator removes its claimRef to bind it again. */
function readAllVolumes(kube: KubeClient): Promise<readonly ClaimedVolume[]> {
  return collect(kube, 'PersistentVolume', (volume) => {
    const claimRef = volume.spec?.claimRef ?? { namespace: UNCLAIMED, name: volume.metadata?.name };
    return toClaimedVolume({ ...volume, spec: { ...volume.spec, claimRef } }) ?? [];
  });
}

/** For a node that leaves: no pod can use these volumes again. */
export function dataStranded(stuck: readonly StuckVolume[]): readonly Declared[] {
  return stuck.map(({ name, claim, source: machine, text }) =>
    escapeControlCharacters({ effect: 'strands-data', name: claim, text, volume: { name, claim, machine } }),
  );
}

/**
 * For a machine that cannot be drained: the volumes that would otherwise move. It may only have lost its link, or its
 * power during a move. Throws API_UNREACHABLE, KUBE_FAILED, RECORD_UNREADABLE.
 */
export async function dataOutOfReach(ctx: Context, tools: Tools, wipe: Wipe): Promise<readonly Declared[]> {
  const { name: source, state, isReplaced } = wipe;
  const kube = await tools.kube(ctx);
  const moves = await readMoves(kube, [source]);
  const cutShort = moves.filter(({ replacements }) => !replacements).flatMap(({ volumes }) => volumes);
  // A replaced machine keeps its volumes, and a deleted one has lost them already.
  const movable = isReplaced || state === 'absent' ? [] : await movableOn(kube, await readVolumes(kube), source);
  const others = movable.filter((one) => !namesIn(moves).includes(one.name) && !isDeleted(one, wipe.deletes));
  const why = `while ${source} is ${state === 'unreachable' ? state : 'down'}`;
  const stuck = (volumes: readonly Pick<Data, 'name' | 'claim'>[], what: string) =>
    volumes.map(({ name, claim }) => ({ name, claim, source, text: `claim ${claim} cannot ${what} ${why}` }));
  return dataStranded([...stuck(cutShort, 'finish its move'), ...stuck(others, 'move')]);
}
