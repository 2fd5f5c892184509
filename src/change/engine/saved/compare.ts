// Where a plan goes beyond a saved one. Fewer steps are no difference, so that an interrupted run can continue. Pure.
import { findByName } from '../../../core/per-object.ts';
import { isAccepted } from './effects.ts';
import type { SavedPlan, SavedStep } from './file.ts';

export interface Moment {
  /** The run has compared its whole plan under the lock. Later differences are its own work, except manual changes. */
  readonly isRunning: boolean;
  /** The steps, by id, that only finish the work of others. */
  readonly followUps: ReadonlySet<string>;
  /** True if the saved plan creates this machine. For undefined: if it creates the cluster. */
  isBuilt(machine: string | undefined): boolean;
}

/**
 * Compares cluster.yaml and the files that it names. A file that the planning host could not read has no digest, and is
 * not compared here; the step that would write it counts as a new step.
 */
export function inputDifferences(saved: SavedPlan['inputs'], now: SavedPlan['inputs']): readonly string[] {
  const current = new Map(now.map(({ name, digest }) => [name, digest]));
  return [
    ...saved.flatMap(({ name, digest }) => {
      if (!current.has(name)) return `${name} was removed`;
      if (digest === undefined || digest === current.get(name)) return [];
      return `${name} ${current.get(name) === undefined ? 'cannot be read on this host' : 'has changed'}`;
    }),
    ...now.filter(({ name }) => !saved.some((one) => one.name === name)).map(({ name }) => `${name} was added`),
  ];
}

export function stepDifferences(
  saved: readonly SavedStep[],
  now: readonly SavedStep[],
  moment: Moment,
): readonly string[] {
  const byId = Map.groupBy(saved, ({ id }) => id);
  const byMachine = Map.groupBy(saved, ({ machine }) => machine ?? '');
  return now.flatMap((step) => {
    const ofMachine = byMachine.get(step.machine ?? '') ?? [];
    // A follow-up step, such as a wait, needs no saved step of its own if it follows other work of the plan.
    const followsSavedWork = moment.isRunning || (step.machine === undefined ? saved : ofMachine).length > 0;
    if (moment.followUps.has(step.id) && followsSavedWork) return [];
    const place = step.machine === undefined ? '' : `${step.machine}: `;
    return differencesOf(step, byId.get(step.id) ?? [], ofMachine, moment).map((text) => place + text);
  });
}

/** `same`: the saved steps with this step's id. `ofMachine`: the saved steps of its machine. */
function differencesOf(
  step: SavedStep,
  same: readonly SavedStep[],
  ofMachine: readonly SavedStep[],
  { isRunning, isBuilt }: Moment,
): readonly string[] {
  const { title, targets = [], effects } = step;
  const savedTargets = ofMachine.flatMap((one) => one.targets ?? []);
  // The saved plan could not observe a machine that it builds, so it could not list that machine's steps exactly.
  const isNewMachine = isBuilt(step.machine);
  // Files are grouped into steps by what is left to do, so a saved step can come back under another id.
  const hasSavedTargets = targets.length > 0 && targets.every(({ name }) => findByName(savedTargets, name));
  if (same.length === 0 && !isNewMachine && !hasSavedTargets) return [`new step: ${title}`];

  // Once the run has begun, its own earlier steps change files and titles.
  const comparesState = !isRunning && !isNewMachine;
  const allowsNewTargets = isNewMachine || (isRunning && same.some((one) => one.targets === undefined));
  const hasNewTitle = comparesState && targets.length === 0 && !same.some((one) => one.title === title);
  const savedEffects = [...same, ...ofMachine].flatMap((one) => one.effects);
  return [
    ...(hasNewTitle ? [`"${same[0]?.title}" has become "${title}"`] : []),
    ...targets.flatMap((target) => targetDifference(target, savedTargets, { comparesState, allowsNewTargets }) ?? []),
    ...effects.filter((effect) => !isAccepted(effect, savedEffects)).map((effect) => `${title}: now ${effect}`),
  ];
}

type SavedTarget = NonNullable<SavedStep['targets']>[number];

function targetDifference(
  { name, state, byHand }: SavedTarget,
  savedTargets: readonly SavedTarget[],
  { comparesState, allowsNewTargets }: Readonly<Record<'comparesState' | 'allowsNewTargets', boolean>>,
): string | undefined {
  const saved = savedTargets.filter((one) => one.name === name);
  if (byHand !== undefined && !saved.some((one) => one.byHand === byHand))
    return `${name} has been changed by hand since the plan`;
  if (saved.length === 0) return allowsNewTargets ? undefined : `${name} would change too`;
  return comparesState && !saved.some((one) => one.state === state) ? `${name} has changed since the plan` : undefined;
}
