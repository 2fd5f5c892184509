// What the checks need to know about a file that may be unfinished.

import { defaultEndpointPort } from '../defaults.ts';
import { type AddressableMachine, assignAddresses, gatewayOf, machineNetworkOf } from '../network/addresses.ts';
import { type Cidr, parseIPv4 } from '../network/cidr.ts';
import type { SpecFinding, SpecPath } from '../problem.ts';
import type { ClusterInput } from '../schema.ts';
import type { ClusterDraft, Draft } from '../shape.ts';
import { splitEndpoint } from '../syntax.ts';
import type { DriverKind, Role } from '../types.ts';
import type { Fields } from '../yaml/values.ts';

type SpecDraft = NonNullable<Draft<ClusterInput['spec']>>;
type MachineDraft = NonNullable<Draft<ClusterInput['spec']['machines'][number]>>;

/** An entry of spec.machines. */
export interface CheckedMachine {
  readonly path: SpecPath;
  /** The machine's name, or its number in the list. */
  readonly title: string;
  readonly draft: MachineDraft;
  readonly role: Role | undefined;
  /** Undefined if the machine has no driver or several. */
  readonly driver: DriverKind | undefined;
  /** As written, or assigned. */
  readonly address: string | undefined;
  readonly isAddressWritten: boolean;
}

/** undefined: missing, or invalid, which other checks report. */
export interface SpecView {
  readonly clusterName: string | undefined;
  readonly spec: SpecDraft;
  readonly endpoint: { readonly host: string; readonly port: number } | undefined;
  /** The endpoint's host if it is an IPv4 address, else loadBalancer.virtualIP. */
  readonly vip: string | undefined;
  /** The path of the field that sets the virtual IP. */
  readonly vipPath: SpecPath;
  /** The /24 of local and fake machines. */
  readonly machineNetwork: Cidr | undefined;
  readonly gateway: string | undefined;
  readonly machines: readonly CheckedMachine[];
  /** The role of every machine is known, so they can be counted. */
  readonly areRolesKnown: boolean;
  /** The current date, such as 2026-12-20; undefined skips checks that need it. */
  readonly today: string | undefined;
  /** The values in `spec` that the file does not have, by their path below it. */
  readonly omitted: Fields;
}

export type Check = (view: SpecView) => Iterable<SpecFinding>;

/** Each driver's field in cluster.yaml is named after the driver. */
const DRIVERS: readonly DriverKind[] = ['local', 'ssh', 'fake'];
export const MACHINES_FIELD: SpecPath = ['spec', 'machines'];
export const ENDPOINT_FIELD: SpecPath = ['spec', 'controlPlaneEndpoint'];
export const VIRTUAL_IP_FIELD: SpecPath = ['spec', 'loadBalancer', 'virtualIP'];
export const PREFER_LOCAL_FIELD: SpecPath = ['spec', 'loadBalancer', 'preferLocal'];

export function viewOf(draft: ClusterDraft, today?: string, omitted: Fields = {}): SpecView {
  const spec = draft?.spec ?? {};
  const endpoint = endpointOf(spec);
  const isNamed = endpoint !== undefined && parseIPv4(endpoint.host) === undefined;
  const address = isNamed ? spec.loadBalancer?.virtualIP : endpoint?.host;
  const vip = typeof address === 'string' && parseIPv4(address) !== undefined ? address : undefined;
  const drafts = spec.machines ?? [];
  const drivers = drafts.map((machine) => (machine ? driverOf(machine) : undefined));
  const isManaged = drivers.some((driver) => driver === 'local' || driver === 'fake');
  const machineNetwork = isManaged && vip !== undefined ? machineNetworkOf(vip) : undefined;
  const addresses = assignAddresses(
    drafts.map((machine, index) => addresseeOf(machine, drivers[index])),
    machineNetwork,
    vip,
  );
  return {
    clusterName: draft?.metadata?.name ?? undefined,
    spec,
    endpoint,
    vip,
    vipPath: isNamed ? VIRTUAL_IP_FIELD : ENDPOINT_FIELD,
    machineNetwork,
    gateway: machineNetwork && gatewayOf(machineNetwork),
    machines: drafts.flatMap((machine, index) =>
      machine ? [machineView(machine, index, drivers[index], addresses[index])] : [],
    ),
    areRolesKnown: Array.isArray(spec.machines) && drafts.every((machine) => typeof machine?.role === 'string'),
    today,
    omitted,
  };
}

function endpointOf(spec: SpecDraft): SpecView['endpoint'] {
  const text = spec.controlPlaneEndpoint;
  if (typeof text !== 'string') return undefined;
  const { host, port = defaultEndpointPort(spec) } = splitEndpoint(text);
  return { host, port };
}

/** null counts: `local:` without braces was already reported, but shows the intention. */
export function driversOf(machine: MachineDraft): readonly DriverKind[] {
  return DRIVERS.filter((driver) => machine[driver] !== undefined);
}

function driverOf(machine: MachineDraft): DriverKind | undefined {
  const drivers = driversOf(machine);
  return drivers.length === 1 ? drivers[0] : undefined;
}

function addresseeOf(
  machine: Draft<ClusterInput['spec']['machines'][number]>,
  driver: DriverKind | undefined,
): AddressableMachine {
  return {
    role: machine?.role ?? undefined,
    driver,
    address: machine?.address,
    sshHost: machine?.ssh?.host ?? undefined,
  };
}

function machineView(
  draft: MachineDraft,
  index: number,
  driver: DriverKind | undefined,
  address: string | undefined,
): CheckedMachine {
  return {
    path: [...MACHINES_FIELD, index],
    title: draft.name ?? `machine ${index + 1}`,
    draft,
    role: draft.role ?? undefined,
    driver,
    address,
    isAddressWritten: typeof draft.address === 'string',
  };
}

/** `cp1`, `cp1 and cp2`, `cp1, cp2 and cp3`. */
export function listNames(names: readonly string[]): string {
  const last = names.at(-1) ?? '';
  return names.length < 2 ? last : `${names.slice(0, -1).join(', ')} and ${last}`;
}
