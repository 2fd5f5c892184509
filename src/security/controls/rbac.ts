// Controls 5.1: RBAC permissions of users and workloads, excluding those of Kubernetes and quorate.

import { count } from '../../core/terminal/format.ts';
import { SYSTEM_MASTERS } from '../../pki/names.ts';
import { type ClusterControl, type ClusterFacts, firstNames, toFinding } from '../control.ts';
import { type Pod, userPods } from '../objects.ts';
import { type Permission, subjectsBoundTo, subjectsWithPermission, wildcardRoles } from '../permissions.ts';
import type { ControlHeader } from './flags.ts';

interface ClusterDefinition {
  readonly expects: string;
  readonly fix: string;
  readonly adoptedFix?: string;
  /** The evidence if nothing is found: `no account`. */
  readonly none: string;
  /** Returns the violations. */
  readonly find: (cluster: ClusterFacts) => readonly string[];
}

/** A control that passes if nothing is found. */
export function expectNoneControl(
  [cis, id, title]: ControlHeader,
  { expects, fix, adoptedFix, none, find }: ClusterDefinition,
): ClusterControl {
  return {
    id,
    cis,
    title,
    owner: 'you',
    expects,
    fix,
    adoptedFix,
    check: (cluster) => {
      const found = find(cluster);
      return toFinding(found.length === 0, found.length === 0 ? none : firstNames(found));
    },
  };
}

const UNBIND = 'quorate kubectl get clusterrolebindings,rolebindings -A -o wide';

function permissionControl(head: ControlHeader, permissions: readonly Permission[]): ClusterControl {
  return expectNoneControl(head, {
    expects: 'only accounts that need it',
    none: 'no account',
    fix: `find the binding, and delete it if it is not needed: ${UNBIND}`,
    find: ({ spec, objects }) => subjectsWithPermission(spec, objects, permissions),
  });
}

const to = (verbs: string, resource: string, group = ''): Permission => ({ verbs: verbs.split(' '), group, resource });
const RBAC = 'rbac.authorization.k8s.io';

/** The pod's setting overrides its service account's (kubernetes.io, "Configure Service Accounts for Pods"). */
function mountsToken({ metadata, spec }: Pod, { objects }: ClusterFacts): boolean {
  const name = spec?.serviceAccountName ?? 'default';
  const account = objects.accounts.find(
    (candidate) => candidate.metadata?.name === name && candidate.metadata.namespace === metadata?.namespace,
  );
  return spec?.automountServiceAccountToken ?? account?.automountServiceAccountToken ?? true;
}

const nameOf = ({ metadata }: Pod) => `${metadata?.namespace}/${metadata?.name}`;

function podsWithToken(cluster: ClusterFacts): readonly Pod[] {
  return userPods(cluster.spec, cluster.objects).filter((pod) => mountsToken(pod, cluster));
}

const masters: ClusterControl = {
  id: 'masters-group',
  cis: '5.1.7',
  title: `${SYSTEM_MASTERS} is only for emergencies`,
  owner: 'you',
  expects: 'only super-admin.conf on control planes, for emergencies',
  fix: 'hand out kubeconfigs from quorate kubeconfig, never super-admin.conf',
  check: () => toFinding(false, 'the API does not record who holds a certificate for this group'),
};

export const RBAC_CONTROLS: readonly ClusterControl[] = [
  expectNoneControl(['5.1.1', 'cluster-admins', 'The cluster-admin role is used only where needed'], {
    expects: 'only accounts that need it',
    none: 'no account',
    fix: `give them a smaller role, and delete the binding: ${UNBIND}`,
    find: ({ spec, objects }) =>
      subjectsBoundTo(spec, objects, ({ metadata }) => metadata?.name === 'cluster-admin' && !metadata.namespace),
  }),
  permissionControl(['5.1.2', 'secrets-access', 'Access to Secrets is minimized'], [to('get list watch', 'secrets')]),
  expectNoneControl(['5.1.3', 'wildcard-roles', 'Roles use no wildcards'], {
    expects: 'no role of your own with *',
    none: 'no role',
    fix: 'replace * with names: quorate kubectl edit clusterrole NAME',
    find: ({ spec, objects }) => wildcardRoles(spec, objects),
  }),
  permissionControl(['5.1.4', 'pods-access', 'Permission to create pods is minimized'], [to('create', 'pods')]),
  expectNoneControl(['5.1.5', 'default-accounts', 'Pods do not use the default service account'], {
    expects: 'no pod with a token of the default service account',
    none: 'no pod',
    fix: `quorate kubectl -n NAMESPACE patch serviceaccount default -p '{"automountServiceAccountToken":false}'`,
    find: (cluster) =>
      podsWithToken(cluster)
        .filter(({ spec }) => (spec?.serviceAccountName ?? 'default') === 'default')
        .map(nameOf),
  }),
  {
    id: 'mounted-tokens',
    cis: '5.1.6',
    title: 'Only pods that use the API have a token',
    owner: 'you',
    expects: 'automountServiceAccountToken: false in pods that do not use the API',
    fix: 'set automountServiceAccountToken: false in pods that do not use the API',
    check: (cluster) => {
      const pods = podsWithToken(cluster).map(nameOf);
      return toFinding(
        pods.length === 0,
        pods.length === 0 ? 'no pod' : `${count(pods.length, 'pod')}: ${firstNames(pods)}`,
      );
    },
  },
  masters,
  permissionControl(
    ['5.1.8', 'escalation', 'The bind, escalate and impersonate permissions are minimized'],
    [
      to('bind escalate', 'clusterroles', RBAC),
      to('bind escalate', 'roles', RBAC),
      ...['users', 'groups', 'serviceaccounts'].map((resource) => to('impersonate', resource)),
    ],
  ),
  permissionControl(
    ['5.1.9', 'volumes-access', 'Permission to create PersistentVolumes is minimized'],
    [to('create', 'persistentvolumes')],
  ),
  permissionControl(
    ['5.1.10', 'node-proxy', 'Access to nodes/proxy is minimized'],
    [to('get create update patch delete', 'nodes/proxy')],
  ),
  permissionControl(
    ['5.1.11', 'certificate-approval', 'Permission to approve certificate requests is minimized'],
    [to('update patch', 'certificatesigningrequests/approval', 'certificates.k8s.io')],
  ),
  permissionControl(
    ['5.1.12', 'webhook-access', 'Permission to change admission webhooks is minimized'],
    ['validatingwebhookconfigurations', 'mutatingwebhookconfigurations'].map((resource) =>
      to('create update patch delete', resource, 'admissionregistration.k8s.io'),
    ),
  ),
  permissionControl(
    ['5.1.13', 'token-creation', 'Permission to create service account tokens is minimized'],
    [to('create', 'serviceaccounts/token')],
  ),
];
