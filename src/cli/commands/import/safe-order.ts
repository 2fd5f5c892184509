// Machines must leave the cluster before Terraform destroys them. Each refusal names the next command.
import { sharesNoInstance, type TerraformChange } from '../../../cloud/machine-changes.ts';
import type { TerraformPlan } from '../../../cloud/terraform.ts';
import { QuorateError } from '../../../core/errors.ts';
import { shellJoin } from '../../../core/text.ts';
import { listNames } from '../../../spec/checks/view.ts';
import { type ClusterSpec, etcdMachines } from '../../../spec/types.ts';
import type { ExistingMachines } from './existing-machines.ts';

export interface RetryCommands {
  /** The command that was typed. */
  readonly same: string;
  /** `-f FILE`, if commands need it to find the cluster file. */
  readonly option: readonly string[];
}

interface Destroyed extends RetryCommands {
  /** In cluster.yaml, and not in Terraform. */
  readonly missing: readonly string[];
  /** Re-created under the same name. */
  readonly exchanged: readonly string[];
}

/** The changes that remove machines from cluster.yaml. */
export function machineRemovals(spec: ClusterSpec, names: readonly string[]): readonly TerraformChange[] {
  return spec.machines
    .filter(({ name }) => names.includes(name))
    .map(({ name, role, address }) => ({
      change: 'remove',
      machine: name,
      fields: Object.entries({ role, address }).map(([field, to]) => ({ field, to })),
    }));
}

/** Refuses if Terraform has already destroyed machines of the cluster. Throws MACHINE_IN_CLUSTER. */
export function refuseDestroyed(standing: ExistingMachines, { missing, exchanged, same, option }: Destroyed): void {
  const gone = missing.filter(standing.has);
  const made = exchanged.filter((name) => standing.has(name) && !standing.isSetUp(name));
  if (gone.length + made.length === 0) return;
  const texts = [
    ...(gone.length === 0 ? [] : [`Terraform no longer has ${listNames(gone)}, but the cluster still does`]),
    ...(made.length === 0
      ? []
      : [
          `Terraform has replaced ${listNames(made)}, but the cluster still has the old ${made.length === 1 ? 'machine' : 'machines'}`,
        ]),
  ];
  throw new QuorateError('MACHINE_IN_CLUSTER', texts.join('\n'), {
    hint: [
      ...[...gone, ...made].map((name) => `remove the machine from the cluster: ${reset(name, option)}`),
      `then run again: ${same}`,
      ...(gone.length === 0 ? [] : [`if Terraform never managed ${listNames(gone)}: ${same} --keep ${gone.join(' ')}`]),
      'next time, import the plan before you apply it: tofu plan -out=FILE; quorate import terraform FILE',
    ].join('\n'),
    data: { destroyed: gone, replaced: made },
  });
}

/** Before a plan is applied. Throws MACHINE_IN_CLUSTER. */
export function refuseUnsafePlan(
  standing: ExistingMachines,
  spec: ClusterSpec,
  { destroys, replaces }: TerraformPlan,
  { same, option }: RetryCommands,
): void {
  const replaced = replaces.filter(standing.has);
  const voters = etcdMachines(spec).filter(({ name }) => replaced.includes(name));
  const data = { destroyed: destroys.filter(standing.has), replaced };
  if (replaced.length > 0) {
    const text = `the plan replaces ${listNames(replaced)}, but the cluster still uses ${replaced.length === 1 ? 'it' : 'them'}`;
    const single = 'plan one control plane at a time, or etcd loses its quorum: tofu plan -target=RESOURCE -out=FILE';
    const [first = ''] = replaced;
    throw new QuorateError('MACHINE_IN_CLUSTER', text, {
      hint:
        voters.length > 1
          ? single
          : `remove the machine from the cluster first: ${reset(first, option)}\nthen run again: ${same}`,
      data,
    });
  }
  if (standing.isBuilt && spec.machines.every(({ name }) => destroys.includes(name))) {
    throw new QuorateError('MACHINE_IN_CLUSTER', `the plan destroys all machines of cluster ${spec.name}`, {
      hint: `if that is what you want, remove the cluster first: ${shellJoin(['quorate', 'down', ...option])}`,
      data,
    });
  }
  // Machines that cluster.yaml names are removed from that file first.
  const isNext = destroys.every((name) => spec.machines.every((machine) => machine.name !== name));
  if (!isNext || data.destroyed.length === 0) return;
  throw new QuorateError(
    'MACHINE_IN_CLUSTER',
    `do not apply this plan yet: ${listNames(data.destroyed)} still in the cluster`,
    {
      hint: `remove them from the cluster: ${shellJoin(['quorate', 'up', ...option])}\nthen run again: ${same}`,
      data,
    },
  );
}

/** Machines are matched by name, so the plan and the cluster must agree on names. Throws PLAN_UNSAFE. */
export function refuseUnmatchedMachines(
  spec: ClusterSpec,
  { machines }: TerraformPlan,
  { option }: RetryCommands,
): void {
  const nameAt = new Map(spec.machines.map(({ name, address }) => [address, name]));
  const shared = machines.filter(({ address = '' }) => nameAt.has(address));
  const renamed = shared.find(({ name, address = '' }) => nameAt.get(address) !== name);
  const isOther = shared.length > 0 && sharesNoInstance(spec, machines);
  if (machines.length === 0 || (shared.length > 0 && !isOther && renamed === undefined)) return;
  const text =
    renamed === undefined
      ? `no ${isOther ? 'provider ID' : 'machine address'} in the plan matches a machine of cluster ${spec.name}`
      : `${renamed.address} is ${renamed.name} in the plan, and ${nameAt.get(renamed.address ?? '')} in cluster ${spec.name}`;
  throw new QuorateError('PLAN_UNSAFE', text, {
    hint: `name the file of the plan's cluster with -f, or compare them: ${shellJoin(['quorate', 'import', 'terraform', 'DIRECTORY', '--dry-run', ...option])}`,
  });
}

function reset(name: string, option: readonly string[]): string {
  return shellJoin(['quorate', 'reset', name, ...option]);
}
