import { scaled } from '../../core/time-factor.ts';
import type { Observation } from '../observe/observed.ts';

/** After a boot, its etcd member, pod network and pods get this long before anything counts as broken. */
const START_MS = 120_000;

export function hasJustStarted({ machines, takenAtMs }: Observation, name: string, unit = 'kubelet.service'): boolean {
  return takenAtMs - (machines[name]?.facts?.units[unit]?.activeSinceMs ?? 0) < scaled(START_MS);
}
