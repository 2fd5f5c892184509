// Finds resources that a plan removes without a machine leaving, and updates that may restart several etcd members.
import type { RiskyResource } from '../../../cloud/plan-resources.ts';
import type { TerraformPlan } from '../../../cloud/terraform.ts';
import { QuorateError } from '../../../core/errors.ts';
import { count } from '../../../core/terminal/format.ts';
import { shellJoin } from '../../../core/text.ts';
import { listNames } from '../../../spec/checks/view.ts';
import { type ClusterSpec, etcdMachines } from '../../../spec/types.ts';
import type { ExistingMachines } from './existing-machines.ts';
import type { RetryCommands } from './safe-order.ts';

/** The risky changes of a plan, before the cluster is queried. `allowed`: addresses, with or without keys. */
export function unexplainedOf(
  spec: ClusterSpec,
  { destroys, replaces }: TerraformPlan,
  risky: readonly RiskyResource[],
  allowed: readonly string[],
  standing?: ExistingMachines,
): readonly RiskyResource[] {
  if (standing?.isBuilt === false) return [];
  const isOut = (name: string) => destroys.includes(name) || replaces.includes(name) || standing?.has(name) === false;
  const open = risky.filter(
    (resource) => !isAllowed(resource, allowed) && !(resource.machines.length > 0 && resource.machines.every(isOut)),
  );
  const restarted = membersOf(
    spec,
    open.filter(({ action }) => action === 'update'),
  );
  return open.filter(
    (resource) => resource.action !== 'update' || (restarted.length > 1 && hasAny(resource, restarted)),
  );
}

/** A machine must leave the cluster first, even with --allow. */
function isAllowed(resource: RiskyResource, allowed: readonly string[]): boolean {
  const { address } = resource;
  return mayBeAllowed(resource) && allowed.some((each) => address === each || address.replace(KEY, '') === each);
}

const KEY = /\[(\d+|"(\\.|[^"\\])*")\]$/;
const mayBeAllowed = ({ isMachine, action }: RiskyResource) => !isMachine || action === 'update' || action === 'forget';
const hasAny = ({ machines }: RiskyResource, names: readonly string[]) => machines.some((name) => names.includes(name));

function membersOf(spec: ClusterSpec, resources: readonly RiskyResource[]): readonly string[] {
  const members = etcdMachines(spec).map(({ name }) => name);
  return members.filter((name) => resources.some(({ machines }) => machines.includes(name)));
}

export function describeResource({ address, action, machines, attributes }: RiskyResource): string {
  const whose = machines.length > 3 ? count(machines.length, 'machine') : listNames(machines);
  return `${action} ${address}${whose === '' ? '' : `, of ${whose}`}${attributes ? `: ${attributes.join(', ')}` : ''}`;
}

/** `unasked`: why the cluster could not be queried for its machines. */
export function unexplainedError(
  spec: ClusterSpec,
  resources: readonly RiskyResource[],
  again: RetryCommands,
  unasked?: string,
): QuorateError {
  const updates = resources.filter(({ action }) => action === 'update');
  const removals = resources.filter(({ action }) => action !== 'update');
  const section = (heading: string, listed: readonly RiskyResource[]) =>
    listed.length === 0 ? [] : [heading, ...listed.map((resource) => `  ${describeResource(resource)}`)];
  const lines = [
    ...section(`the plan removes ${count(removals.length, 'resource')} that cluster ${spec.name} may need:`, removals),
    ...section('the plan updates several etcd members at once, which may restart them:', updates),
    ...(unasked === undefined ? [] : [`the cluster could not be queried: ${unasked}`]),
  ];
  return new QuorateError('PLAN_UNSAFE', lines.join('\n'), {
    hint: hintsFor(spec, resources, again).join('\n'),
    data: { resources: resources.map(({ address, action, machines }) => ({ address, action, machines })) },
  });
}

function hintsFor(
  spec: ClusterSpec,
  resources: readonly RiskyResource[],
  { same, option }: RetryCommands,
): readonly string[] {
  const owned = resources.filter(({ machines }) => machines.length === 1);
  const first = owned.find(({ action }) => action !== 'update') ?? owned[0];
  const ofFirst = owned.filter(({ machines }) => machines[0] === first?.machines[0]);
  const targets = shellJoin(ofFirst.map(({ address }) => `-target=${address}`));
  const unowned = resources.filter((resource) => resource.machines.length === 0).map(({ address }) => address);
  // A resource that may be a machine is never suggested for --allow.
  const allow = unowned.length === resources.length ? shellJoin(unowned) : 'RESOURCE';
  return [
    ...(membersOf(spec, owned).length > 1
      ? [`plan one control plane at a time, or etcd loses its quorum: tofu plan ${targets} -out=FILE`]
      : []),
    ...(first === undefined || first.action === 'update'
      ? []
      : [
          `remove the machine from the cluster first: ${shellJoin(['quorate', 'reset', ...first.machines, ...option])}`,
        ]),
    ...(resources.some(mayBeAllowed)
      ? [`if a change neither destroys nor restarts a machine or its disk: ${same} --allow ${allow}`]
      : []),
    ...(owned.length === 0 && !resources.some(mayBeAllowed)
      ? ['remove these machines from the cluster first: quorate reset NAME']
      : []),
  ];
}
