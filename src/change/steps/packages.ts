import type { Observation } from '../../cluster/observe/observed.ts';
import { clusterView } from '../../cluster/view.ts';
import { installPackages, missingPackages } from '../../machines/packages.ts';
import { runsThere } from '../../node/component.ts';
import { nodeBalancer } from '../../node/components/node-balancer.ts';
import { proxyVariables } from '../../node/proxy.ts';
import { balancerHosts, ownBalancerType } from '../../spec/previous-endpoints.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import type { Step } from '../step.ts';

/** Installs missing Debian packages. The image of a new local machine contains them. */
export function packageSteps(spec: ClusterSpec, observed: Observation, machine: MachineSpec): Step[] {
  const { facts } = clusterView(spec, observed).machine(machine.name);
  if (!facts) return [];
  const type = ownBalancerType(spec);
  const isBalancer = balancerHosts(spec).some(({ name }) => name === machine.name);
  const missing = missingPackages(facts, {
    ...(isBalancer ? { balancer: type } : {}),
    hasNodeBalancer: runsThere(nodeBalancer, spec, machine),
    isControlPlane: machine.role === 'control-plane',
    hasBucket: spec.etcd.snapshots.s3 !== undefined,
  });
  if (missing.length === 0) return [];
  const count = `${missing.length} ${missing.length === 1 ? 'package' : 'packages'}`;
  return [
    {
      id: `${machine.name}/packages`,
      lane: machine.name,
      machine: machine.name,
      title: `install ${count} (${missing.join(', ')})`,
      why: 'not installed',
      run: (ctx, { fleet, bundle }) =>
        installPackages(ctx, fleet.machine(machine.name), facts, missing, proxyVariables(spec), bundle),
    },
  ];
}
