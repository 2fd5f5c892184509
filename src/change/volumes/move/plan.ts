// Which local volumes leave their nodes, and where each goes. It changes nothing.
import { recordPod } from '../../../assess/collect/pod.ts';
import { readRecording } from '../../../assess/drains.ts';
import { candidatesFor, withItems, withPodsOn, withUnpinned } from '../../../assess/pinned-pods.ts';
import { itemsOf, type RecordedNode, type Recording } from '../../../assess/recording.ts';
import { listOf } from '../../../assess/report/words.ts';
import { type KubeClient, unlessMissing } from '../../../cluster/kube/client.ts';
import type { Move, MovingVolume } from '../../../cluster/volumes/move-progress.ts';
import { type ClaimedVolume, isOnNode, readVolumes } from '../../../cluster/volumes/volumes.ts';
import type { Context } from '../../../core/context.ts';
import { hasCode, messageOf } from '../../../core/errors.ts';
import { escapeControlCharacters } from '../../../core/terminal/escape.ts';
import { firstLine } from '../../../core/text.ts';
import { throwIfAborted } from '../../../core/time/wait.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import { localPath } from '../../../node/addons/local-path/local-path.ts';
import { nodeLabels, nodeTaints } from '../../../node/kubelet/node-labels.ts';
import { isNode } from '../../../spec/types.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { measure, type Usage } from './host.ts';
import { replacementOf, tryRebind } from './rebind.ts';
import { keyOf, readMoves } from './record.ts';
import { type PathFinder, readEviction, readPathFinder, whyNoRoom } from './target-disk.ts';
import { groupVolumes, type VolumeGroup, whyTied } from './users.ts';

const NAMED_NODES = 5;

export interface MoveRequest {
  /** The nodes that are emptied, in order. None of them takes a volume. */
  readonly sources: readonly string[];
  /** Pods without a controller may be deleted. */
  readonly force: boolean;
  /** Machines that join before the moves. */
  readonly joining?: readonly string[];
}

export interface MovePlan {
  /** Those that an earlier run has begun come first. */
  readonly moves: readonly Move[];
  readonly stuck: readonly StuckVolume[];
}

export interface StuckVolume extends Pick<ClaimedVolume, 'name' | 'claim'> {
  readonly source: string;
  /** `claim shop/ledger cannot leave w1: …` */
  readonly text: string;
}

interface Planner extends MoveRequest {
  readonly ctx: Context;
  readonly fleet: Fleet;
  readonly kube: KubeClient;
  readonly all: readonly ClaimedVolume[];
  readonly begun: readonly Move[];
  readonly pathOn: PathFinder;
  readonly moves: Move[];
  /** With the moves so far. */
  recording: Recording;
}

type SourcedGroup = VolumeGroup & { readonly source: string };

/** Throws API_UNREACHABLE, KUBE_FAILED, RECORD_UNREADABLE. */
export async function planMoves(
  ctx: Context,
  tools: Pick<Toolbox, 'fleet' | 'kube'>,
  request: MoveRequest,
): Promise<MovePlan> {
  const kube = await tools.kube(ctx);
  const [all, begun] = await Promise.all([readVolumes(kube), readMoves(kube, request.sources)]);
  const moves = begun.filter(({ replacements }) => replacements !== undefined);
  const open = all.filter(({ name }) => !namesIn(moves).includes(name));
  const groups: SourcedGroup[] = [];
  for (const source of request.sources)
    for (const group of await groupVolumes(kube, await movableOn(kube, open, source)))
      groups.push({ ...group, source });
  if (groups.length === 0) return { moves, stuck: [] };

  const hasBegun = ({ volumes }: VolumeGroup) => volumes.some(({ name }) => namesIn(begun).includes(name));
  const recording = withJoining(await readRecording(ctx, kube), tools.fleet, request.joining);
  const planner = {
    ...request,
    ctx,
    fleet: tools.fleet,
    kube,
    all,
    begun,
    moves,
    recording,
    pathOn: await readPathFinder(kube),
  };
  const stuck = new Map<SourcedGroup, string>();
  let due = [...groups.filter(hasBegun), ...groups.filter((one) => !hasBegun(one))];
  // A pod with an affinity to another pod gets its target only after that other pod has one.
  for (let before = -1; due.length > 0 && moves.length > before; due = [...stuck.keys()]) {
    before = moves.length;
    stuck.clear();
    for (const group of due) {
      const why = await place(planner, group).catch((error: unknown) => reasonOf(ctx, error));
      if (why !== undefined) stuck.set(group, why);
    }
  }
  const describe = ([group, why]: readonly [SourcedGroup, string]): readonly StuckVolume[] => {
    const { source, volumes } = group;
    const undo = hasBegun(group) ? `; to give up its unfinished move: quorate node uncordon ${source}` : '';
    return volumes.map(({ name, claim }) => {
      const text = escapeControlCharacters(`claim ${claim} cannot leave ${source}: ${why}${undo}`);
      return { name, claim, source, text };
    });
  };
  return { moves, stuck: [...stuck].flatMap(describe) };
}

