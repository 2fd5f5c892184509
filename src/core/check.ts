// The result of a check, in health, doctor, security, adopt and assess. Each has its own words for it in JSON.

/** Worst first. unknown: it applies, but could not be decided. */
const STATES = ['failed', 'unknown', 'warning', 'ok', 'not-applicable'] as const;
export type CheckState = (typeof STATES)[number];

/** The state of a whole: nothing is fine while a part of it is unknown. */
export function worstOf(states: readonly CheckState[]): CheckState {
  return STATES.find((state) => states.includes(state)) ?? 'not-applicable';
}

/** As health and doctor print a state. */
export interface Published<S extends CheckState> {
  readonly state: Exclude<S, 'unknown' | 'not-applicable'> | 'skipped';
  /** The check applies, but could not be decided. */
  readonly unchecked?: true;
}

export function published<S extends CheckState>(state: S): Published<S> {
  if (state === 'unknown') return { state: 'skipped', unchecked: true };
  return { state: state === 'not-applicable' ? 'skipped' : (state as Published<S>['state']) };
}

export function stateOf({ state, unchecked }: Published<CheckState>): CheckState {
  if (state !== 'skipped') return state;
  return unchecked ? 'unknown' : 'not-applicable';
}
