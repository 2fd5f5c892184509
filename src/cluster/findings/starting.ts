import { scaled } from '../../core/time/time-factor.ts';
import type { Observation } from '../observed.ts';
import { alteredFiles } from './machine.ts';

/** After a boot, its etcd member, pod network and pods get this long before anything counts as broken. */
const START_MS = 120_000;

/** True within START_MS of the unit's start. False if a file was just edited by hand: waiting does not undo that. */
export function hasJustStarted(observed: Observation, name: string, unit = 'kubelet.service'): boolean {
  const sinceMs = observed.machines[name]?.facts?.units[unit]?.activeSinceMs ?? 0;
  return observed.takenAtMs - sinceMs < scaled(START_MS) && !wasJustEdited(observed, name);
}

function wasJustEdited({ machines, takenAtMs }: Observation, name: string): boolean {
  const facts = machines[name]?.facts;
  const edited = facts ? alteredFiles(facts, Object.keys(facts.files)) : [];
  return edited.some((path) => takenAtMs - (facts?.files[path]?.mtimeMs ?? 0) < 2 * scaled(START_MS));
}

/** A component that restarts on a running machine is back within this time. */
const RESTART_MS = 45_000;

/** `atMs`: when a component started, stopped or got new files. */
export function isRecent({ takenAtMs }: Observation, atMs: number | undefined): boolean {
  return atMs !== undefined && takenAtMs - atMs < scaled(RESTART_MS);
}
