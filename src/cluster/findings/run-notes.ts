// What a run means for notes: no advice about what it is changing, and the command that finishes an interrupted one.

import { findByName } from '../../core/per-object.ts';
import { ifPresent } from '../../core/reading.ts';
import type { Observation } from '../observed.ts';
import { interruptedRunOf, type KnownRun, liveRun, runOrigin } from '../view/run.ts';
import type { Finding } from './finding.ts';
import { machinesOf } from './where.ts';

/**
 * The marks that these commands leave on machines say how to finish them, and their lock does not.
 * Example: a second `restore` after the first has finished would discard the writes since.
 */
const REWINDS = ['restore', 'recover quorum', 'recover split'];

/** The command that finishes an interrupted run, if the lock is enough to tell. */
export function commandToFinish({ verb, command }: KnownRun): string | undefined {
  if (REWINDS.includes(verb) || verb.startsWith('node fence')) return undefined;
  return verb === 'drill run' ? 'quorate drill heal' : command;
}

export function interruptedRunNotes(observed: Observation): readonly Finding[] {
  const run = interruptedRunOf(observed);
  const command = run && commandToFinish(run);
  if (run === undefined || command === undefined || isDrainUndone(run, observed)) return [];
  // The new machine or member may already have joined, and would be replaced again.
  const fix = run.verb.endsWith('replace') ? 'quorate up' : command;
  const title = `${run.command} was interrupted (${runOrigin(run)})`;
  return [
    { id: 'run-interrupted', severity: 'risk', title, command: fix, more: 'docs/guides/teams.md#runs-in-progress' },
  ];
}

function isDrainUndone({ verb, machines }: KnownRun, { kube }: Observation): boolean {
  return verb === 'node drain' && machines.every((name) => findByName(ifPresent(kube)?.nodes, name)?.schedulable);
}

/** A note stays true during a run, but its fix would race with the run. */
export function notesDuringRun(observed: Observation, notes: readonly Finding[]): readonly Finding[] {
  const run = liveRun(observed);
  if (run === undefined) return notes;
  const isOfRun = (note: Finding) =>
    run.isWhole ||
    (run.hasPlan && /^quorate (up|upgrade)\b/.test(note.command ?? '')) ||
    [...machinesOf(note), ...(note.command?.split(/[ ,]/) ?? [])].some((word) => run.machines.includes(word));
  return notes.flatMap((note) => {
    if (note.id === 'reboot-unfinished' && (isOfRun(note) || run.verb === 'machine reboot')) return [];
    const { command: _command, kind: _kind, does: _does, ...fact } = note;
    return isOfRun(note) ? fact : note;
  });
}
