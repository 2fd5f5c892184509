// A NetworkPolicy changes while the agent that has to enforce it hangs.
import { changePolicy, preparePolicyTestPod } from '../probes/guarded-pod.ts';
import { type Fault, forEachTarget } from './fault.ts';
import { processSignal } from './process.ts';

/**
 * Options: as processSignal. The agent is finally killed, so that its replacement must detect the change. The pod and
 * its policies are deleted with the drill namespace.
 */
export const policyChange: Fault = {
  ...processSignal,
  name: 'policy-change',
  title: (targets, options, fleet) => `${processSignal.title(targets, options, fleet)}, and a NetworkPolicy changes`,
  prepare: async (ctx, tools, fault) => {
    await forEachTarget(fault, ({ name }) => preparePolicyTestPod(ctx, tools, name));
    await processSignal.prepare?.(ctx, tools, fault);
  },
  inject: async (ctx, tools, fault) => {
    await processSignal.inject(ctx, tools, fault);
    await forEachTarget(fault, ({ name }) => processSignal.run(ctx, tools, fault, name, 'replace'));
    await changePolicy(ctx, tools);
  },
};
