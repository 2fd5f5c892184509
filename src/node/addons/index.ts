// The objects of a cluster's add-ons.
import { appliesIn } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { KubeObject } from '../object.ts';
import { scaledWorkload } from '../slow-machines.ts';
import type { Addon, AddonInput, ObjectName } from './addon.ts';
import { ADDONS, addonsOf } from './catalogue.ts';

export { bootstrapTokenSecret } from '../kubelet/bootstrap-token.ts';

/** Stages are applied in order, the objects of one stage in any order. */
export type Stages = readonly (readonly KubeObject[])[];

/** Kinds that hold users' objects, so they come first and are never deleted. */
export const CONTAINERS = ['Namespace', 'CustomResourceDefinition'];
const PREREQUISITES = [
  ...['ServiceAccount', 'ClusterRole', 'ClusterRoleBinding', 'Role', 'RoleBinding'],
  ...['ConfigMap', 'Secret'],
];

/** Namespaces and definitions come first, then service accounts, RBAC and configuration, then workloads. */
export function stagesOf(addon: Addon, spec: ClusterSpec, input: AddonInput): Stages {
  const objects = addon.objects(spec, input).map((object) => scaledWorkload(spec, object));
  const stageOf = ({ kind }: KubeObject) => (CONTAINERS.includes(kind) ? 0 : PREREQUISITES.includes(kind) ? 1 : 2);
  return [0, 1, 2]
    .map((stage) => objects.filter((object) => stageOf(object) === stage))
    .filter((stage) => stage.length > 0);
}

/** The stages of each add-on that the cluster has, by its id. */
export function addonGroups(spec: ClusterSpec, input: AddonInput): Readonly<Record<string, Stages>> {
  return Object.fromEntries(addonsOf(spec).map((addon) => [addon.id, stagesOf(addon, spec, input)]));
}

/** All objects in an order in which they can be applied. */
export function addonObjects(spec: ClusterSpec, input: AddonInput): readonly KubeObject[] {
  return Object.values(addonGroups(spec, input)).flat(2);
}

/** What each add-on deletes unless the cluster needs it. */
export function removableObjects(
  spec: ClusterSpec,
  input: AddonInput,
): readonly { readonly addon: Addon; readonly objects: readonly ObjectName[] }[] {
  return ADDONS.filter(appliesIn(spec)).map((addon) => ({
    addon,
    objects: (addon.removable?.(spec, input) ?? []).filter(({ kind }) => !CONTAINERS.includes(kind)),
  }));
}
