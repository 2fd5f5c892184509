// Short forms of the RBAC objects that every add-on needs.
import type { KubeObject } from '../object.ts';

const API = 'rbac.authorization.k8s.io';

export interface RbacRule {
  readonly apiGroups?: readonly string[];
  readonly resources?: readonly string[];
  readonly resourceNames?: readonly string[];
  /** Paths such as /metrics. */
  readonly nonResourceURLs?: readonly string[];
  readonly verbs: readonly string[];
}

export type Subject =
  | { readonly kind: 'User' | 'Group'; readonly name: string }
  | { readonly kind: 'ServiceAccount'; readonly name: string; readonly namespace: string };

export function clusterRole(name: string, rules: readonly RbacRule[], labels?: Record<string, string>): KubeObject {
  return { apiVersion: `${API}/v1`, kind: 'ClusterRole', metadata: { name, ...(labels ? { labels } : {}) }, rules };
}

export function clusterRoleBinding(name: string, role: string, subject: Subject): KubeObject {
  return {
    apiVersion: `${API}/v1`,
    kind: 'ClusterRoleBinding',
    metadata: { name },
    roleRef: { apiGroup: API, kind: 'ClusterRole', name: role },
    subjects: [subjectReference(subject)],
  };
}

export function role(namespace: string, name: string, rules: readonly RbacRule[]): KubeObject {
  return { apiVersion: `${API}/v1`, kind: 'Role', metadata: { name, namespace }, rules };
}

export function roleBinding(
  namespace: string,
  name: string,
  roleName: string,
  subjects: readonly Subject[],
): KubeObject {
  return {
    apiVersion: `${API}/v1`,
    kind: 'RoleBinding',
    metadata: { name, namespace },
    roleRef: { apiGroup: API, kind: 'Role', name: roleName },
    subjects: subjects.map(subjectReference),
  };
}

export function serviceAccount(namespace: string, name: string): KubeObject {
  return { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name, namespace } };
}

export function configMap(
  namespace: string,
  name: string,
  data: Record<string, string>,
  labels?: Record<string, string>,
): KubeObject {
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace, ...(labels ? { labels } : {}) }, data };
}

function subjectReference(subject: Subject): object {
  return subject.kind === 'ServiceAccount' ? subject : { apiGroup: API, ...subject };
}
