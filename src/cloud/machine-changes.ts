// Compares cluster.yaml with the machines that Terraform has made, and writes the difference into its text.
import { isDeepStrictEqual } from 'node:util';
import { hostPort } from '../core/network/host-port.ts';
import { DEFAULTS } from '../spec/defaults.ts';
import { splitEndpoint } from '../spec/syntax.ts';
import type { ClusterSpec, MachineSpec } from '../spec/types.ts';
import { type Edit, valueAt, withValues } from '../spec/yaml/edit.ts';
import { withEntry, withoutEntry } from '../spec/yaml/edit-list.ts';
import type { KnownMachine } from './plan-resources.ts';
import type { TerraformMachine, TerraformOutputs } from './terraform.ts';

interface FieldChange {
  /** `controlPlaneEndpoint`, or a machine's field such as `ssh.host`. */
  readonly field: string;
  /** Absent if cluster.yaml did not set the field. */
  readonly from?: unknown;
  readonly to: unknown;
}

/** `machine` is absent for the endpoint and other settings of the cluster. */
export interface TerraformChange {
  readonly change: 'add' | 'update' | 'remove';
  readonly machine?: string;
  readonly fields: readonly FieldChange[];
}

export interface MachineComparison {
  /** New machines, and changed values of known machines. */
  readonly changes: readonly TerraformChange[];
  readonly endpoint?: TerraformChange;
  /** In cluster.yaml only. */
  readonly missing: readonly string[];
  /** Names that now belong to a different instance. */
  readonly exchanged: readonly string[];
}

const MACHINES = ['spec', 'machines'] as const;

/** `kept`: machines that Terraform does not manage. */
export function compareMachines(
  spec: ClusterSpec,
  found: TerraformOutputs,
  kept: readonly string[],
): MachineComparison {
  const known = new Map(spec.machines.map((machine) => [machine.name, machine]));
  const names = new Set(found.machines.map(({ name }) => name));
  const changes = found.machines.flatMap((machine): TerraformChange[] => {
    const old = known.get(machine.name);
    const fields = fieldsOf(machine).filter(({ field, to }) => !isDeepStrictEqual(old && fieldOf(old, field), to));
    if (fields.length === 0) return [];
    const withOld = fields.map(({ field, to }) => ({ field, from: old && fieldOf(old, field), to }));
    return [{ change: old === undefined ? 'add' : 'update', machine: machine.name, fields: withOld.map(withoutBlank) }];
  });
  const [from, to] = [endpointOf(spec), withPort(found.endpoint)];
  return {
    changes,
    ...(from === to ? {} : { endpoint: { change: 'update', fields: [{ field: 'controlPlaneEndpoint', from, to }] } }),
    missing: spec.machines.flatMap(({ name }) => (names.has(name) || kept.includes(name) ? [] : [name])),
    exchanged: found.machines.filter((machine) => isOther(known.get(machine.name), machine)).map(({ name }) => name),
  };
}

/** The spec with the current addresses of existing machines, for observing the cluster. */
export function withCurrentAddresses(
  spec: ClusterSpec,
  { machines }: TerraformOutputs,
  missing: readonly string[],
): ClusterSpec {
  const found = new Map(machines.map((machine) => [machine.name, machine]));
  const here = spec.machines.filter(({ name }) => !missing.includes(name));
  return {
    ...spec,
    machines: here.map((machine) => {
      const { address = machine.address, ssh } = found.get(machine.name) ?? {};
      return machine.ssh === undefined ? machine : { ...machine, address, ssh: { ...machine.ssh, ...ssh } };
    }),
  };
}

