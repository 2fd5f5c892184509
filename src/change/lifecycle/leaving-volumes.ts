// What becomes of the volumes of a machine that leaves: they move, or the gate for lost data names them.
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../../spec/types.ts';
import { explainDrain } from '../applications/explain-drain.ts';
import type { AffectedVolume } from '../plan/affected-volumes.ts';
import type { Declared } from '../plan/irreversible.ts';
import type { Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { dataDeleted, dataOutOfReach, dataStranded } from '../volumes/lost-data.ts';
import { explainMoves, shownMoves } from '../volumes/move/explain.ts';
import { type MovePlan, namesIn } from '../volumes/move/plan.ts';
import { explainWipe } from '../volumes/removal.ts';
import { moveVolumes } from './move-volumes.ts';
import { modeFor } from './out-of-service.ts';

interface Departure {
  readonly machine: MachineSpec;
  readonly isReplaced?: boolean;
  readonly leaving?: readonly MachineSpec[];
  /** The directories that the wipe deletes. */
  deletes(fleet: Fleet): readonly string[];
  /** Its node can be drained. */
  isAlive(machine: MachineSpec): boolean;
}

interface LeavingVolumes {
  move(ctx: Context, tools: Toolbox): Promise<readonly AffectedVolume[]>;
  /** What the removal of the node strands, if no drain comes first. */
  outOfReach(ctx: Context, tools: Reader): Promise<readonly Declared[]>;
  /** The gate of `ofWipe`, for a wipe that comes before its step. Throws CONFIRMATION_NEEDED. */
  requireGivenUp(ctx: Context, tools: Toolbox): Promise<void>;
  readonly ofDrain: Pick<Step, 'explain' | 'irreversible'>;
  readonly ofWipe: Pick<Step, 'explain' | 'irreversible'>;
}

type Reader = Pick<Toolbox, 'fleet' | 'kube'>;

export function leavingVolumes(spec: ClusterSpec, observed: Observation, departure: Departure): LeavingVolumes {
  const { machine, leaving, isReplaced = false, isAlive } = departure;
  const { name } = machine;
  const view = clusterView(spec, observed);
  const { node, state } = view.machine(name);
  // The volumes of a replaced machine wait on its disk for the new node.
  const isMoving = isAlive(machine) && !isReplaced;
  // Pods without a controller are deleted with their machine anyway.
  const request = { sources: (leaving ?? [machine]).filter(isAlive).map((one) => one.name), force: true };
  const joining = spec.machines.flatMap((one) => (leaving && !view.machine(one.name).node ? one.name : []));
  const shown = async (ctx: Context, tools: Reader): Promise<MovePlan> =>
    isMoving ? shownMoves(ctx, tools, { ...request, joining }, name) : { moves: [], stuck: [] };
  const wipe = async (ctx: Context, tools: Reader, isDue = false) => {
    // The drain reports why the moves are unknown. Until then, every volume counts as staying.
    const plan = isDue ? undefined : await shown(ctx, tools).catch(() => undefined);
    const moved = namesIn(plan?.moves ?? []);
    return { name, node, state, isReplaced, deletes: departure.deletes(tools.fleet), moved };
  };
  const deleted = async (ctx: Context, tools: Reader, isDue: boolean) =>
    isNode(machine) && state !== 'absent' ? dataDeleted(ctx, tools, await wipe(ctx, tools, isDue)) : [];
  return {
    move: async (ctx, tools) => {
      const accept = (stuck: MovePlan['stuck']) => tools.run.evidence.obtain(ctx, dataStranded(stuck));
      const mode = modeFor(spec, observed, machine);
      return isMoving ? moveVolumes(ctx, tools, { ...request, machine, mode, accept }) : [];
    },
    outOfReach: async (ctx, tools) => (isAlive(machine) ? [] : dataOutOfReach(ctx, tools, await wipe(ctx, tools))),
    requireGivenUp: async (ctx, tools) => tools.run.evidence.obtain(ctx, await deleted(ctx, tools, true)),
    ofDrain: {
      explain: async (ctx, tools) => {
        const { moves } = await shown(ctx, tools);
        return [...(await explainMoves(ctx, tools, moves)), ...(await explainDrain(ctx, tools, name, namesIn(moves)))];
      },
      // The step itself plans again, and asks the gate.
      irreversible: async (ctx, tools, isDue) => (isDue ? [] : dataStranded((await shown(ctx, tools)).stuck)),
    },
    ofWipe: {
      explain: async (ctx, tools) => (isNode(machine) ? explainWipe(ctx, tools, await wipe(ctx, tools)) : []),
      irreversible: deleted,
    },
  };
}
