// A first `up` may be a mistake: the user wanted the cluster whose backups are still there.
import { describeOwners, listArchives } from '../../backup-archive/store.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { RepairPhase, Step, StepDetail } from '../plan/step.ts';

/** In the plan of a new cluster, the first step of the phase also names the backups of earlier clusters. */
export function namingEarlierBackups(phase: RepairPhase): RepairPhase {
  return {
    ...phase,
    plan: (spec, observed, results) => {
      const [first, ...others] = phase.plan(spec, observed, results);
      if (first === undefined) return [];
      if (clusterView(spec, observed).life !== 'new') return [first, ...others];
      const explain: Step['explain'] = async (ctx, tools) => [
        ...((await first.explain?.(ctx, tools)) ?? []),
        ...(await earlierBackups(ctx, tools.fleet, observed)),
      ];
      return [{ ...first, explain }, ...others];
    },
  };
}

async function earlierBackups(ctx: Context, fleet: Fleet, { machines }: Observation): Promise<readonly StepDetail[]> {
  const controlPlanes = fleet.controlPlanes.filter(({ name }) => machines[name]?.state !== 'absent');
  const { archives, problems } = await listArchives(ctx, { ...fleet, controlPlanes });
  const unseen = problems.map(({ place, problem }) => `cannot check ${place} for earlier backups: ${problem}`);
  const found = describeOwners(archives).map(
    ({ text, newest }) =>
      `this plan builds a new, empty cluster. An earlier cluster named ${fleet.spec.name} has left ${text}. They stay. To get that cluster back instead: quorate restore ${newest}`,
  );
  return [...found, ...unseen].map((warning) => ({ warning }));
}
