// `quorate recover split`: stops one side of a split etcd and sets its data aside.
import { describeSide, isRebootstrapped, splitSides } from '../../cluster/etcd/split.ts';
import type { SplitSide } from '../../cluster/etcd/types.ts';
import { observe } from '../../cluster/observe/observe.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { type ChangeOptions, type ChangeReport, changeCluster, MACHINES_ONLY } from '../change-cluster.ts';
import { openFleet } from '../open-fleet.ts';
import type { Phase } from '../step.ts';
import { fenceFor } from './fence.ts';

export interface SplitOptions extends ChangeOptions {
  /** Machines whose etcd data is given up. */
  readonly discard: readonly string[];
}

/** Throws USAGE unless `discard` is one side of a split, and changeCluster's errors. */
export function recoverSplit(ctx: Context, spec: ClusterSpec, options: SplitOptions): Promise<ChangeReport> {
  return changeCluster(ctx, spec, { ...options, verb: 'recover split' }, async ({ apply }) => {
    const fleet = openFleet(ctx, spec, options);
    const side = chosenSide(splitSides(await observe(ctx, fleet)), options.discard);
    const observed = await observe(ctx, fleet, MACHINES_ONLY);
    return (await apply({ fleet, observed }, { phases: [discardPhase(side)], mode: 'recovery' })).report;
  });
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

function discardPhase(side: SplitSide): Phase {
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
