// Each machine must be a separate host, with its own address.

import { adviceFor } from '../../cluster/advice/advice.ts';
import { addressFix, otherAddresses } from '../../cluster/health/network/address.ts';
import { findByName } from '../../core/per-object.ts';
import { ifPresent } from '../../core/reading.ts';
import { describeForeign } from '../../machines/foreign.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import type { MachineSpec } from '../../spec/types.ts';
import { type MachineCheck, type MachineProblem, type ReachableMachine, reachableMachines } from './types.ts';

export const identityCheck: MachineCheck = {
  id: 'machine-identity',
  title: 'every machine is a separate host',
  find: (input) => {
    const seen = reachableMachines(input);
    return seen.flatMap((one, index) => {
      const twin = seen.slice(0, index).find((other) => sharesIdentity(one, other));
      return twin === undefined ? [] : [describeTwins(one, twin)];
    });
  },
};

function sharesIdentity({ facts: one }: ReachableMachine, { facts: other }: ReachableMachine): boolean {
  return isSameHost(one, other) || (one.machineId !== '' && one.machineId === other.machineId);
}

/** Containers of one host share its boot id, but not machine id and addresses. */
function isSameHost(one: ReachableMachine['facts'], other: ReachableMachine['facts']): boolean {
  if (one.bootId === '' || one.bootId !== other.bootId || one.machineId !== other.machineId) return false;
  return one.machineId !== '' || one.addresses.join() === other.addresses.join();
}

function describeTwins({ machine, facts }: ReachableMachine, twin: ReachableMachine): MachineProblem {
  const base = { machine: machine.name };
  if (isSameHost(facts, twin.facts)) {
    const what = `is the same host as ${twin.machine.name} (${facts.hostname}, machine-id ${facts.machineId})`;
    return { ...base, state: 'failed', what, fix: `give ${machine.name} another host in cluster.yaml, or remove it` };
  }
  return {
    ...base,
    state: 'warning',
    what: `is a clone of ${twin.machine.name}: both have the machine-id ${facts.machineId}, which DHCP uses`,
    fix: { command: 'rm -f /etc/machine-id /var/lib/dbus/machine-id && systemd-machine-id-setup && reboot' },
  };
}

/** Behind NAT, a machine cannot listen at its public address. */
export const addressCheck: MachineCheck = {
  id: 'machine-address',
  title: 'every machine has its address on an interface',
  find: (input) =>
    reachableMachines(input).flatMap(({ machine, facts, isNew }) => {
      const others = otherAddresses(input.spec, facts);
      if (others === undefined) return address6Problems(machine, facts);
      // The default address of a local machine changes with its role.
      const known = findByName(ifPresent(input.observed.kube)?.nodes, machine.name)?.address;
      const isEdited = known !== undefined && others.includes(known);
      return [
        {
          machine: machine.name,
          state: 'failed',
          what: `has no interface with ${machine.address}; it has ${others.join(', ') || 'none but the virtual IP'}`,
          fix:
            isNew || isEdited
              ? `set the address that the other machines use to reach it: { name: ${machine.name}, address: ${(isEdited ? known : others[0]) ?? 'ADDRESS'}, … }`
              : addressFix(input.spec, machine, others),
        },
      ];
    }),
};

function address6Problems({ name, address6 }: MachineSpec, facts: MachineFacts): readonly MachineProblem[] {
  const { addresses6 = [] } = facts;
  if (address6 === undefined || facts.interface === '' || addresses6.includes(address6)) return [];
  const what = `does not have ${address6} on ${facts.interface}; it has ${addresses6.join(', ') || 'no global IPv6 address'}`;
  const fix = `add the address to the network configuration of ${name}, or correct address6 in cluster.yaml`;
  return [{ machine: name, state: 'failed', what, fix }];
}

/** change/engine/guards/guard.ts refuses such machines, too. */
export const foreignClusterCheck: MachineCheck = {
  id: 'machine-foreign',
  title: 'no machine is part of another cluster',
  find: (input) =>
    reachableMachines(input).flatMap(({ machine: { name }, facts }) => {
      const isOther = facts.cluster !== undefined && facts.cluster !== input.spec.name;
      if (input.observed.wipeForeign?.includes(name) || (!isOther && facts.foreign === undefined)) return [];
      const what = isOther
        ? `is part of cluster ${facts.cluster}`
        : `has data of ${describeForeign(facts.foreign ?? [])}`;
      const wipe = `to delete that cluster's data there: quorate up --wipe-foreign ${name}`;
      const fix = `use another host; ${adviceFor(input.spec).foreignHosts([facts], wipe)}`;
      return [{ machine: name, state: 'failed', what, fix }];
    }),
};
