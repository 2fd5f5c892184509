// A toolbox for engine tests: no machines, an observation that the test decides.

import { RunState } from '../../src/change/plan/run-state.ts';
import type { Toolbox } from '../../src/change/plan/toolbox.ts';
import { createFleet } from '../../src/machines/fleet.ts';
import type { ClusterSpec } from '../../src/spec/types.ts';
import type { Seen } from './observed.ts';

const notUsed = async (): Promise<never> => {
  throw new Error('this tool is not part of the test');
};

/** Tools that fail when used, except `observe`. */
export function makeToolbox(spec: ClusterSpec, observe: () => Seen): Toolbox {
  return {
    fleet: createFleet({ ...spec, machines: [] }, notUsed as never),
    run: new RunState(),
    artifacts: notUsed,
    shared: notUsed,
    kube: notUsed,
    startingKube: notUsed,
    observe: async () => observe(),
    checkQuorumGate: async () => {},
    probe: notUsed,
  };
}
