// `quorate recover split`: stops one side of a split etcd and sets its data aside.

import { describeSide, isRebootstrapped, servingSide, splitSides } from '../../cluster/etcd/split.ts';
import type { SplitSide } from '../../cluster/etcd/types.ts';
import { observe } from '../../cluster/observe/observe.ts';
import { unfinishedError } from '../../cluster/view/unfinished-rewind.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { type ChangeOptions, type ChangeReport, changeCluster } from '../engine/change-cluster.ts';
import { MACHINES_ONLY } from '../engine/pass.ts';
import { openFleet } from '../open/open-fleet.ts';
import type { RepairPhase } from '../plan/step.ts';
import type { MarkContent } from '../records/rewind-marks.ts';
import { fenceFor } from './fence.ts';
import { holdApi, interruptedRun } from './hold-api.ts';
import { type RewindReport, rewindReportOf } from './rewind/phases.ts';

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
    const observed = await observe(ctx, fleet, MACHINES_ONLY);
    const interrupted = interruptedRun(observed, 'recover split');
    if (interrupted !== undefined && !isSame(interrupted.leaving, options.discard)) throw unfinishedError(interrupted);
    const { mark, stop } = interrupted
      ? { mark: interrupted, stop: discardPhase(interrupted.leaving, 'the recovery was interrupted') }
      : recoveryOf(splitSides(await observe(ctx, fleet)), options.discard);
    const api =
      mark && (await holdApi(ctx, fleet, observed, { source: KEPT_SIDE_SOURCE, witnesses: mark.leaving, mark, stop }));
    const phases = api ? [...api.phases, api.atEnd] : [stop];
    const { report, results } = await apply({ fleet, observed }, { phases, mode: 'recovery' });
    return { ...report, ...rewindReportOf(results) };
  });
}

const isSame = (some: readonly string[], others: readonly string[]): boolean =>
  some.toSorted().join() === others.toSorted().join();

/**
 * Even a side without the cluster's data has given its clients a cache that the other side knows nothing of. Throws
 * USAGE, ETCD_UNAVAILABLE.
 */
export function recoveryOf(
  sides: readonly SplitSide[] | undefined,
  discard: readonly string[],
): { readonly stop: RepairPhase; readonly mark?: MarkContent } {
  const side = chosenSide(sides, discard);
  const { machines: leaving, revision: seenRevision } = side;
  const stop = discardPhase(leaving, describeSide(side));
  const members = servingSide(sides ?? [], side)?.machines;
  if (members !== undefined)
    return { stop, mark: { verb: 'recover split', stage: 'begun', members, leaving, seenRevision } };
  if (isRebootstrapped(side)) return { stop };
  // Its API would start the pods a second time that only the discarded side knew.
  throw new QuorateError(
    'ETCD_UNAVAILABLE',
    `no side but ${leaving.join(', ')} has a leader, so the newer pods cannot be found and stopped`,
    {
      hint: `start the other members, then run the same command again; if they are lost, switch ${leaving.join(', ')} off and run: quorate diagnose`,
    },
  );
}

/** Throws USAGE. */
export function chosenSide(sides: readonly SplitSide[] | undefined, discard: readonly string[]): SplitSide {
  const hint = 'see what has failed: quorate diagnose';
  if (sides === undefined) throw new QuorateError('USAGE', 'etcd is not split', { hint });
  const side = sides.find(({ machines }) => isSame(machines, discard));
  if (side === undefined) {
    const lines = sides.map((one) => `  ${describeSide(one)}`);
    throw new QuorateError('USAGE', [`--discard takes all machines of one side:`, ...lines].join('\n'), { hint });
  }
  const others = sides.filter((other) => other !== side);
  if (isRebootstrapped(side) || !others.every(isRebootstrapped)) return side;
  throw new QuorateError('USAGE', `${side.machines.join(', ')}: no other side has the cluster's data`, { hint });
}

function discardPhase(names: readonly string[], why: string): RepairPhase {
  return {
    id: 'discard-side',
    title: 'Stop one side of the split',
    plan: (spec) =>
      spec.machines
        .filter(({ name }) => names.includes(name))
        .map((machine) => ({
          id: `${machine.name}/set-aside`,
          lane: machine.name,
          machine: machine.name,
          title: `stop its ${machine.role === 'etcd' ? '' : 'API server and '}etcd member, and move the data aside`,
          why,
          run: (ctx, { fleet }) => fenceFor(spec).setAside(ctx, fleet, machine),
        })),
  };
}
