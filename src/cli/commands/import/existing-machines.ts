// Which machines a cluster has, whatever Terraform and cluster.yaml say.

import { observeWithRetries } from '../../../change/open/open-cluster.ts';
import { openFleet } from '../../../change/open/open-fleet.ts';
import type { Observation } from '../../../cluster/observed.ts';
import { clusterView } from '../../../cluster/view/view.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { ifPresent, isPresent } from '../../../core/reading.ts';
import type { ClusterSpec } from '../../../spec/types.ts';

export interface ExistingMachines {
  /** false: no machine has a trace of a cluster. */
  readonly isBuilt: boolean;
  /** True if the machine has a node or an etcd member, or is one of the cluster's load balancers. */
  readonly has: (machine: string) => boolean;
  /** Machines with data of a cluster that another tool has built. */
  readonly foreign?: readonly string[];
  /** True if quorate has set up the machine that currently has this name. */
  readonly isSetUp: (machine: string) => boolean;
}

/** Changes nothing. Throws the errors of existingMachinesOf. */
export async function inspectExistingMachines(ctx: Context, spec: ClusterSpec): Promise<ExistingMachines> {
  return existingMachinesOf(spec, await observeWithRetries(ctx, openFleet(ctx, spec)));
}

/** Throws ETCD_UNAVAILABLE, API_UNREACHABLE and MACHINE_UNREACHABLE, as an unreachable machine may be a member. */
export function existingMachinesOf(spec: ClusterSpec, observed: Observation): ExistingMachines {
  const { life, unseen } = clusterView(spec, observed);
  if (life === 'unknown') {
    const names = unseen.map(({ name }) => name).join(', ');
    throw new QuorateError(
      'MACHINE_UNREACHABLE',
      `${names}: unreachable, so it is unknown whether a cluster runs there`,
      {
        hint: 'a new machine needs a minute to start; to see what is wrong, run: quorate doctor',
      },
    );
  }
  if (life === 'down') {
    throw new QuorateError('ETCD_UNAVAILABLE', `etcd of ${spec.name} is unreachable, so no machine can be removed`, {
      hint: 'run: quorate diagnose; if Terraform has destroyed most control planes, it shows how to continue without them',
    });
  }
  const { etcd, kube, machines } = observed;
  if (life === 'running' && !isPresent(kube)) {
    throw new QuorateError('API_UNREACHABLE', `no API server of ${spec.name} responds, so its nodes are unknown`);
  }
  const names = new Set(
    [...(ifPresent(etcd)?.members ?? []), ...(ifPresent(kube)?.nodes ?? [])].map(({ name }) => name),
  );
  const isSetUp = (machine: string) => machines[machine]?.facts?.cluster === spec.name;
  for (const { name, role } of spec.machines) if (role === 'loadbalancer' && isSetUp(name)) names.add(name);
  return {
    isBuilt: life !== 'new',
    has: (machine) => names.has(machine),
    foreign: Object.values(machines).flatMap(({ name, facts }) => (facts?.foreign === undefined ? [] : [name])),
    isSetUp,
  };
}
