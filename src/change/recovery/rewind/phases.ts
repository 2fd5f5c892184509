// The one rule for a command that takes the API back in time (ADR 0032): before a kubelet reaches the older API, the
// pods that it lacks have stopped, their volumes are released, and no VolumeAttachment says "attached".

import type { Observation } from '../../../cluster/observed.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import { runScript } from '../../../node/scripts/script.ts';
import { type ClusterSpec, isNode } from '../../../spec/types.ts';
import { type Phase, SERIAL_LANE, type Step, type StepDetail } from '../../plan/step.ts';
import { incompletePlan } from '../../plan/warnings.ts';
import { hasFailed, resetAttachments } from './attachments.ts';
import forgetRevisions from './forget-revisions.sh';
import { type Rewind, rewindGate } from './gate.ts';
import { type Learned, learnedFrom } from './learned.ts';
import { describeMove, findMoves, type MovedVolume } from './moved-volumes.ts';
import {
  describePod,
  isEncrypted,
  keptOn,
  type NodePods,
  newerPods,
  reachableNodes,
  readPodsOfNodes,
  readVolumesOfNodes,
  type StoppedPod,
  stopNewerPods,
} from './newer-pods.ts';
import { noteMoved } from './node-volumes.ts';
import type { OlderApi } from './older-api.ts';
import restartKubelet from './restart-kubelet.sh';
import { awaitConfirmed, detachMoved } from './return-volumes.ts';

/** As `-o json` prints it. */
export interface RewindReport {
  /** Running pods that the older state lacks. */
  readonly stoppedPods: readonly StoppedPod[];
  /** Attached volumes that were on another node than in the older state. */
  readonly movedVolumes: readonly MovedVolume[];
}

export function rewindReportOf(results: readonly unknown[]): RewindReport {
  const { stoppedPods = [], movedVolumes = [] } = learnedFrom(results);
  return { stoppedPods, movedVolumes };
}

/** For the time when etcd has the older state, and no API server runs. */
export function stopNewerPodsPhase(rewind: Rewind): Phase {
  const gate = rewindGate(rewind);
  return {
    id: 'stop-newer-pods',
    title: `Stop the pods that ${rewind.source} lacks`,
    precheck: async (ctx, { fleet }, observed) => void (await readPodsOfNodes(ctx, fleet, staying(rewind, observed))),
    plan: (_spec, all) => {
      const observed = staying(rewind, all);
      const { warnings = [] } = rewind;
      return [
        {
          id: 'pods',
          lane: SERIAL_LANE,
          title: 'stop these pods, unmount their volumes, and have the drivers confirm every attachment',
          why: 'two pods must never write one volume',
          explain: async (ctx, { fleet }) => [
            ...warnings.map((warning) => ({ warning })),
            ...(await namePods(ctx, fleet, observed, rewind).catch((error: unknown) =>
              incompletePlan(
                error,
                `the pods that ${rewind.source} lacks cannot be named yet, but they will be stopped`,
              ),
            )),
          ],
          irreversible: (ctx, { fleet }, isDue) => gate(ctx, fleet, all, isDue),
          run: (ctx, { fleet }) => run(ctx, fleet, observed, rewind),
        },
      ];
    },
  };
}

function staying({ without = [] }: Pick<Rewind, 'without'>, observed: Observation): Observation {
  const machines = Object.entries(observed.machines).filter(([name]) => !without.includes(name));
  return { ...observed, machines: Object.fromEntries(machines) };
}

const membersOf = (fleet: Fleet, { members }: Rewind) => members.map((name) => fleet.machine(name));

async function namePods(ctx: Context, fleet: Fleet, observed: Observation, rewind: Rewind): Promise<StepDetail[]> {
  const nodes = await readPodsOfNodes(ctx, fleet, observed);
  if (nodes.every(({ pods }) => pods.length === 0)) return ['no pod is running'];
  const older = await (rewind.preview ?? rewind.read)(ctx, membersOf(fleet, rewind));
  const newer = nodes.flatMap((node) => newerPods(older, node).map((pod) => ({ pod, node: node.node })));
  if (newer.length === 0) return [`${rewind.source} has every running pod`];
  const warning = `pods are encrypted in etcd, so those of StatefulSets and operators restart even if ${rewind.source} has them`;
  return [
    ...newer.map(({ pod, node }) => describePod(pod, node)).sort(),
    ...(newer.some(({ pod }) => isEncrypted(older, pod)) ? [{ warning }] : []),
  ];
}

