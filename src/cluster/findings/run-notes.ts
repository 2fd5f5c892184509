// What a run in progress means for notes: no advice about what it is changing.

import type { Observation } from '../observed.ts';
import { liveRun } from '../view/run.ts';
import type { Finding } from './finding.ts';
import { machinesOf } from './where.ts';

/** A note stays true during a run, but its fix would race with the run. */
export function notesDuringRun(observed: Observation, notes: readonly Finding[]): readonly Finding[] {
  const run = liveRun(observed);
  if (run === undefined) return notes;
  const isOfRun = (note: Finding) =>
    run.isWhole ||
    (run.hasPlan && /^quorate (up|upgrade)\b/.test(note.command ?? '')) ||
    [...machinesOf(note), ...(note.command?.split(/[ ,]/) ?? [])].some((word) => run.machines.includes(word));
  return notes.flatMap((note) => {
    if (note.isOfRun) return [];
    const { command: _command, kind: _kind, does: _does, ...fact } = note;
    return isOfRun(note) ? fact : note;
  });
}
