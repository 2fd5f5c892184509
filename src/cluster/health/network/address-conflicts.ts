// An address of the cluster that has a second owner: one of its own machines, or another device.

import { count } from '../../../core/terminal/format.ts';
import { METALLB_NAMESPACE } from '../../../node/addons/metallb/metallb.ts';
import { type ClusterSpec, loadBalancers } from '../../../spec/types.ts';
import { inspectWith, type NextStep, onMachine, repairWith } from '../../advice/next-step.ts';
import { type Condition, NOT_CHECKED, notApplicable, ok, unknown } from '../../findings/condition.ts';
import type { Situation } from '../../findings/finding.ts';
import { type ClusterAddress, fixedAddresses, type SharedAddress } from '../../observe/address-owners.ts';
import type { Observation } from '../../observed.ts';

interface Conflict extends SharedAddress {
  /** Machines that have the address on an interface, and should not. */
  readonly strays: readonly string[];
}

function conflictsOf(spec: ClusterSpec, observed: Observation): readonly Conflict[] {
  const probed = observed.inspection?.addresses?.shared ?? [];
  const others = fixedAddresses(spec)
    .filter(({ address }) => !probed.some((one) => one.address === address))
    .map((one): SharedAddress => ({ ...one, machines: [], devices: [] }));
  return [...probed, ...others].flatMap((one) => {
    const strays = strayHolders(spec, observed, one);
    // Two VRRP masters are a fault of the path between them, which the condition `vip` reports.
    const isAnnouncedTwice = one.of !== 'endpoint' && one.machines.length > 1;
    return strays.length + one.devices.length > 0 || isAnnouncedTwice ? { ...one, strays } : [];
  });
}

function strayHolders(spec: ClusterSpec, { machines }: Observation, shared: SharedAddress): readonly string[] {
  const { address, of } = shared;
  // A machine that lacks its own address may be reachable only at this one.
  const holders = spec.machines.flatMap(({ name, address: own }) => {
    const addresses = machines[name]?.facts?.addresses ?? [];
    return own !== address && addresses.includes(address) && addresses.includes(own) ? name : [];
  });
  if (of === 'machine') return holders;
  // kube-proxy in IPVS mode gives every node the addresses of all Services.
  if (of === 'service') return shared.machines.every((name) => holders.includes(name)) ? [] : holders;
  const stateOn = (name: string) => machines[name]?.facts?.vrrpStates?.[address];
  if (!holders.some((name) => stateOn(name) === 'MASTER')) return [];
  const isVrrpPeer = (name: string) =>
    loadBalancers(spec).some((one) => one.name === name) && machines[name]?.facts?.units['keepalived.service']?.active;
  return holders.filter((name) => (stateOn(name) === undefined ? !isVrrpPeer(name) : stateOn(name) !== 'MASTER'));
}

function titleOf({ of, name, address }: ClusterAddress): string {
  const what = {
    endpoint: 'the virtual IP',
    machine: `the address of ${name}`,
    service: `the address of Service ${name}`,
  };
  return `${what[of]}, ${address}, has a second owner`;
}

function evidenceFor({ of, strays, machines, devices }: Conflict): readonly string[] {
  const responders = [...machines, ...devices.map((mac) => `the device with the MAC address ${mac}`)];
  const although = of === 'endpoint' ? ', although keepalived has elected another machine' : '';
  return [
    ...strays.map((name) => `${name} has it on an interface${although}`),
    ...(responders.length === 0 ? [] : [`${responders.join(' and ')} respond to ARP requests for it`]),
  ];
}

function nextStep({ of, name = '', address, strays, devices }: Conflict): NextStep {
  if (strays.length > 0)
    return repairWith(
      strays.map((stray) => onMachine(stray, 'ip', '-4', 'address', 'flush', 'to', `${address}/32`)).join(' && '),
      `removes the address from ${strays.join(' and ')}; if a network configuration sets it, remove it there too`,
    );
  const kubectl = `quorate kubectl -n ${METALLB_NAMESPACE}`;
  if (devices.length === 0)
    return inspectWith(
      `${kubectl} logs -l component=speaker --prefix`,
      "shows what MetalLB's speakers announce; they agree on one node only if port 7946 is open between them",
    );
  const free = 'find the other device by its MAC address in your switch or DHCP server, and free the address there';
  if (of !== 'service') return inspectWith('quorate health', `shows whether the conflict is gone; first ${free}`);
  const [namespace, service] = name.split('/');
  const move = `quorate kubectl -n ${namespace} annotate service ${service} --overwrite metallb.io/loadBalancerIPs=ADDRESS`;
  return inspectWith(
    `${kubectl} get ipaddresspools`,
    `shows the pool; ${free}. Or take the address out of the pool in cluster.yaml, or choose another one: ${move}`,
  );
}

function situationOf(conflict: Conflict): Situation {
  const { of, name, address, strays } = conflict;
  const [title, found] = [titleOf(conflict), evidenceFor(conflict)];
  const effects = {
    machine: { layer: 'host', where: name, breaks: 'machines' },
    endpoint: { breaks: strays.length > 0 ? 'vip' : 'endpoint' },
    service: {},
  } as const;
  const failure = { fails: 'addresses', subject: address, detail: `${title}: ${found.join('; ')}` } as const;
  return { id: 'address-conflict', title, found, ...failure, ...effects[of], ...nextStep(conflict) };
}

export const addressesUnique: Condition = {
  id: 'addresses',
  title: 'no address of the cluster has a second owner',
  isReportedOnly: true,
  inspects: 'addresses',
  find: (spec, observed) => conflictsOf(spec, observed).map(situationOf),
  summarize: (_spec, { inspection }) => {
    const owners = inspection?.addresses;
    if (owners === undefined) return unknown(NOT_CHECKED);
    if (owners.errors.length > 0) return unknown(`cannot check from ${owners.errors[0]}`);
    if (owners.answered === 0) return notApplicable('no address responds to ARP from another machine');
    return ok(`${owners.answered} of ${count(owners.total, 'address', 'addresses')} checked by ARP`);
  },
};
