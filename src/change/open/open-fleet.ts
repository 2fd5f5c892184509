// Turns a specification into machines that can be reached.

import type { BundleOpener } from '../../artifacts/bundle/open.ts';
import { requiredArtifacts } from '../../artifacts/catalog.ts';
import type { Context } from '../../core/context.ts';
import { createDrivers } from '../../machines/drivers.ts';
import { createFleet, type Fleet } from '../../machines/fleet.ts';
import { bakeNodeImage } from '../../machines/local/index.ts';
import type { MachineDriver } from '../../machines/machine.ts';
import { requireLevel } from '../../spec/owners.ts';
import type { ClusterSpec, DriverKind, MachineSpec } from '../../spec/types.ts';

export interface DriverOptions {
  /** For tests; default: machines/drivers.ts. */
  readonly drivers?: (kind: DriverKind) => MachineDriver;
}

export interface FleetOptions extends DriverOptions {
  /** Tried before downloading. */
  readonly bundle?: BundleOpener;
  /** Machines of the cluster that are not in cluster.yaml. */
  readonly leaving?: readonly MachineSpec[];
  /** Machines from which another cluster's data may be deleted. */
  readonly wipeForeign?: readonly string[];
}

/** Contacts no machine yet. */
export function openFleet(ctx: Context, spec: ClusterSpec, options: FleetOptions = {}): Fleet {
  const { bundle } = options;
  if (options.wipeForeign?.length) requireLevel(spec, 'built', '--wipe-foreign', 'on that host, run: kubeadm reset');
  const nodeImage = async () => {
    const { pullArtifacts } = await import('../../artifacts/pull.ts');
    return bakeNodeImage(
      ctx,
      await pullArtifacts(ctx, requiredArtifacts(spec), { bundle, registries: spec.registries }),
    );
  };
  const { drivers = createDrivers({ nodeImage }), leaving, wipeForeign } = options;
  return createFleet(spec, drivers, leaving, wipeForeign);
}
