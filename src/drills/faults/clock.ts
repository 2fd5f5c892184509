// A wrong clock. Machines that share the clock of their host cannot have one.

import { numberOption } from './fault.ts';
import { scriptFault } from './script-fault.ts';
import clockStepScript from './scripts/clock-step.sh';
import clockTick from './scripts/clock-tick.pl';

/** The clock jumps by `seconds`, or runs `percent` faster; both may be negative. */
export const clockStep = scriptFault({
  name: 'clock-step',
  title: (targets, options) => {
    const percent = numberOption(options, 'percent', 0);
    const pace = `runs ${Math.abs(percent)} % too ${percent < 0 ? 'slow' : 'fast'}`;
    return `the clock of ${targets.join(', ')} ${percent === 0 ? `jumps by ${numberOption(options, 'seconds', 0)} s` : pace}`;
  },
  script: clockStepScript,
  variables: (_machine, { options }) => ({
    CLOCK_TICK: clockTick,
    JUMP_SECONDS: numberOption(options, 'seconds', 0),
    PERCENT: numberOption(options, 'percent', 0),
  }),
});
