// The machines of every lab: three control planes, and a load balancer in front.

import { hostPort } from '../core/network/host-port.ts';
import { renderClusterYaml } from '../spec/init.ts';
import { parseSpec } from '../spec/load.ts';
import { type ClusterSpec, type MachineSpec, machinesOf } from '../spec/types.ts';
import type { Exercise } from './exercise.ts';

/** Clusters of labs are named after their exercise. */
export function labClusterName({ name }: Pick<Exercise, 'name'>): string {
  return `lab-${name}`;
}

/**
 * The endpoint is the load balancer's own address. quorate sets up nothing on that machine, so the specification calls
 * the load balancer external.
 */
export function labSpec(exercise: Pick<Exercise, 'name'>, subnet: string): ClusterSpec {
  const text = renderClusterYaml({ name: labClusterName(exercise), subnet, workers: 0, loadBalancers: 1 });
  const { applicationFailover: _, services: _addresses, storage: _volumes, ...spec } = parseSpec(text, 'the lab').spec;
  const { address: host } = balancerOf(spec);
  const authority = hostPort(host, spec.endpoint.port);
  return {
    ...spec,
    endpoint: { host, port: spec.endpoint.port, authority, url: `https://${authority}`, vip: host },
    loadBalancer: { type: 'external' },
    machines: spec.machines.map(({ takesWorkloads: _open, eviction: _rules, ...machine }) => machine),
  };
}

export function balancerOf(spec: ClusterSpec): MachineSpec {
  const [balancer] = machinesOf(spec, 'loadbalancer');
  if (balancer === undefined) throw new TypeError(`${spec.name} has no load balancer`);
  return balancer;
}

export function machineOf({ machines }: ClusterSpec, name: string): MachineSpec {
  const machine = machines.find((candidate) => candidate.name === name);
  if (machine === undefined) throw new TypeError(`the lab has no machine ${name}`);
  return machine;
}
