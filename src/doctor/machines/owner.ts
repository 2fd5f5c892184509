// Services and addresses that a machine already uses.

import { runsThere } from '../../node/component.ts';
import { containerd } from '../../node/containerd/containerd.ts';
import { differsIn } from '../../spec/local-differences.ts';
import { loadBalancers } from '../../spec/types.ts';
import {
  type MachineCheck,
  type MachineCheckInput,
  type MachineProblem,
  type ReachableMachine,
  reachableMachines,
} from './types.ts';

/** Services that quorate configures, and their directories. */
const CONFIGURATION: Readonly<Record<string, string>> = {
  'containerd.service': '/etc/containerd',
  'haproxy.service': '/etc/haproxy',
  'nginx.service': '/etc/nginx',
  'keepalived.service': '/etc/keepalived',
};

export const servicesCheck: MachineCheck = {
  id: 'machine-services',
  title: 'services that quorate configures are not in use',
  find: ({ spec, observed }) =>
    reachableMachines({ spec, observed }).flatMap(({ machine, facts, isNew }): MachineProblem[] => {
      if (!isNew) return [];
      const isBalancer = loadBalancers(spec).some(({ name }) => name === machine.name);
      const ours = [
        ...(runsThere(containerd, spec, machine) ? ['containerd.service'] : []),
        ...(isBalancer ? ['keepalived.service', `${spec.loadBalancer.type}.service`] : []),
      ];
      const used = ours.filter((unit) => facts.units[unit]?.active);
      if (used.length === 0) return [];
      const names = used.map((unit) => unit.replace('.service', '')).join(', ');
      const paths = used.map((unit) => CONFIGURATION[unit]).join(' ');
      const what = `already runs ${names}; quorate replaces the configuration`;
      return [
        {
          machine: machine.name,
          state: 'warning',
          what,
          fix: { action: `keep a copy: cp -a ${paths} /root/` },
        },
      ];
    }),
};

/** Empty if a machine of the cluster may hold the address, and so would respond. */
export function virtualIpToQuery(
  { spec, observed }: MachineCheckInput,
  { machine }: ReachableMachine,
): readonly string[] {
  const { vip } = spec.endpoint;
  if (vip === undefined || differsIn('checks', machine) || !loadBalancers(spec).includes(machine)) return [];
  const mayBeHeld = Object.values(observed.machines).some(({ facts }) => facts?.addresses.includes(vip) ?? true);
  return mayBeHeld ? [] : [vip];
}

export const virtualIpCheck: MachineCheck = {
  id: 'machine-virtual-ip',
  title: 'the virtual IP is free',
  find: (input) => {
    const { vip } = input.spec.endpoint;
    if (vip === undefined || input.spec.loadBalancer.type === 'external') return [];
    const fix = 'choose a free address of the same network for spec.controlPlaneEndpoint in cluster.yaml';
    return reachableMachines(input).flatMap(({ machine, facts, isNew, queries }): MachineProblem[] => {
      if (isNew && facts.addresses.includes(vip))
        return [{ machine: machine.name, state: 'failed', what: `already has the virtual IP ${vip}`, fix }];
      if (queries?.arp[vip] !== 'responds') return [];
      // Only a warning: a router with proxy ARP responds for free addresses too.
      const what = `gets an ARP response for the virtual IP ${vip} from a device outside the cluster`;
      return [{ machine: machine.name, state: 'warning', what, fix }];
    });
  },
};
