// What a step puts at risk, in the words of a saved plan. Files of earlier runs have these words, so they never change.
import type { AffectedVolume } from '../../plan/affected-volumes.ts';
import type { Irreversible } from '../../plan/irreversible.ts';
import type { PlannedPhase } from '../plan.ts';

const ofVolume = ({ claim, volume, data }: Pick<AffectedVolume, 'claim' | 'volume' | 'data'>): string =>
  `the data of claim ${claim} (${volume}) is ${data}`;

function ofIrreversible({ effect, name, volume, device }: Irreversible): readonly string[] {
  if (volume !== undefined) {
    const data = effect === 'deletes-data' ? 'deleted' : 'orphaned';
    return [ofVolume({ claim: volume.claim, volume: volume.name, data })];
  }
  return [`${effect.replace('-', ' ')} of ${name}`, ...(device === undefined ? [] : [`switches ${name} off`])];
}

/** Without sizes and the names of pods, which change by themselves. */
export function effectsOf({ disruption, volumes = [], declared = [] }: PlannedPhase['steps'][number]): string[] {
  const ofControlPlane = disruption === undefined ? [] : ['interrupts the control plane'];
  return [...new Set([...ofControlPlane, ...volumes.map(ofVolume), ...declared.flatMap(ofIrreversible)])];
}

/** A plan that deletes a volume may leave it behind first. */
export function isAccepted(effect: string, accepted: readonly string[]): boolean {
  return accepted.includes(effect) || accepted.includes(effect.replace(/ is orphaned$/, ' is deleted'));
}
