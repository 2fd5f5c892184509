// Machines whose clocks disagree, with each other or with this host.

import { MAX_CLOCK_SKEW_MS } from '../../../node/thresholds.ts';
import { type Condition, ok, requireAllMachines } from '../../findings/condition.ts';
import { type Finding, failing } from '../../findings/finding.ts';
import { clocksOf, hostClockProblem } from '../../machines/clocks.ts';
import type { Observation } from '../../observed.ts';

export const clocksAgree: Condition = {
  id: 'clocks',
  title: 'clocks agree',
  find: (_spec, observed) => [
    ...clocksOf(observed)
      .skews.filter(({ skewMs }) => Math.abs(skewMs) > MAX_CLOCK_SKEW_MS)
      .map(({ name, skewMs }) => failing('clocks', `${name} is ${skewMs} ms off`, [name])),
    ...clockNotes(observed),
  ],
  summarize: (spec, observed) => {
    const widest = Math.max(0, ...clocksOf(observed).skews.map(({ skewMs }) => Math.abs(skewMs)));
    return requireAllMachines(spec.machines, observed, ok(`within ${widest} ms`));
  },
};

function clockNotes(observed: Observation): readonly Finding[] {
  const title = hostClockProblem(observed);
  return title === undefined
    ? []
    : [{ id: 'host-clock', severity: 'note', title, more: 'docs/runbooks/clock-skew.md' }];
}
