// Advice for a machine whose address has changed, shared by doctor, plan, up and diagnose.

import { findByName } from '../../../core/per-object.ts';
import { ifPresent } from '../../../core/reading.ts';
import type { MachineFacts } from '../../../node/facts/facts.ts';
import { differsIn } from '../../../spec/local-differences.ts';
import { cidrContains, parseCidr, parseIPv4 } from '../../../spec/network/cidr.ts';
import { isOurs } from '../../../spec/owners.ts';
import { type ClusterSpec, controlPlanes, etcdMachines, type MachineSpec } from '../../../spec/types.ts';
import { adviceFor, ifManaged } from '../../advice/advice.ts';
import { inspectWith, type NextStep, repairWithUp } from '../../advice/next-step.ts';
import type { Check } from '../../findings/condition.ts';
import { broken, type Situation, type SituationRule } from '../../findings/finding.ts';
import type { Observation } from '../../observed.ts';
import { describeMoved, findMove, swappedHosts } from '../../view/moved-hosts.ts';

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

const MOVE = repairWithUp('gives certificates, etcd and all components the new addresses, and keeps all data');

/** Undefined if the machine needs its old address. */
function replaceStep(spec: ClusterSpec, name: string): NextStep | undefined {
  if (isLastOfKind(spec, name)) return adviceFor(spec).moveLastMachine;
  return {
    command: `quorate machine replace ${name}`,
    kind: 'repair',
    does: 'removes the machine from the cluster and joins it again',
  };
}

/** The command that rejoins a machine at its new address in cluster.yaml. */
function rejoinCommand(spec: ClusterSpec, { name }: MachineSpec): NextStep {
  const does = 'shows its interfaces; give the machine its old address again, in cluster.yaml too';
  return (
    replaceStep(spec, name) ?? { command: `quorate machine exec ${name} -- ip -brief address`, kind: 'inspect', does }
  );
}

/** A load balancer has no certificate that proves who it is, and no data to keep. */
function moveStep(spec: ClusterSpec, { name, role }: MachineSpec): NextStep | undefined {
  return isOurs(spec, 'pki') && role !== 'loadbalancer' ? MOVE : replaceStep(spec, name);
}

/** For a refusal of the addresses that these machines have in cluster.yaml. */
export function changedAddressHint(
  spec: ClusterSpec,
  observed: Observation,
  edited: readonly MachineSpec[],
): string | undefined {
  if (edited.length === 0) return undefined;
  if (findMove(spec, observed) !== undefined) return `first move the hosts to their new addresses: ${MOVE.command}`;
  const members = etcdMachines(spec);
  const isMajority = 2 * members.filter((member) => edited.includes(member)).length > members.length;
  const rejoin = `or join it at the new address: ${edited.map((one) => rejoinCommand(spec, one).command).join(' && ')}`;
  if (!isOurs(spec, 'pki')) {
    const undo = 'quorate cannot move the hosts of an adopted cluster: keep the old addresses, in cluster.yaml too';
    return isMajority ? undo : `${undo}; ${rejoin}`;
  }
  const undo = 'undo the edit, or start the same host at the new address';
  return isMajority ? `${undo}; to use other hosts: quorate restore latest` : `${undo}; ${rejoin}`;
}

/** For a machine of the cluster that has lost the address in cluster.yaml. */
export function addressFix(spec: ClusterSpec, machine: MachineSpec, [other = 'the new address']: string[]): string {
  const [back, move] = [`give ${machine.name} the address ${machine.address} again`, moveStep(spec, machine)];
  return move === undefined ? back : `${back}; or write ${other} into cluster.yaml, then: ${move.command}`;
}

/** Every other finding would be a symptom, or name the wrong host. */
const movedCluster: SituationRule = (spec, observed) => {
  const swapped = swappedHosts(spec, observed);
  if (swapped.length > 0) {
    const names = swapped.map(({ machine }) => machine.name);
    return [
      {
        id: 'address-changed',
        title: `cluster.yaml leads to the wrong host for ${names.join(', ')}`,
        found: swapped.map(({ machine, is }) => `${is} has ${machine.address}`),
        layer: 'cluster',
        breaks: 'machines',
        where: { seenOn: names },
        ...inspectWith('quorate plan', 'shows what is left once hosts and cluster.yaml agree'),
      },
    ];
  }
  const move = findMove(spec, observed);
  if (!move?.isWhole) return [];
  const title = 'the control plane has moved to new addresses';
  return [
    {
      id: 'address-changed',
      title,
      found: move.hosts.map(describeMoved),
      layer: 'cluster',
      breaks: 'machines',
      covers: broken('etcd-quorum'),
      ...MOVE,
    },
  ];
};

const changedAddresses: SituationRule = (spec, { machines, kube }) => {
  const moving = findMove(spec, { machines })?.hosts ?? [];
  return spec.machines.flatMap((machine): Situation[] => {
    const { name, address } = machine;
    const about = { id: 'address-changed', where: name, layer: 'host', breaks: 'etcd-members' } as const;
    const host = moving.find((one) => one.machine === machine);
    if (host) return [{ ...about, title: `${name} has a new address`, found: [describeMoved(host)], ...MOVE }];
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
          does: `reboots the machine with its old address; or write the new address into cluster.yaml, then: ${(moveStep(spec, machine) ?? rejoinCommand(spec, machine)).command}`,
        }
      : {
          command: `quorate machine exec ${name} -- ip -brief address`,
          kind: 'inspect',
          does: `shows its interfaces; ${addressFix(spec, machine, others)}`,
        };
    return [{ ...about, title: `${name} has lost its address`, found, ...repair }];
  });
};

export const addressesKept: Check = {
  find: (spec, observed) => [...movedCluster(spec, observed), ...changedAddresses(spec, observed)],
};
