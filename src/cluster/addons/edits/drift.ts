// The differences from cluster.yaml that no step of a plan removes.

import type { Note } from '../../findings/views.ts';
import type { Observation } from '../../observed.ts';
import { addedFieldNotes } from './notes.ts';

const OF_MACHINES: readonly Note['id'][] = ['unit-overridden', 'stray-manifest', 'not-in-file'];
const UNCHECKED: readonly Note['id'][] = ['objects-unchecked', 'host-file-unread'];

/** Objects that users are meant to edit do not count, nor do edits that a step overwrites. */
export function countDrift(inspected: Observation, notes: readonly Note[]): number {
  const { edits = [] } = inspected.inspection?.edits ?? {};
  const kept = edits.filter(({ changed, isSeed, method }) => changed.length > 0 && !isSeed && method !== 'pending');
  return kept.length + addedFieldNotes(inspected).length + notes.filter(({ id }) => OF_MACHINES.includes(id)).length;
}

/** True if there may be drift that the plan could not see. */
export function hasUnchecked(notes: readonly Note[]): boolean {
  return notes.some(({ id }) => UNCHECKED.includes(id));
}