export const namesIn = (moves: readonly Move[]): readonly string[] =>
  moves.flatMap(({ volumes }) => volumes.map(({ name }) => name));

/** Those of local-path-provisioner whose claim outlives its pod. */
export async function movableOn(
  kube: KubeClient,
  all: readonly ClaimedVolume[],
  source: string,
): Promise<ClaimedVolume[]> {
  const ours = all.filter(
    ({ provisioner, phase, path }) => provisioner === localPath.provisioner && phase !== 'Released' && path,
  );
  const node = ours.length === 0 ? undefined : await unlessMissing(kube.get('Node', { name: source }));
  const movable: ClaimedVolume[] = [];
  for (const volume of ours.filter((one) => isOnNode(one, source, { labels: node?.metadata?.labels ?? {} }))) {
    const [namespace = '', name = ''] = volume.claim.split('/');
    const claim = await unlessMissing(kube.get('PersistentVolumeClaim', { namespace, name }));
    const { ownerReferences = [], deletionTimestamp } = claim?.metadata ?? {};
    const endsWithPod = deletionTimestamp !== undefined || ownerReferences.some(({ kind }) => kind === 'Pod');
    if (claim?.spec?.volumeName === volume.name && !endsWithPod) movable.push(volume);
  }
  return movable.sort((a, b) => a.claim.localeCompare(b.claim));
}

/** Adds the machines that have yet to join as nodes of unlimited size. The run plans again once they have joined. */
function withJoining(recording: Recording, { spec }: Fleet, joining: readonly string[] = []): Recording {
  const nodes = itemsOf(recording, 'nodes').filter(({ name }) => !joining.includes(name));
  const resources = itemsOf(recording, 'nodes').flatMap(({ allocatable }) => Object.keys(allocatable));
  const allocatable = Object.fromEntries(resources.map((name) => [name, Number.MAX_SAFE_INTEGER]));
  const system = Object.entries(nodes[0]?.labels ?? {}).filter(([key]) => /^kubernetes\.io\/(os|arch)$/.test(key));
  const added = spec.machines
    .filter((machine) => isNode(machine) && joining.includes(machine.name))
    .map((machine): RecordedNode => {
      const labels = { ...Object.fromEntries(system), 'kubernetes.io/hostname': machine.name, ...nodeLabels(machine) };
      return { name: machine.name, labels, taints: [...nodeTaints(machine)], ready: true, allocatable, addresses: [] };
    });
  return withItems(recording, 'nodes', [...nodes, ...added]);
}

/**
 * Turns the refusal of a machine or a webhook into the reason why a volume cannot move. API_UNREACHABLE is thrown
 * again, because an outage of the API says nothing about the volume.
 */
function reasonOf(ctx: Context, error: unknown): string {
  throwIfAborted(ctx);
  if (hasCode(error, 'API_UNREACHABLE')) throw error;
  return firstLine(messageOf(error));
}

/** The recording in which the group's volumes are free, and its pods exist. */
function withGroup(recording: Recording, { volumes, pods }: VolumeGroup): Recording {
  const imagined = pods.filter(({ metadata }) => metadata?.uid === undefined).flatMap(recordPod);
  const freed = withUnpinned(
    recording,
    volumes.map(({ name }) => name),
  );
  return withItems(freed, 'pods', [...itemsOf(recording, 'pods'), ...imagined]);
}