async function run(ctx: Context, fleet: Fleet, observed: Observation, rewind: Rewind): Promise<Learned> {
  const members = membersOf(fleet, rewind);
  const older = await rewind.read(ctx, members);
  // A kubelet that starts without an API knows only static pods, so it neither starts nor stops others.
  await mapLimit(reachableNodes(fleet, observed), MACHINES_AT_ONCE, (name) =>
    runScript(ctx, fleet.machine(name), restartKubelet, [], { timeoutMs: RESTART_DEADLINE_MS }),
  );
  const nodes = await readPodsOfNodes(ctx, fleet, observed);
  const movedVolumes = await noteMoves(ctx, rewind, older, nodes);
  const stoppedPods = await stopNewerPods(ctx, older, nodes);
  await resetAttachments(
    ctx,
    members,
    [...older.attachments.values()].filter((one) => !hasFailed(one)),
  );
  const failedAttachments = [...older.attachments].flatMap(([name, one]) => (hasFailed(one) ? name : []));
  return { stoppedPods, movedVolumes, failedAttachments };
}

async function noteMoves(ctx: Context, { source }: Rewind, older: OlderApi, nodes: readonly NodePods[]) {
  const found = findMoves(older, nodes, (node) => keptOn(older, node));
  for (const { name, to } of found.filter(({ isKnown }) => !isKnown))
    ctx.emit('warning', {
      text: `volume ${name} is not in ${source}: it keeps its data, and may stay attached to ${to}`,
    });
  const moves = found.filter(({ isKnown }) => isKnown);
  for (const move of moves) ctx.emit('note', { text: describeMove(move, source) });
  await mapLimit(nodes, MACHINES_AT_ONCE, async ({ machine, node }) => {
    const own = moves.flatMap(({ to, volume }) => (to === node ? volume : []));
    if (own.length > 0) await noteMoved(ctx, machine, own);
  });
  return moves.map(({ name, from, to }): MovedVolume => ({ name, from, to }));
}

const RESTART_DEADLINE_MS = 120_000;

/** For the time when the older API runs. `stamp`: what a later restore or recovery must know about this one. */
export function forgetRevisionsSteps(spec: ClusterSpec, { machines }: Observation, stamp: string): readonly Step[] {
  return spec.machines
    .filter((machine) => isNode(machine) && machines[machine.name]?.facts !== undefined)
    .map(({ name, role }) => ({
      id: `${name}/forget-revisions`,
      lane: name,
      machine: name,
      title: 'restart its kubelet, kube-proxy and pod network',
      why: 'their caches may be ahead of the API',
      run: (ctx, { fleet }) => {
        // The kubelets of control planes have just started.
        const kubelet = role === 'worker' ? 'restart' : 'keep';
        const args = [stamp, kubelet];
        return runScript(ctx, fleet.machine(name), forgetRevisions, args, { timeoutMs: RESTART_DEADLINE_MS });
      },
    }));
}

/** For the time when the kubelets use the older API. */
export function detachMovedPhase(rewind: Pick<Rewind, 'without'> = {}): Phase {
  return {
    id: 'return-moved-volumes',
    title: 'Return the volumes that have moved',
    plan: (_spec, observed) => [
      {
        id: 'attach',
        lane: SERIAL_LANE,
        title: 'detach the volumes that have moved',
        why: 'the storage does not go back in time',
        run: (ctx, tools) =>
          detachMoved(ctx, tools, () => readVolumesOfNodes(ctx, tools.fleet, staying(rewind, observed))),
      },
    ],
  };
}

/** For the end, when the drivers' pods can run. */
export const confirmAttachments: Phase = {
  id: 'confirm-attachments',
  title: 'Check the attached volumes',
  plan: (_spec, { machines }, results = []) => [
    {
      id: 'attachments',
      lane: SERIAL_LANE,
      title: 'wait until the drivers have confirmed every attachment',
      why: 'no pod can mount its volume before that',
      run: (ctx, tools) =>
        awaitConfirmed(
          ctx,
          tools,
          Object.values(machines).flatMap(({ name, facts }) => (facts === undefined ? name : [])),
          learnedFrom(results).failedAttachments ?? [],
        ),
    },
  ],
};