/** The text of cluster.yaml after the changes. Throws SPEC_INVALID if an entry cannot be removed. */
export function withChanges(text: string, spec: ClusterSpec, changes: readonly TerraformChange[]): string {
  const indexOf = (name?: string) => spec.machines.findIndex((machine) => machine.name === name);
  const updates = changes.filter(({ change }) => change === 'update');
  const edits = updates.flatMap(({ machine, fields }): Edit[] =>
    withAddress(fields, spec.machines[indexOf(machine)]).map(({ field, to }) => ({
      path: machine === undefined ? ['spec', field] : [...MACHINES, indexOf(machine), ...field.split('.')],
      value: to,
    })),
  );
  const removed = changes.filter(({ change }) => change === 'remove').map(({ machine }) => indexOf(machine));
  const fewer = removed
    .sort((a, b) => b - a)
    .reduce((rest, index) => withoutEntry(rest, MACHINES, index), withValues(text, edits));
  return changes
    .filter(({ change }) => change === 'add')
    .reduce((rest, added) => withMachine(rest, spec, added), fewer);
}

/** An address that the file leaves out would follow ssh.host. */
function withAddress(fields: readonly FieldChange[], machine: MachineSpec | undefined): readonly FieldChange[] {
  const changes = (name: string): boolean => fields.some(({ field }) => field === name);
  if (machine === undefined || !changes('ssh.host') || changes('address')) return fields;
  return [...fields, { field: 'address', to: machine.address }];
}

/** Inserts a machine after the last machine of its role, and reuses that machine's SSH key. */
function withMachine(text: string, spec: ClusterSpec, { machine: name, fields }: TerraformChange): string {
  const value = new Map(fields.map(({ field, to }) => [field, to]));
  const role = value.get('role');
  const listed = valueAt(text, MACHINES) as readonly { readonly role?: unknown }[];
  const last = listed.findLastIndex((entry) => entry.role === role);
  const like = spec.machines.findLast((machine) => machine.role === role && machine.ssh) ?? spec.machines[0];
  const keyPath = like?.ssh?.keyPath;
  const ssh = { host: value.get('ssh.host'), user: value.get('ssh.user'), port: value.get('ssh.port'), keyPath };
  const entry = {
    name,
    role,
    zone: value.get('zone'),
    address: value.get('address'),
    ssh: written(ssh),
    providerID: value.get('providerID'),
  };
  return withEntry(text, MACHINES, last < 0 ? listed.length - 1 : last, written(entry));
}

function written(value: Readonly<Record<string, unknown>>): object {
  return Object.fromEntries(Object.entries(value).filter(([, field]) => field !== undefined));
}

/** Only the fields that Terraform sets. */
function fieldsOf({ role, zone, address, ssh, providerID }: TerraformMachine): FieldChange[] {
  const { host, user, port } = ssh;
  const values = { role, zone, address, 'ssh.host': host, 'ssh.user': user, 'ssh.port': port, providerID };
  return Object.entries(values).flatMap(([field, to]) => (to === undefined ? [] : [{ field, to }]));
}

function fieldOf(machine: MachineSpec, field: string): unknown {
  return field
    .split('.')
    .reduce<unknown>((value, key) => (value as Record<string, unknown> | undefined)?.[key], machine);
}

function withoutBlank({ field, from, to }: FieldChange): FieldChange {
  return from === undefined ? { field, to } : { field, from, to };
}

/** A recreated instance keeps its name, and sometimes its address. */
function isOther(old: MachineSpec | undefined, { address, providerID }: TerraformMachine): boolean {
  if (old === undefined) return false;
  if (old.providerID !== undefined && providerID !== undefined) return old.providerID !== providerID;
  return old.address !== address;
}

/** True if both sides know their instances, and have none in common. Addresses can be the same in two clusters. */
export function sharesNoInstance({ machines }: ClusterSpec, others: readonly KnownMachine[]): boolean {
  const [own = [], theirs = []] = [machines, others].map((list) => list.flatMap(({ providerID }) => providerID ?? []));
  return own.length > 0 && theirs.length > 0 && !theirs.some((id) => own.includes(id));
}

function endpointOf({ endpoint: { name, host, port } }: ClusterSpec): string {
  return hostPort(name ?? host, port);
}

function withPort(endpoint: string): string {
  const { host, port = DEFAULTS.port } = splitEndpoint(endpoint);
  return hostPort(host, port);
}
