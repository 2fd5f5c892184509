import { architecturesOf } from '../../artifacts/architectures.ts';
import { requiredArtifacts } from '../../artifacts/catalog.ts';
import { forArchitectures } from '../../artifacts/platform.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Phase, Step } from '../plan/step.ts';
import { lacksSoftware } from '../software/software.ts';

/** Downloads what machines need, and prepares this host for its own machines at the same time. */
export const prepareHost: Phase = {
  id: 'prepare-host',
  title: 'Prepare this host',
  isImplied: 'on-this-host',
  record: async (ctx, { provider, spec }) => provider?.recordSpec?.(ctx, spec),
  precheck: async (ctx, { fleet }) => fleet.provider?.refuseUsedNetwork?.(ctx, fleet.spec),
  plan: (spec, observed) => [...artifactSteps(spec, observed), ...hostSteps(spec, observed)],
};

function artifactSteps(spec: ClusterSpec, observed: Observation): Step[] {
  const isNeeded = spec.machines.some(
    (machine) => observed.machines[machine.name]?.state === 'absent' || lacksSoftware(spec, observed, machine),
  );
  const missing = observed.missingArtifacts;
  if (!isNeeded || missing.length === 0) return [];
  return [
    {
      id: 'artifacts',
      lane: 'artifacts',
      title: `download ${missing.length} ${missing.length === 1 ? 'artifact' : 'artifacts'} (${summary(missing)})`,
      why: 'not in the cache',
      run: async (ctx, tools) => {
        await tools.artifacts(ctx, forArchitectures(requiredArtifacts(spec), architecturesOf(observed.machines)));
      },
    },
  ];
}

function hostSteps(spec: ClusterSpec, observed: Observation): Step[] {
  if (observed.hostPrepared) return [];
  return [
    {
      id: 'host',
      lane: 'host',
      title: `prepare this host: machine image, network ${spec.machineNetwork?.subnet ?? ''}`.trim(),
      why: 'missing, or made for another network or version',
      run: async (ctx, { fleet }) => fleet.provider?.prepareHost(ctx, spec),
    },
  ];
}

function summary(names: readonly string[]): string {
  return names.length <= 4 ? names.join(', ') : `${names.slice(0, 3).join(', ')} and ${names.length - 3} more`;
}
