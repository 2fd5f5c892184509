// The backend of a cluster that quorate built.
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { QuorateError } from '../../core/errors.ts';
import { CATALOGUE } from '../../node/catalogue.ts';
import { sharedPathsOf } from '../../pki/shared.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import type { Backend } from '../lifecycle/backend.ts';
import { isChanging, pendingChange } from './change.ts';
import { wipeMachine } from './wipe-machine.ts';

export const ownBackend: Backend = {
  isChanging,
  changeOf: pendingChange,
  beforeRetiring: (spec, observed, machine) => {
    refuseLosingLastCaCopy(spec, observed, machine);
    return [];
  },
  refuseLastKeys: async (_ctx, _fleet, spec, observed, machine) => refuseLosingLastCaCopy(spec, observed, machine),
  wipe: {
    title: 'wipe the cluster from the machine',
    deletes: ({ provider }) => (provider ? ['/'] : CATALOGUE.flatMap(({ data = [] }) => data)),
    run: (ctx, fleet, _spec, _observed, machine) => wipeMachine(ctx, fleet, machine),
  },
};

/** Without the cluster's keys, encrypted Secrets are lost. Throws PKI_LAST_COPY. */
export function refuseLosingLastCaCopy(spec: ClusterSpec, observed: Observation, machine: MachineSpec): void {
  const exists = observed.machines[machine.name]?.state !== 'absent';
  if (!exists || clusterView(spec, observed).life === 'new') return;
  const others = spec.machines.filter(({ name }) => name !== machine.name);
  const missing = sharedPathsOf(spec, machine).filter(
    (path) => !others.some(({ name }) => observed.machines[name]?.facts?.files[path] !== undefined),
  );
  if (missing.length === 0) return;
  throw new QuorateError('PKI_LAST_COPY', `no other reachable machine has ${missing.join(', ')}`, {
    data: { machine: machine.name, paths: missing },
  });
}
