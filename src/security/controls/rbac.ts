// Controls 5.1: RBAC permissions of users and workloads, excluding those of Kubernetes and quorate.

import { count } from '../../core/terminal/format.ts';
import { SYSTEM_MASTERS } from '../../pki/names.ts';
import { type ClusterControl, judged, type SeenCluster, someOf } from '../control.ts';
import { type Pod, userPods } from '../objects.ts';
import { boundTo, holdersOf, type Permission, wildcardRoles } from '../permissions.ts';
import type { Head } from './flags.ts';

interface ClusterQuestion {
  readonly expects: string;
  readonly fix: string;
  /** The evidence if nothing is found: `no account`. */
  readonly none: string;
  /** Returns the violations. */
  readonly find: (cluster: SeenCluster) => readonly string[];
}

/** A control that passes if nothing is found. */
export function nothingFound([cis, id, title]: Head, { expects, fix, none, find }: ClusterQuestion): ClusterControl {
  return {
    id,
    cis,
    title,
    owner: 'you',
    expects,
    fix,
    look: (cluster) => {
      const found = find(cluster);
      return judged(found.length === 0, found.length === 0 ? none : someOf(found));
    },
  };
}

const UNBIND = 'quorate kubectl get clusterrolebindings,rolebindings -A -o wide';

function rightControl(head: Head, rights: readonly Permission[]): ClusterControl {
  return nothingFound(head, {
    expects: 'only accounts that need it',
    none: 'no account',
    fix: `find the binding, and delete it if it is not needed: ${UNBIND}`,
    find: ({ spec, objects }) => holdersOf(spec, objects, rights),
  });
}

const to = (verbs: string, resource: string, group = ''): Permission => ({ verbs: verbs.split(' '), group, resource });
const RBAC = 'rbac.authorization.k8s.io';

/** The pod's setting overrides its service account's (kubernetes.io, "Configure Service Accounts for Pods"). */
function mountsToken({ metadata, spec }: Pod, { objects }: SeenCluster): boolean {
  const name = spec?.serviceAccountName ?? 'default';
  const account = objects.accounts.find(
    (candidate) => candidate.metadata?.name === name && candidate.metadata.namespace === metadata?.namespace,
  );
  return spec?.automountServiceAccountToken ?? account?.automountServiceAccountToken ?? true;
}

const nameOf = ({ metadata }: Pod) => `${metadata?.namespace}/${metadata?.name}`;

function podsWithToken(cluster: SeenCluster): readonly Pod[] {
  return userPods(cluster.spec, cluster.objects).filter((pod) => mountsToken(pod, cluster));
}

const masters: ClusterControl = {
  id: 'masters-group',
  cis: '5.1.7',
  title: `${SYSTEM_MASTERS} is only for emergencies`,
  owner: 'you',
  expects: 'only super-admin.conf on control planes, for emergencies',
  fix: 'hand out kubeconfigs from quorate kubeconfig, never super-admin.conf',
  look: () => judged(false, 'the API does not record who holds a certificate for this group'),
};

export const RBAC_CONTROLS: readonly ClusterControl[] = [
  nothingFound(['5.1.1', 'cluster-admins', 'The cluster-admin role is used only where needed'], {
    expects: 'only accounts that need it',
    none: 'no account',
    fix: `give them a smaller role, and delete the binding: ${UNBIND}`,
    find: ({ spec, objects }) =>
      boundTo(spec, objects, ({ metadata }) => metadata?.name === 'cluster-admin' && !metadata.namespace),
  }),
  rightControl(['5.1.2', 'secrets-access', 'Access to Secrets is minimized'], [to('get list watch', 'secrets')]),
  nothingFound(['5.1.3', 'wildcard-roles', 'Roles use no wildcards'], {
    expects: 'no role of your own with *',
    none: 'no role',
    fix: 'replace * with names: quorate kubectl edit clusterrole NAME',
    find: ({ spec, objects }) => wildcardRoles(spec, objects),
  }),
  rightControl(['5.1.4', 'pods-access', 'Permission to create pods is minimized'], [to('create', 'pods')]),
  nothingFound(['5.1.5', 'default-accounts', 'Pods do not use the default service account'], {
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
    look: (cluster) => {
      const pods = podsWithToken(cluster).map(nameOf);
      return judged(pods.length === 0, pods.length === 0 ? 'no pod' : `${count(pods.length, 'pod')}: ${someOf(pods)}`);
    },
  },
  masters,
  rightControl(
    ['5.1.8', 'escalation', 'The bind, escalate and impersonate permissions are minimized'],
    [
      to('bind escalate', 'clusterroles', RBAC),
      to('bind escalate', 'roles', RBAC),
      ...['users', 'groups', 'serviceaccounts'].map((resource) => to('impersonate', resource)),
    ],
  ),
  rightControl(
    ['5.1.9', 'volumes-access', 'Permission to create PersistentVolumes is minimized'],
    [to('create', 'persistentvolumes')],
  ),
  rightControl(
    ['5.1.10', 'node-proxy', 'Access to nodes/proxy is minimized'],
    [to('get create update patch delete', 'nodes/proxy')],
  ),
  rightControl(
    ['5.1.11', 'certificate-approval', 'Permission to approve certificate requests is minimized'],
    [to('update patch', 'certificatesigningrequests/approval', 'certificates.k8s.io')],
  ),
  rightControl(
    ['5.1.12', 'webhook-access', 'Permission to change admission webhooks is minimized'],
    ['validatingwebhookconfigurations', 'mutatingwebhookconfigurations'].map((resource) =>
      to('create update patch delete', resource, 'admissionregistration.k8s.io'),
    ),
  ),
  rightControl(
    ['5.1.13', 'token-creation', 'Permission to create service account tokens is minimized'],
    [to('create', 'serviceaccounts/token')],
  ),
];
