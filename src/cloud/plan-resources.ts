// What a Terraform plan does to resources, and which machines they belong to. The plan's outputs alone would miss a
// machine that is replaced at a fixed address.
import * as z from 'zod';

export const resourceChanges = z.array(
  z.looseObject({
    address: z.string(),
    mode: z.string().nullish(),
    type: z.string().nullish(),
    change: z.looseObject({
      actions: z.array(z.string()).min(1),
      before: z.unknown().optional(),
      after: z.unknown().optional(),
      after_unknown: z.unknown().optional(),
    }),
  }),
);

/** An entry of `resource_changes`. Its values can be secrets. */
export type PlannedResource = z.infer<typeof resourceChanges>[number];

export interface KnownMachine {
  readonly name: string;
  readonly address?: string;
  readonly providerID?: string;
}

/** A resource that the plan removes, or changes in a way that may restart a machine. */
export interface RiskyResource {
  /** module.cluster.aws_instance.machine["cp1"] */
  readonly address: string;
  readonly action: 'delete' | 'replace' | 'forget' | 'update';
  /** The machines that the resource belongs to. Empty if unknown. */
  readonly machines: readonly string[];
  /** True if the resource is certainly the instance itself. */
  readonly isMachine: boolean;
  /** For an update: the attributes that change. */
  readonly attributes?: readonly string[];
}

const MACHINE_TYPES =
  /^((aws|linode|vultr|lxd|incus)_instance|(google_compute|oci_core)_instance|openstack_compute_instance_v2|(hcloud|scaleway_instance)_server|digitalocean_droplet|libvirt_domain|proxmox_(vm_qemu|virtual_environment_vm)|(vsphere|azurerm|azurerm_linux)_virtual_machine)$/;

/** Attributes that no provider restarts a machine for. */
const DESCRIPTIVE = /^(tags|tags_all|(terraform_|effective_)?labels|description|annotation|timeouts|\w*protection)$/;

/** By resource type: all attributes whose change restarts a machine. Known only for the types in deploy/aws. */
const RESTARTING: Readonly<Record<string, readonly string[]>> = {
  aws_instance: ['instance_type', 'user_data', 'user_data_base64', 'cpu_options', 'capacity_reservation_specification'],
  aws_ebs_volume: [],
};

/** Short ids, such as the numbers of Proxmox, also occur as sizes and ports. */
const LEAST_ID_LENGTH = 8;
/** Longer strings are scripts or host lists, which also mention other machines. */
const MOST_NAME_LENGTH = 128;

export function riskyResources(
  planned: readonly PlannedResource[],
  machines: readonly KnownMachine[],
): readonly RiskyResource[] {
  const signs = signsOf(machines);
  const existing = planned.filter(({ mode, change }) => mode !== 'data' && change.before !== null);
  const named = new Map(existing.map((resource) => [resource, ownersOf(resource, signs)]));
  const linked = linksOf(named);
  return planned.flatMap((resource): RiskyResource[] => {
    const { address, mode, type, change } = resource;
    const action = actionOf(change.actions);
    if (action === undefined || mode === 'data') return [];
    const owners = named.get(resource) ?? [];
    const isMachine = MACHINE_TYPES.test(type ?? '') && textsIn(change.before).some((text) => signs.isAddress(text));
    if (action !== 'update')
      return [{ address, action, machines: owners.length > 0 ? owners : linked(resource), isMachine }];
    const attributes = restartingChanges(resource);
    // A resource that lists many machines, such as a load balancer, belongs to none of them.
    const keyed = signs.within(keysOf(address));
    const restarted = owners.length === 1 || isMachine ? owners : keyed;
    return attributes.length === 0 || restarted.length === 0
      ? []
      : [{ address, action, machines: keyed.length === 1 ? keyed : restarted, isMachine, attributes }];
  });
}

/** An unknown action from a newer Terraform counts as a deletion. */
function actionOf(actions: readonly string[]): RiskyResource['action'] | undefined {
  const others = actions.filter((action) => !['no-op', 'read', 'create'].includes(action));
  if (others.length === 0) return undefined;
  if (others.every((action) => action === 'update')) return 'update';
  if (actions.includes('create')) return 'replace';
  return others.every((action) => action === 'forget') ? 'forget' : 'delete';
}

