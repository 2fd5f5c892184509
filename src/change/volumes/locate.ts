// Finds local volumes by their names on all nodes, wherever the API expects them.
import { basename, dirname, join, resolve } from 'node:path/posix';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { readNodes } from '../../cluster/observe/read-kube.ts';
import { type ClaimedVolume, isOnNode, readVolumes } from '../../cluster/volumes/volumes.ts';
import type { Context } from '../../core/context.ts';
import { findByName } from '../../core/per-object.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { localPath } from '../../node/addons/local-path/local-path.ts';
import { type Copy, isOfMove, type MachineProblem, surveyCopies } from './copies.ts';
import { readPossiblePaths } from './move/target-disk.ts';
import { findNewestCopy, namesVolume, type Verdict } from './newest.ts';

export interface Located {
  readonly volume: ClaimedVolume;
  readonly copies: readonly Copy[];
  readonly verdict: Verdict;
  /** The machine of cluster.yaml that the PersistentVolume names. */
  readonly pinnedTo: string | undefined;
  /** Where pods can have the newest copy. Set if that was found. */
  readonly home?: Pick<Copy, 'machine' | 'path'>;
}

export interface Locations {
  /** In the order of the request. */
  readonly volumes: readonly Located[];
  /** Other volumes of which a move has left a copy. */
  readonly others: readonly Located[];
  readonly problems: readonly MachineProblem[];
}

/** Only such volumes are kept and moved. One in the provisioner's shared file system has no node. */
export function isLocalPathVolume({ provisioner, path, pins }: ClaimedVolume): boolean {
  return provisioner === localPath.provisioner && path !== undefined && pins.length > 0;
}

/** `volumes` need not be in the API. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function locateVolumes(
  ctx: Context,
  fleet: Fleet,
  kube: KubeClient,
  volumes: readonly ClaimedVolume[],
  unreachable: readonly string[] = [],
): Promise<Locations> {
  const [present, nodes, possible] = await Promise.all([readVolumes(kube), readNodes(kube), readPossiblePaths(kube)]);
  const pathsOf = ({ path }: ClaimedVolume) => (path === undefined ? [] : possible(resolve('/', path)));
  const { copies: all, problems } = await surveyCopies(ctx, fleet, { paths: volumes.flatMap(pathsOf), unreachable });
  const isOn = (volume: ClaimedVolume, machine: string) => isOnNode(volume, machine, findByName(nodes, machine));
  const byName = Map.groupBy(all, ({ volume }) => volume);

  const locate = (volume: ClaimedVolume): Located => {
    const named = byName.get(volume.name) ?? [];
    const hasMoved = named.some((one) => isOfMove(one) || one.movedTo !== undefined);
    const isTaken = ({ machine, path }: Copy) =>
      present.some((one) => one.name !== volume.name && one.path === path && isOn(one, machine));
    const byPath = all
      .filter((one) => one.state === 'live' && one.volume !== volume.name && pathsOf(volume).includes(one.path))
      .filter(
        (one) => namesVolume(one.path, volume.name) || ((hasMoved || isOn(volume, one.machine)) && !isTaken(one)),
      );
    const pinnedTo = fleet.spec.machines.find(({ name }) => isOn(volume, name))?.name;
    const copies = distinct([...named, ...byPath.map((one) => ({ ...one, volume: volume.name }))], pinnedTo);
    return { volume, copies, verdict: findNewestCopy(volume, copies, problems), pinnedTo };
  };

  const others = [...byName].flatMap(([name, copies]) =>
    copies.some(isOfMove) && findByName(volumes, name) === undefined ? describedBy(name, copies) : [],
  );
  const located = [...volumes, ...others].map(locate).map((one, _, each) => ({ ...one, home: homeOf(one, each) }));
  return { volumes: located.slice(0, volumes.length), others: located.slice(volumes.length), problems };
}

/** Nodes that mount one file system all report its directories. */
function distinct(copies: readonly Copy[], pinnedTo: string | undefined): readonly Copy[] {
  const idOf = ({ directory, inode, createdMs }: Copy) => `${inode} ${createdMs} ${directory}`;
  const own = copies.filter(({ machine }) => machine === pinnedTo).map(idOf);
  return copies.filter((one) => one.machine === pinnedTo || !own.includes(idOf(one)));
}

function describedBy(name: string, copies: readonly Copy[]): ClaimedVolume {
  const { claim = name, path } = copies.find(({ state }) => state !== 'partial') ?? {};
  // The volume's hostPath type is unknown, so the kubelet may have created an empty directory for it.
  return { name, claim, path, size: 'unknown size', pins: [], isCreatedIfMissing: true, createdMs: 0 };
}

/** A move places its volumes one by one. If it was killed in between, the rest follow, because they share a pod. */
function homeOf({ verdict, copies }: Located, all: readonly Located[]): Located['home'] {
  if (verdict.kind !== 'found') return undefined;
  const { state, machine: source, path } = verdict.newest;
  const hasArrived = (target: string) => (other: Located) =>
    other.copies.some((one) => one.state === 'live' && one.machine === target) &&
    other.copies.some((one) => one.state === 'aside' && one.machine === source);
  const partial = copies.find((one) => one.state === 'partial' && all.some(hasArrived(one.machine)));
  if (state !== 'aside' || partial === undefined) return { machine: source, path };
  return { machine: partial.machine, path: join(dirname(partial.path), basename(path)) };
}

export const newestOf = ({ verdict }: Located): Copy | undefined =>
  verdict.kind === 'found' ? verdict.newest : undefined;

/** The PersistentVolume has to be replaced before a pod can have the newest copy. */
export function hasOtherHome({ home, pinnedTo, volume }: Located): boolean {
  return home !== undefined && (home.machine !== pinnedTo || home.path !== resolve('/', volume.path ?? ''));
}
