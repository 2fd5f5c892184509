// Reads the API objects that the controls evaluate.

import { hasPolicy, readIsolatingPolicies } from '../cluster/cilium/hubble/isolation.ts';
import type {
  RbacV1Subject,
  V1ClusterRole,
  V1ClusterRoleBinding,
  V1Namespace,
  V1Pod,
  V1Role,
  V1RoleBinding,
  V1ServiceAccount,
} from '../cluster/kube/api-types.ts';
import type { KubeClient } from '../cluster/kube/client.ts';
import type { KnownKind } from '../cluster/kube/kinds.ts';
import { hasEnded } from '../cluster/pods/pods.ts';
import { memoizeByObject } from '../core/per-object.ts';
import { addonObjects } from '../node/addons/index.ts';
import type { ClusterSpec } from '../spec/types.ts';

export type { RbacV1Subject as Subject, V1Pod as Pod };

/** A Role has `metadata.namespace`; a ClusterRole does not. */
export type RbacRole = V1ClusterRole | V1Role;
export type Binding = V1ClusterRoleBinding | V1RoleBinding;

export interface ClusterObjects {
  readonly namespaces: readonly V1Namespace[];
  readonly pods: readonly V1Pod[];
  readonly accounts: readonly V1ServiceAccount[];
  readonly roles: readonly RbacRole[];
  readonly bindings: readonly Binding[];
  /** Namespaces that a network policy covers. */
  readonly isolated: readonly string[];
  /** Names of DaemonSets. */
  readonly daemons: readonly string[];
}

/** Served from the API server's watch cache, not from etcd. */
const FROM_MEMORY = { resourceVersion: '0' };

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readObjects(kube: KubeClient): Promise<ClusterObjects> {
  const list = async <K extends KnownKind>(kind: K) => (await kube.list(kind, FROM_MEMORY)).items;
  const [namespaces, pods, accounts, clusterRoles, roles, clusterBindings, bindings, policies, daemons] =
    await Promise.all([
      list('Namespace'),
      list('Pod'),
      list('ServiceAccount'),
      list('ClusterRole'),
      list('Role'),
      list('ClusterRoleBinding'),
      list('RoleBinding'),
      readIsolatingPolicies(kube),
      list('DaemonSet'),
    ]);
  return {
    namespaces,
    pods,
    accounts,
    roles: [...clusterRoles, ...roles],
    bindings: [...clusterBindings, ...bindings],
    isolated: namespaces.map(({ metadata }) => metadata?.name ?? '').filter((name) => hasPolicy(policies, name)),
    daemons: daemons.map(({ metadata }) => metadata?.name ?? ''),
  };
}

/** `kind/namespace/name` of the objects that quorate applies. Labels prove nothing: everyone can write them. */
export const managedObjectKeys = memoizeByObject((spec: ClusterSpec): ReadonlySet<string> => {
  const objects = addonObjects(spec, { caCertificate: '' });
  return new Set(objects.map(({ kind, metadata }) => `${kind}/${metadata.namespace ?? ''}/${metadata.name}`));
});

const KUBERNETES_NAMESPACES = ['kube-system', 'kube-public', 'kube-node-lease'];

/** Namespaces that neither Kubernetes nor quorate creates for itself. */
export function userNamespaces(spec: ClusterSpec, { namespaces }: ClusterObjects): readonly V1Namespace[] {
  const own = managedObjectKeys(spec);
  return namespaces.filter(({ metadata }) => {
    const name = metadata?.name ?? '';
    return !KUBERNETES_NAMESPACES.includes(name) && !own.has(`Namespace//${name}`);
  });
}

/** Pods in user namespaces that have not terminated. */
export function userPods(spec: ClusterSpec, objects: ClusterObjects): readonly V1Pod[] {
  const names = new Set(userNamespaces(spec, objects).map(({ metadata }) => metadata?.name));
  return objects.pods.filter((pod) => names.has(pod.metadata?.namespace) && !hasEnded(pod));
}
