// What plans say about moves.
import type { KubeClient } from '../../../cluster/kube/client.ts';
import type { Move } from '../../../cluster/volumes/move-progress.ts';
import type { Context } from '../../../core/context.ts';
import { volumeDetail } from '../../plan/affected-volumes.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { type MovePlan, type MoveRequest, planMoves } from './plan.ts';
import { movedVolumes } from './record.ts';
import { missingPrograms } from './transfer.ts';

type Tools = Pick<Toolbox, 'fleet' | 'kube'>;

/** A plan has one client, so its steps share one measurement. A run calls planMoves. */
const plans = new WeakMap<KubeClient, Map<string, Promise<MovePlan>>>();

/** The part of the plan for one source. Throws the errors of planMoves. */
export async function shownMoves(ctx: Context, tools: Tools, request: MoveRequest, source: string): Promise<MovePlan> {
  const kube = await tools.kube(ctx);
  const known = plans.get(kube) ?? new Map<string, Promise<MovePlan>>();
  const key = JSON.stringify(request);
  const planning = known.get(key) ?? planMoves(ctx, tools, request);
  plans.set(kube, known.set(key, planning));
  const { moves, stuck } = await planning;
  return { moves: moves.filter((one) => one.source === source), stuck: stuck.filter((one) => one.source === source) };
}

export async function explainMoves(
  ctx: Context,
  { fleet }: Tools,
  moves: readonly Move[],
): Promise<readonly (string | ReturnType<typeof volumeDetail>)[]> {
  const machines = [...new Set(moves.flatMap(({ source, target }) => [source, target]))];
  // A machine that has yet to join cannot be asked.
  const missing = await Promise.all(
    machines.map((name) => missingPrograms(ctx, fleet.machine(name)).catch(() => ['rsync'])),
  );
  return [
    ...moves.flatMap(movedVolumes).map(volumeDetail),
    ...(moves.length === 0 ? [] : ['the pods of these volumes stay down longer, while their last changes are copied']),
    ...machines.flatMap((name, at) => (missing[at]?.length ? `installs ${missing[at].join(' and ')} on ${name}` : [])),
  ];
}
