import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { isPhaseDue, type Phase, whyUnplanned } from '../plan/step.ts';

/** The phases that a plan has to omit, and why. */
export function unplanned(
  spec: ClusterSpec,
  observed: Observation,
  phases: readonly Phase[],
): readonly { readonly phase: Phase; readonly why: string }[] {
  const isNew = clusterView(spec, observed).life === 'new';
  return phases.flatMap((phase) => {
    const why = isPhaseDue(phase, spec, isNew) ? whyUnplanned(phase, observed) : undefined;
    return why === undefined ? [] : { phase, why };
  });
}
