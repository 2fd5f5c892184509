import { volumeExpiry } from '../../node/addons/local-path/volume-expiry.ts';
import { runsThere } from '../../node/component.ts';
import { componentSteps, type FileGroupInput } from '../files/node-groups.ts';
import type { Step } from '../plan/step.ts';

/** Removing the timer deletes no data, so the plan says who has to. */
export function volumeExpirySteps(input: FileGroupInput): readonly Step[] {
  const steps = componentSteps(input, [volumeExpiry]);
  if (runsThere(volumeExpiry, input.spec, input.machine)) return steps;
  const warning = 'deleted volumes that are still kept will not expire; to delete them: quorate volume purge --all';
  return steps.map((step) => ({ ...step, explain: async () => [{ warning }] }));
}
