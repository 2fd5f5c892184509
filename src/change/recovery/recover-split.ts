// `quorate recover split`: stops one side of a split etcd and sets its data aside.
import { describeSide, isRebootstrapped, servingSide, splitSides } from '../../cluster/etcd/split.ts';
import type { SplitSide } from '../../cluster/etcd/types.ts';
import { observe } from '../../cluster/observe/observe.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { type ChangeOptions, type ChangeReport, changeCluster, MACHINES_ONLY } from '../engine/change-cluster.ts';
import { openFleet } from '../open/open-fleet.ts';
import type { Phase, RepairPhase } from '../plan/step.ts';
import { fenceFor } from './fence.ts';
import { holdApi } from './hold-api.ts';
import { type RewindReport, rewindReportOf } from './rewind/phases.ts';
import { keepingRevocations } from './rewind/revocations.ts';

export interface SplitOptions extends ChangeOptions {
  /** Machines whose etcd data is given up. */
  readonly discard: readonly string[];
}

export const KEPT_SIDE_SOURCE = 'the remaining side';

/** Throws USAGE unless `discard` is one side of a split, and changeCluster's errors. */
export function recoverSplit(
  ctx: Context,
  spec: ClusterSpec,
  options: SplitOptions,
): Promise<ChangeReport & RewindReport> {
  return changeCluster(ctx, spec, { ...options, verb: 'recover split' }, async ({ apply }) => {
    const fleet = openFleet(ctx, spec, options);
    const sides = splitSides(await observe(ctx, fleet));
    const side = chosenSide(sides, options.discard);
    const observed = await observe(ctx, fleet, MACHINES_ONLY);
    const members = servingSide(sides ?? [], side)?.machines ?? [];
    const access = { source: KEPT_SIDE_SOURCE, members, witnesses: side.machines };
    const phases = await keepingRevocations(ctx, fleet, observed, access, phasesOf(ctx, side, sides ?? [], observed));
    const { report, results } = await apply({ fleet, observed }, { phases, mode: 'recovery' });
    return { ...report, ...rewindReportOf(results) };
  });
}

/** Kubelets that have used the discarded side get an API without its writes. */
function phasesOf(ctx: Context, side: SplitSide, sides: readonly SplitSide[], observed: Observation): readonly Phase[] {
  const discard = discardPhase(side);
  // An etcd without the cluster's data has no workloads, so the other side's API stays up.
  if (isRebootstrapped(side)) return [discard];
  const kept = servingSide(sides, side);
  if (kept === undefined) {
    const text = `no other side has a leader, so pods that only ${side.machines.join(', ')} knew are not stopped. Reboot their nodes before the API returns. Then revoke again what was revoked during the split: quorate kubeconfig list`;
    ctx.emit('warning', { text, isLeftUndone: true });
    return [discard];
  }
  const api = holdApi({ source: KEPT_SIDE_SOURCE, members: kept.machines }, observed, side.machines);
  // In one phase, so that no kubelet fails over from one side to the other.
  const plan = (spec: ClusterSpec, seen: Observation) => [...discard.plan(spec, seen), ...api.stopSteps(spec, seen)];
  return [{ ...discard, plan }, ...api.rewind, ...api.afterNodes, api.atEnd];
}

/** Throws USAGE. */
export function chosenSide(sides: readonly SplitSide[] | undefined, discard: readonly string[]): SplitSide {
  const hint = 'see what has failed: quorate diagnose';
  if (sides === undefined) throw new QuorateError('USAGE', 'etcd is not split', { hint });
  const side = sides.find(({ machines }) => machines.toSorted().join() === discard.toSorted().join());
  if (side === undefined) {
    const lines = sides.map((one) => `  ${describeSide(one)}`);
    throw new QuorateError('USAGE', [`--discard takes all machines of one side:`, ...lines].join('\n'), { hint });
  }
  const others = sides.filter((other) => other !== side);
  if (isRebootstrapped(side) || !others.every(isRebootstrapped)) return side;
  throw new QuorateError('USAGE', `${side.machines.join(', ')}: no other side has the cluster's data`, { hint });
}

function discardPhase(side: SplitSide): RepairPhase {
  return {
    id: 'discard-side',
    title: 'Stop one side of the split',
    plan: (spec) =>
      spec.machines
        .filter(({ name }) => side.machines.includes(name))
        .map((machine) => ({
          id: `${machine.name}/set-aside`,
          lane: machine.name,
          machine: machine.name,
          title: `stop its ${machine.role === 'etcd' ? '' : 'API server and '}etcd member, and move the data aside`,
          why: describeSide(side),
          run: (ctx, { fleet }) => fenceFor(spec).setAside(ctx, fleet, machine),
        })),
  };
}
