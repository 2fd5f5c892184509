// Where a plan goes beyond a saved one. Fewer steps are no difference, so that an interrupted run can continue. Pure.
import { isAccepted } from './effects.ts';
import type { SavedPlan, SavedStep } from './file.ts';

export interface Moment {
  /** The whole plan has passed under the lock. From then on, only a change by hand can be somebody else's. */
  readonly isRunning: boolean;
  /** The steps, by id, that only finish the work of others. */
  readonly followUps: ReadonlySet<string>;
  /** The plan builds this machine, and could only predict the steps for it. Undefined stands for the cluster. */
  isBuilt(machine: string | undefined): boolean;
}

/** A file that only this run can read is no difference: a step that writes it is one. */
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
    const near = byMachine.get(step.machine ?? '') ?? [];
    const isAwaited = moment.isRunning || (step.machine === undefined ? saved : near).length > 0;
    if (moment.followUps.has(step.id) && isAwaited) return [];
    const place = step.machine === undefined ? '' : `${step.machine}: `;
    return differencesOf(step, byId.get(step.id) ?? [], near, moment).map((text) => place + text);
  });
}

/** `same`: the saved steps with its id. `near`: those of its machine. */
function differencesOf(
  { machine, title, targets = [], effects }: SavedStep,
  same: readonly SavedStep[],
  near: readonly SavedStep[],
  { isRunning, isBuilt }: Moment,
): readonly string[] {
  const isPredicted = isBuilt(machine);
  const isExact = !isRunning && !isPredicted;
  const known = near.flatMap((one) => one.targets ?? []);
  // Files are merged into steps by what is left to do, so a step can get another id.
  const isRegrouped = targets.length > 0 && targets.every(({ name }) => known.some((one) => one.name === name));
  if (same.length === 0 && !isPredicted && !isRegrouped) return [`new step: ${title}`];
  const isOpen = isPredicted || (isRunning && same.some((one) => one.targets === undefined));
  const ofTargets = targets.flatMap(({ name, state, byHand }) => {
    const before = known.filter((one) => one.name === name);
    if (byHand !== undefined && !before.some((one) => one.byHand === byHand))
      return `${name} has been changed by hand since the plan`;
    if (before.length === 0) return isOpen ? [] : `${name} would change too`;
    return isExact && !before.some((one) => one.state === state) ? `${name} has changed since the plan` : [];
  });
  const isRetitled = isExact && targets.length === 0 && !same.some((one) => one.title === title);
  const accepted = [...same, ...near].flatMap((one) => one.effects);
  return [
    ...(isRetitled ? [`"${same[0]?.title}" has become "${title}"`] : []),
    ...ofTargets,
    ...effects.filter((effect) => !isAccepted(effect, accepted)).map((effect) => `${title}: now ${effect}`),
  ];
}
