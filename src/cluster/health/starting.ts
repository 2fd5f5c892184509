import { scaled } from '../../core/time-factor.ts';
import type { Observation } from '../observe/observed.ts';

/** After a boot, its etcd member, pod network and pods get this long before anything counts as broken. */
const START_MS = 120_000;

export function hasJustStarted({ machines, takenAtMs }: Observation, name: string, unit = 'kubelet.service'): boolean {
  return takenAtMs - (machines[name]?.facts?.units[unit]?.activeSinceMs ?? 0) < scaled(START_MS);
}

/** A component that restarts on a running machine is back within this time. */
const RESTART_MS = 45_000;

/** `atMs`: when a component started, stopped or got new files. */
export function isRecent({ takenAtMs }: Observation, atMs: number | undefined): boolean {
  return atMs !== undefined && takenAtMs - atMs < scaled(RESTART_MS);
}
