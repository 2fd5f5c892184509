// What a command that took the API back in time has done to pods and volumes.
import { describeMove } from '../../change/recovery/rewind/moved-volumes.ts';
import type { RewindReport } from '../../change/recovery/rewind/phases.ts';
import { podName } from '../../change/recovery/rewind/runtime-pods.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { count } from '../../core/terminal/format.ts';

const NAMED_PODS = 5;

/** `source`: where the older state came from. */
export function rewindLines({ stoppedPods, movedVolumes }: RewindReport, source: string): readonly string[] {
  const more = stoppedPods.length - NAMED_PODS;
  const names = stoppedPods.slice(0, NAMED_PODS).map(podName).join(', ') + (more > 0 ? ` and ${more} more` : '');
  const stopped = `stopped ${count(stoppedPods.length, 'pod')} that ${source} lacks: ${escapeControlCharacters(names)}`;
  const moves = movedVolumes.map((volume) => describeMove(volume, source));
  return [...(stoppedPods.length === 0 ? [] : [stopped]), ...moves].map((line) => `  ${line}`);
}
