import { readUnisolatedPods, type UnisolatedPods } from '../../../cluster/cilium/open-pods.ts';
import type { Context } from '../../../core/context.ts';
import { count } from '../../../core/terminal/format.ts';
import { deniesByDefault } from '../../../node/addons/cilium/default-deny.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { Phase, StepDetail } from '../../plan/step.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { planWarning } from '../../plan/warnings.ts';
import { policySteps } from '../cluster-objects.ts';

/** Comes after a change of the pod network: no policy can allow pods that still have flannel. */
export const denyByDefault: Phase = {
  id: 'deny-by-default',
  title: 'Deny connections that no policy allows',
  appliesTo: deniesByDefault,
  needs: 'api',
  plan: (spec, observed) => {
    const steps = policySteps(spec, observed);
    if (observed.kube === undefined) return steps;
    const why = 'cluster.yaml has security.networkPolicy';
    return steps.map((step) => ({ ...step, why, explain: (ctx, tools) => explain(ctx, tools, spec) }));
  },
};

function explain(ctx: Context, tools: Pick<Toolbox, 'kube'>, spec: ClusterSpec): Promise<readonly StepDetail[]> {
  return planWarning(
    'the pods without a network policy',
    async () => readUnisolatedPods(await tools.kube(ctx), spec),
    warningOf,
  );
}

function warningOf(open: readonly UnisolatedPods[]): string {
  return [
    'no network policy selects these pods, so they lose all connections except DNS:',
    ...open.map(({ namespace, side, names: [first, ...others] }) => {
      const more = others.length === 0 ? '' : ` (and ${count(others.length, 'other pod')})`;
      return `  ${namespace}: ${first}${more}: ${side}`;
    }),
    'write their policies first, or list their namespace in security.networkPolicy.exemptNamespaces',
  ].join('\n');
}
