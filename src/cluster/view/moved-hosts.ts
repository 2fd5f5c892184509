// Which hosts of the cluster are at new addresses. Their certificates show it without etcd or the API. Pure.

import { createHash } from 'node:crypto';
import { parseJson } from '../../core/text.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { FORMED_PATH } from '../../node/paths.ts';
import { certificatesIn, isIssuedBy, tryParseCertificate } from '../../pki/inspect.ts';
import { certificatePath, KUBELET_CLIENT_LINK, KUBELET_SERVER_LINK } from '../../pki/names.ts';
import { parseIPv4 } from '../../spec/network/cidr.ts';
import { isOurs } from '../../spec/owners.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec } from '../../spec/types.ts';
import type { Observation } from '../observed.ts';
import { runsEtcd } from './view.ts';

/** Its name in EndpointFacts.pending. */
export const MOVE_MARK = 'addresses';

/** A host has it from the first change of a move to the last. */
export interface MoveMark {
  /** Every address that etcd may have for the host. The owner can edit cluster.yaml between two runs. */
  readonly addresses: readonly string[];
  /** Seconds since the Unix epoch. It names the copy of etcd's data. */
  readonly since: number;
  /** The addressDigest that the host was started with. */
  readonly startedWith?: string;
}

export interface MovingHost {
  readonly machine: MachineSpec;
  readonly facts: MachineFacts;
  /** Empty if the host keeps its address, and only restarts with the others. */
  readonly former: readonly string[];
  readonly isStarted: boolean;
}

export interface Move {
  /** The hosts that stay cannot serve alone. So all hosts restart, and the endpoint may change too. */
  readonly isWhole: boolean;
  /** The hosts that restart. */
  readonly hosts: readonly MovingHost[];
  /** The cluster's other hosts. */
  readonly others: readonly MovingHost[];
  /** Those of both lists that have an etcd member with its data. */
  readonly members: readonly MovingHost[];
}

type Machines = Pick<Observation, 'machines'>;

export const hasMoved = ({ former }: Pick<MovingHost, 'former'>): boolean => former.length > 0;

/** Undefined if no host has moved, and in an adopted cluster. */
export function findMove(spec: ClusterSpec, observed: Machines): Move | undefined {
  if (!isOurs(spec, 'pki')) return undefined;
  const digest = addressDigest(spec);
  const all = spec.machines.flatMap((machine): MovingHost[] => {
    const facts = observed.machines[machine.name]?.facts;
    if (facts === undefined || !isSameHost(spec, observed, machine, facts)) return [];
    const isStarted = moveMarkOf(facts)?.startedWith === digest;
    return [{ machine, facts, former: formerAddresses(machine, facts), isStarted }];
  });
  const begun = all.filter((host) => hasMoved(host) || moveMarkOf(host.facts) !== undefined);
  if (begun.length === 0) return undefined;
  const members = all.filter(({ machine, facts }) => runsEtcd(spec, machine) && facts.hasEtcdData);
  const planes = all.filter(({ machine }) => machine.role === 'control-plane');
  const hasLostPlanes = planes.length > 0 && planes.every(hasMoved);
  const isWhole = hasLostPlanes || 2 * members.filter(hasMoved).length >= members.length;
  // Every host is marked before the first one starts. After that, a host without a mark is done.
  const hosts = isWhole && !all.some(({ isStarted }) => isStarted) ? all : begun;
  return { isWhole, hosts, others: all.filter((host) => !hosts.includes(host)), members };
}

/** A damaged mark still says that the move is unfinished. */
export function moveMarkOf(facts: MachineFacts | undefined): Partial<MoveMark> | undefined {
  const text = facts?.endpoint?.pending[MOVE_MARK];
  return text === undefined ? undefined : (parseJson(text) ?? {});
}

export function addressDigest({ endpoint, machines }: ClusterSpec): string {
  const addresses = machines.map(({ name, address, address6 }) => [name, address, address6].join()).sort();
  return createHash('sha256').update(`${endpoint.authority} ${addresses}`).digest('hex');
}

/** Of each certificate with the machine's name. A file that was copied from another machine is only damage. */
function ownSans({ name }: MachineSpec, { certificates }: MachineFacts): readonly (readonly string[])[] {
  return [certificatePath('etcd/peer'), KUBELET_SERVER_LINK.path]
    .map((path) => tryParseCertificate(certificates[path])?.sans ?? [])
    .filter((sans) => sans.includes(name));
}

export function formerAddresses(machine: MachineSpec, facts: MachineFacts): readonly string[] {
  const { address } = machine;
  const certified = ownSans(machine, facts)
    .flatMap((sans) => (sans.includes(address) ? [] : sans))
    .filter((san) => parseIPv4(san) !== undefined && san !== '127.0.0.1');
  return [...new Set([...(moveMarkOf(facts)?.addresses ?? []), ...certified])].filter((one) => one !== address);
}

/** The machine that the host's kubelet or etcd member runs as. */
function certifiedName({ certificates }: MachineFacts): string | undefined {
  const pem = certificates[KUBELET_CLIENT_LINK.path] ?? certificates[certificatePath('etcd/peer')];
  return tryParseCertificate(pem)?.commonName.replace('system:node:', '');
}

/** True if the host at the machine's address has that machine's credentials, and has been in the cluster. */
function isSameHost(spec: ClusterSpec, { machines }: Machines, machine: MachineSpec, facts: MachineFacts): boolean {
  if (facts.cluster !== spec.name || !facts.addresses.includes(machine.address)) return false;
  if (machine.role === 'loadbalancer') return certifiedName(facts) === undefined;
  if (certifiedName(facts) !== machine.name) return false;
  // refusePkiConflicts compares the CAs of these hosts. A member that has lost its data does not start (ADR 0021).
  if (runsEtcd(spec, machine)) return facts.hasEtcdData || FORMED_PATH in facts.files;
  if (machine.role === 'control-plane') return certificatePath('apiserver') in facts.certificates;
  return controlPlanes(spec)
    .flatMap(({ name }) => certificatesIn(machines[name]?.facts?.certificates[certificatePath('ca')] ?? ''))
    .some((ca) => isIssuedBy(facts.certificates[KUBELET_CLIENT_LINK.path] ?? '', ca));
}

/** `cp1 has moved from 10.0.0.11 to 10.1.0.11` */
export function describeMoved({ machine: { name, address }, former }: MovingHost): string {
  return former.length === 0 ? `${name} keeps ${address}` : `${name} has moved from ${former.join(', ')} to ${address}`;
}

/** Pairs of a machine in cluster.yaml, and the other machine whose host is at its address. */
export function swappedHosts(
  spec: ClusterSpec,
  { machines }: Machines,
): readonly { readonly machine: MachineSpec; readonly is: string }[] {
  const names = new Set(spec.machines.map(({ name }) => name));
  return spec.machines.flatMap((machine) => {
    const facts = machines[machine.name]?.facts;
    if (facts?.cluster !== spec.name || ownSans(machine, facts).length > 0) return [];
    const is = certifiedName(facts);
    return is === undefined || is === machine.name || !names.has(is) ? [] : { machine, is };
  });
}