/** Adds the group's move, or returns why there is none. */
async function place(planner: Planner, group: SourcedGroup): Promise<string | undefined> {
  const { ctx, fleet, moves, sources } = planner;
  const { source } = group;
  const tied = whyTied(group, planner.force);
  if (tied !== undefined) return tied;
  if (!itemsOf(planner.recording, 'nodes').some(({ name, ready }) => name === source && ready))
    return 'the node is not Ready, so its pods cannot be stopped';
  const measured: (ClaimedVolume & Usage)[] = [];
  for (const one of group.volumes)
    measured.push({
      ...one,
      ...(await measure(ctx, { host: fleet.machine(source), name: one.name, path: one.path ?? '' })),
    });

  const recording = withGroup(planner.recording, group);
  const claims = group.volumes.map(({ claim }) => claim);
  const earlier = planner.begun.find((move) => keyOf(move) === group.volumes[0]?.name)?.target;
  const volumesOn = (node: string) =>
    planner.all.filter((one) => isOnNode(one, node)).length +
    namesIn(moves.filter(({ target }) => target === node)).length;
  // Free space changes all the time, and the run should choose what the plan has shown.
  const ranked = [...candidatesFor(recording, claims, sources)].sort(
    (a, b) =>
      Number(b.node === earlier) - Number(a.node === earlier) ||
      a.replicas - b.replicas ||
      volumesOn(a.node) - volumesOn(b.node),
  );
  const reasons: string[] = [];
  for (const { node: target, obstacle } of ranked) {
    const volumes = measured.map(
      ({ name, claim, size, path = '', isCreatedIfMissing, bytes, inodes }): MovingVolume => {
        const targetPath = planner.pathOn(path, source, target) ?? '';
        return { name, claim, size, path, targetPath, isCreatedIfMissing, bytes, inodes };
      },
    );
    const move = { source, target, volumes };
    const why =
      obstacle ?? (await whyUnfit(planner, move).catch((error: unknown) => `cannot take it (${reasonOf(ctx, error)})`));
    if (why === undefined) {
      moves.push(move);
      planner.recording = withPodsOn(recording, claims, target);
      return undefined;
    }
    reasons.push(`${target} ${why}`);
  }
  return reasons.length === 0 ? 'there is no other node' : listOf(reasons, 'and', NAMED_NODES);
}

async function whyUnfit({ ctx, fleet, kube, moves, joining = [] }: Planner, move: Move): Promise<string | undefined> {
  const { target, volumes } = move;
  if (!fleet.spec.machines.some(({ name }) => name === target)) return 'is not in cluster.yaml';
  if (volumes.some(({ targetPath }) => targetPath === '')) return 'has no path in the configuration of local-path';
  const isJoining = joining.includes(target);
  if (isJoining && fleet.provider) return undefined;
  const others = moves.filter((one) => one.target === target).flatMap((one) => one.volumes);
  const eviction = isJoining ? {} : await readEviction(kube, target);
  const lacking = await whyNoRoom(ctx, fleet.machine(target), eviction, volumes, others);
  if (lacking !== undefined || isJoining) return lacking;
  for (const replacement of await readReplacements(kube, move)) await tryRebind(kube, replacement);
  return undefined;
}

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readReplacements(
  kube: KubeClient,
  { target, volumes }: Move,
): Promise<NonNullable<Move['replacements']>> {
  const node = await kube.get('Node', { name: target });
  return Promise.all(
    volumes.map(async ({ name, targetPath }) =>
      replacementOf(await kube.get('PersistentVolume', { name }), node, targetPath),
    ),
  );
}

/** The scheduler's objection to the target as the cluster is now, after a copy that may have taken hours. */
export async function whyUnschedulable(ctx: Context, kube: KubeClient, move: Move): Promise<string | undefined> {
  const recording = withUnpinned(await readRecording(ctx, kube), namesIn([move]));
  const claims = move.volumes.map(({ claim }) => claim);
  const found = candidatesFor(recording, claims, [move.source]).find(({ node }) => node === move.target);
  return found === undefined ? 'is no longer a node' : found.obstacle;
}
