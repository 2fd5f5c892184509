// Finds the RBAC subjects that hold a permission, excluding Kubernetes and quorate.
import type { V1PolicyRule } from '../cluster/kube/api-types.ts';
import { CLUSTER_ADMINS } from '../pki/names.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { type Binding, type ClusterObjects, managedObjectKeys, type RbacRole, type Subject } from './objects.ts';

/** One of the verbs on the resource is enough. */
export interface Permission {
  readonly verbs: readonly string[];
  readonly group: string;
  /** With its subresource: nodes/proxy. */
  readonly resource: string;
}

export function allows({ apiGroups = [], resources = [], verbs }: V1PolicyRule, permission: Permission): boolean {
  const [, subresource] = permission.resource.split('/');
  const names = [permission.resource, '*', ...(subresource === undefined ? [] : [`*/${subresource}`])];
  return (
    apiGroups.some((group) => group === '*' || group === permission.group) &&
    resources.some((resource) => names.includes(resource)) &&
    verbs.some((verb) => verb === '*' || permission.verbs.includes(verb))
  );
}

/** Groups that contain people or all workloads although their names begin with `system:`. */
const BROAD = /^system:(authenticated|unauthenticated|anonymous|serviceaccounts?(:.*)?)$/;

/** True for subjects that belong to Kubernetes or quorate. */
function isOwn({ kind, name, namespace = '' }: Subject, binding: Binding, own: ReadonlySet<string>): boolean {
  if (kind !== 'ServiceAccount') return name === CLUSTER_ADMINS || (name.startsWith('system:') && !BROAD.test(name));
  // The API server binds each controller's account by this name.
  const isController = namespace === 'kube-system' && binding.metadata?.name === `system:controller:${name}`;
  return isController || own.has(`ServiceAccount/${namespace}/${name}`);
}

/** Group devs, User alice, ServiceAccount default/builder. */
function nameOf({ kind, name, namespace }: Subject): string {
  return kind === 'ServiceAccount' ? `${kind} ${namespace ?? ''}/${name}` : `${kind} ${name}`;
}

/** Users and workloads bound to a role for which `passes` is true. */
export function subjectsBoundTo(
  spec: ClusterSpec,
  { bindings, roles }: ClusterObjects,
  passes: (role: RbacRole) => boolean,
): readonly string[] {
  const own = managedObjectKeys(spec);
  const keyOf = (kind: string, namespace: string, name: string) => `${kind}/${namespace}/${name}`;
  const passing = new Set(
    roles.filter(passes).map(({ metadata }) => {
      const namespace = metadata?.namespace ?? '';
      return keyOf(namespace === '' ? 'ClusterRole' : 'Role', namespace, metadata?.name ?? '');
    }),
  );
  const names = bindings
    .filter(({ metadata, roleRef: { kind, name } }) =>
      passing.has(keyOf(kind, kind === 'Role' ? (metadata?.namespace ?? '') : '', name)),
    )
    .flatMap((binding) => (binding.subjects ?? []).filter((subject) => !isOwn(subject, binding, own)).map(nameOf));
  return [...new Set(names)].sort();
}

/** Users and workloads that have any of the permissions, in the whole cluster or in a namespace. */
export function subjectsWithPermission(
  spec: ClusterSpec,
  objects: ClusterObjects,
  permissions: readonly Permission[],
): readonly string[] {
  return subjectsBoundTo(spec, objects, ({ rules }) =>
    (rules ?? []).some((rule) => permissions.some((permission) => allows(rule, permission))),
  );
}

const DEFAULT_ROLES = /^(cluster-admin|admin|edit|view|system:.*)$/;

/** Roles with a wildcard that neither Kubernetes nor quorate creates. */
export function wildcardRoles(spec: ClusterSpec, { roles }: ClusterObjects): readonly string[] {
  const own = managedObjectKeys(spec);
  return roles.flatMap(({ metadata, rules }) => {
    const { name = '', namespace = '', labels } = metadata ?? {};
    const isDefault = DEFAULT_ROLES.test(name) && labels?.['kubernetes.io/bootstrapping'] === 'rbac-defaults';
    if (isDefault || own.has(`${namespace === '' ? 'ClusterRole' : 'Role'}/${namespace}/${name}`)) return [];
    const words = (rules ?? []).flatMap(({ apiGroups = [], resources = [], verbs }) => [
      ...apiGroups,
      ...resources,
      ...verbs,
    ]);
    return words.includes('*') ? [namespace === '' ? name : `${namespace}/${name}`] : [];
  });
}