interface Signs {
  /** Machines whose name, address or id is one of the texts. */
  readonly exactly: (texts: readonly string[]) => readonly string[];
  /** Like `exactly`, but matches a word within a text: `prod-cp1`, `ip=10.0.0.11/24`. */
  readonly within: (texts: readonly string[]) => readonly string[];
  /** True for a machine's address or id. Unlike a name, these cannot occur in another cluster. */
  readonly isAddress: (text: string) => boolean;
}

function signsOf(machines: readonly KnownMachine[]): Signs {
  const owners = new Map<string, string[]>();
  for (const { name, address, providerID } of machines) {
    const id = providerID?.split('/').at(-1) ?? '';
    for (const sign of [name, address, id.length < LEAST_ID_LENGTH ? undefined : id])
      if (sign) owners.set(sign, [...(owners.get(sign) ?? []), name]);
  }
  const words = [...owners.keys()].sort((a, b) => b.length - a.length).map((sign) => RegExp.escape(sign));
  const pattern = new RegExp(`(?<![a-zA-Z0-9])(${words.join('|')})(?![a-zA-Z0-9])`, 'g');
  const withoutPrefix = (text: string) => text.replace(/\/\d+$/, '');
  const exactly = (texts: readonly string[]) => unique(texts.flatMap((text) => owners.get(withoutPrefix(text)) ?? []));
  return {
    exactly,
    within: (texts) => exactly(texts.flatMap((text) => text.match(pattern) ?? [])),
    isAddress: (text) => owners.get(withoutPrefix(text))?.includes(text) === false,
  };
}

/** Uses the values before the plan: when a `count` shifts, a resource address moves to another machine. */
function ownersOf({ address, change }: PlannedResource, signs: Signs): readonly string[] {
  const texts = textsIn(change.before).filter(({ length }) => length <= MOST_NAME_LENGTH);
  const certain = unique([...signs.within(keysOf(address)), ...signs.exactly(texts)]);
  return certain.length > 0 ? certain : signs.within(texts);
}

/** An unnamed resource, such as a disk, belongs to the machines whose resources refer to it, or that it refers to. */
function linksOf(
  named: ReadonlyMap<PlannedResource, readonly string[]>,
): (resource: PlannedResource) => readonly string[] {
  const byId = new Map<string, readonly string[]>();
  const byMention = new Map<string, Set<string>>();
  for (const [resource, owners] of named) {
    byId.set(idOf(resource), unique([...(byId.get(idOf(resource)) ?? []), ...owners]));
    for (const text of textsIn(resource.change.before))
      for (const owner of owners) byMention.set(text, (byMention.get(text) ?? new Set<string>()).add(owner));
  }
  const isId = ({ length }: string) => length >= LEAST_ID_LENGTH;
  return (resource) =>
    unique([
      ...[idOf(resource)].filter(isId).flatMap((id) => [...(byMention.get(id) ?? [])]),
      ...textsIn(resource.change.before).flatMap((text) => (isId(text) ? (byId.get(text) ?? []) : [])),
    ]);
}

function restartingChanges({ type, change }: PlannedResource): readonly string[] {
  const [before, after, unknown] = [change.before, change.after, change.after_unknown].map(fieldsOf);
  const known = RESTARTING[type ?? ''];
  const names = unique([before, after, unknown].flatMap((fields) => Object.keys(fields ?? {})));
  return names
    .filter(
      (name) =>
        JSON.stringify(before?.[name] ?? null) !== JSON.stringify(after?.[name] ?? null) || unknown?.[name] === true,
    )
    .filter((name) => (known === undefined ? !DESCRIPTIVE.test(name) : known.includes(name)));
}

/** Keys of `for_each`, also those of modules. */
const keysOf = (address: string): readonly string[] => address.match(/(?<=\[")(\\.|[^"\\])*(?="\])/g) ?? [];

const fieldsOf = (value: unknown) => (value instanceof Object ? (value as Readonly<Record<string, unknown>>) : {});

function idOf({ change }: PlannedResource): string {
  const { id } = fieldsOf(change.before);
  return typeof id === 'string' ? id : '';
}

function textsIn(value: unknown): readonly string[] {
  return typeof value === 'string' ? [value] : Object.values(fieldsOf(value)).flatMap(textsIn);
}

const unique = (names: readonly string[]): readonly string[] => [...new Set(names)];
