// Advice for a machine whose address has changed, shared by doctor, plan, up and recover.

import { findByName } from '../../core/per-object.ts';
import { ifPresent } from '../../core/reading.ts';
import type { MachineFacts } from '../../node/facts.ts';
import { cidrContains, parseCidr, parseIPv4 } from '../../spec/cidr.ts';
import { differsIn } from '../../spec/local-differences.ts';
import { type ClusterSpec, controlPlanes, etcdMachines, type MachineSpec } from '../../spec/types.ts';
import { adviceFor, ifManaged } from '../advice.ts';
import type { NextStep } from '../next-step.ts';
import { explainsOn, NEEDS_MEMBER } from './explains.ts';
import type { Situation, SituationRule } from './situations.ts';

/** The addresses that a machine has instead of its address in cluster.yaml; undefined if that address is present. */
export function otherAddresses({ endpoint, networking }: ClusterSpec, facts: MachineFacts): string[] | undefined {
  // Without iproute2, which quorate installs, addresses are unknown.
  if (facts.interface !== '' || (facts.addresses.length === 0 && facts.cluster === undefined)) return undefined;
  const pods = parseCidr(networking.podSubnet);
  const isOfPods = (address: string) => pods !== undefined && cidrContains(pods, parseIPv4(address) ?? 0);
  return facts.addresses.filter((address) => address !== endpoint.vip && !isOfPods(address));
}

function isLastOfKind(spec: ClusterSpec, name: string): boolean {
  return [controlPlanes(spec), etcdMachines(spec)].some((all) => all.length === 1 && all[0]?.name === name);
}

/** Undefined if the machine needs its old address. */
function moveStep(spec: ClusterSpec, name: string): NextStep | undefined {
  if (isLastOfKind(spec, name)) return adviceFor(spec).moveLastMachine;
  return {
    command: `quorate machine replace ${name}`,
    kind: 'repair',
    does: 'removes the machine from the cluster and joins it again',
  };
}

/** The command that rejoins a machine at its new address in cluster.yaml. */
export function rejoinCommand(spec: ClusterSpec, { name }: MachineSpec): NextStep {
  const does = 'shows its interfaces; give the machine its old address again, in cluster.yaml too';
  return (
    moveStep(spec, name) ?? { command: `quorate machine exec ${name} -- ip -brief address`, kind: 'inspect', does }
  );
}

/** For a machine of the cluster that has lost the address in cluster.yaml. */
export function addressFix(spec: ClusterSpec, machine: MachineSpec, [other = 'the new address']: string[]): string {
  const [back, move] = [`give ${machine.name} the address ${machine.address} again`, moveStep(spec, machine.name)];
  return move === undefined ? back : `${back}; or write ${other} into cluster.yaml, then: ${move.command}`;
}

export const changedAddresses: SituationRule = (spec, { machines, kube }) =>
  spec.machines.flatMap((machine): Situation[] => {
    const { name, address } = machine;
    const about = { id: 'address-changed', machine: name, explains: explainsOn([name], NEEDS_MEMBER) } as const;
    const former = findByName(ifPresent(kube)?.record?.machines, name)?.address ?? address;
    if (former !== address && findByName(ifPresent(kube)?.nodes, name) !== undefined) {
      const rejoin = rejoinCommand(spec, machine);
      const found = [`the cluster knows ${name} at ${former}, but cluster.yaml has ${address}`];
      return [
        {
          ...about,
          title: `${name} has a new address`,
          found,
          ...(isLastOfKind(spec, name) ? rejoin : ifManaged(spec, machine.role, rejoin)),
        },
      ];
    }
    const facts = machines[name]?.facts;
    const others =
      facts === undefined || (facts.cluster ?? facts.adopted) === undefined ? undefined : otherAddresses(spec, facts);
    if (others === undefined) return [];
    const found = [`no interface has ${address}; it has ${others.join(', ') || 'none'}`];
    const repair: NextStep = differsIn('power', machine)
      ? {
          command: `quorate machine stop ${name} && quorate machine start ${name}`,
          kind: 'repair',
          does: `reboots the machine with its old address; or write the new address into cluster.yaml, then: ${rejoinCommand(spec, machine).command}`,
        }
      : {
          command: `quorate machine exec ${name} -- ip -brief address`,
          kind: 'inspect',
          does: `shows its interfaces; ${addressFix(spec, machine, others)}`,
        };
    return [{ ...about, title: `${name} has lost its address`, found, ...repair }];
  });
