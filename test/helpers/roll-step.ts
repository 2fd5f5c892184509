import type { FileGroupInput } from '../../src/change/files/node-groups.ts';
import { changeStep } from '../../src/change/lifecycle/change.ts';
import { ownChange } from '../../src/change/own/change.ts';
import type { MachineChange } from '../../src/change/own/machine-change.ts';
import type { Step } from '../../src/change/plan/step.ts';

/** The step that makes this change on a machine that quorate built. */
export function rollStep(input: FileGroupInput, change: MachineChange, lane: string): Step {
  return changeStep(input.spec, input.observed, input.machine, ownChange(input, change), lane);
}
