import { localApiServerUrl } from '../spec/network/node-api.ts';
import type { ClusterSpec, MachineSpec } from '../spec/types.ts';
import type { Usage } from './certificate.ts';
import {
  type CaName,
  CLUSTER_ADMINS,
  certificatePath,
  KUBELET_CLIENT_LINK,
  KUBELET_SERVER_LINK,
  KUBERNETES_DIR,
  SYSTEM_MASTERS,
} from './names.ts';

/** A certificate that a machine must have. */
export interface ExpectedCertificate {
  /** As in `kubeadm certs check-expiration`: apiserver, etcd-server, admin.conf. */
  readonly name: string;
  /** Where the certificate is read from. */
  readonly path: string;
  /** pair: .crt and .key below pki/. kubeconfig: embedded in a .conf. kubelet: one .pem that the kubelet rotates. */
  readonly kind: 'pair' | 'kubeconfig' | 'kubelet';
  readonly issuer: CaName;
  readonly commonName: string;
  readonly organizations: readonly string[];
  readonly sans: readonly string[];
  readonly usages: readonly Usage[];
  /** kubeconfig: the API server's URL in it. */
  readonly server?: string;
  /** The intermediate CAs follow it in its file, for clients that trust only the root. */
  readonly hasChain?: true;
}

/** Undefined where the key is in the certificate's own file. */
export function keyPathOf({ kind, path }: ExpectedCertificate): string | undefined {
  return kind === 'pair' ? path.replace(/\.crt$/, '.key') : undefined;
}

/**
 * Every leaf certificate of a control plane or etcd machine. Scheduler and controller-manager connect to their own
 * machine's API server, people to the endpoint.
 */
export function expectedCertificates(spec: ClusterSpec, machine: MachineSpec): readonly ExpectedCertificate[] {
  if (machine.role === 'etcd') return memberCertificates(machine);
  if (machine.role !== 'control-plane') return [];
  const local = localApiServerUrl(machine);
  return [
    { ...pair('apiserver', 'ca', 'kube-apiserver', ['server'], apiServerSans(spec, machine)), hasChain: true },
    // No group: RBAC binds this user to system:kubelet-api-admin, as in kubeadm 1.36.
    pair('apiserver-kubelet-client', 'ca', 'kube-apiserver-kubelet-client', ['client']),
    pair('front-proxy-client', 'front-proxy-ca', 'front-proxy-client', ['client']),
    pair('apiserver-etcd-client', 'etcd/ca', 'kube-apiserver-etcd-client', ['client']),
    ...(spec.etcd.topology === 'stacked' ? memberCertificates(machine) : []),
    kubeconfig('admin.conf', spec.endpoint.url, 'kubernetes-admin', CLUSTER_ADMINS),
    kubeconfig('super-admin.conf', spec.endpoint.url, 'kubernetes-super-admin', SYSTEM_MASTERS),
    kubeconfig('controller-manager.conf', local, 'system:kube-controller-manager'),
    kubeconfig('scheduler.conf', local, 'system:kube-scheduler'),
    kubeletClientCertificate(machine),
  ];
}

function memberCertificates(machine: MachineSpec): readonly ExpectedCertificate[] {
  const sans = unique([machine.name, 'localhost', machine.address, '127.0.0.1', '::1']);
  return [
    // etcd's health check of its own listener presents the server certificate as a client (etcd issue 9785).
    pair('etcd/server', 'etcd/ca', machine.name, ['server', 'client'], sans),
    pair('etcd/peer', 'etcd/ca', machine.name, ['server', 'client'], sans),
    pair('etcd/healthcheck-client', 'etcd/ca', 'kube-etcd-healthcheck-client', ['client']),
  ];
}

function apiServerSans(spec: ClusterSpec, machine: MachineSpec): readonly string[] {
  return unique([
    machine.name,
    'kubernetes',
    'kubernetes.default',
    'kubernetes.default.svc',
    `kubernetes.default.svc.${spec.networking.dnsDomain}`,
    spec.networking.apiServiceIP,
    machine.address,
    spec.endpoint.host,
    ...spec.certSANs,
  ]);
}

function pair(
  file: string,
  issuer: CaName,
  commonName: string,
  usages: readonly Usage[],
  sans: readonly string[] = [],
): ExpectedCertificate {
  const path = certificatePath(file);
  return { name: file.replace('/', '-'), path, kind: 'pair', issuer, commonName, organizations: [], sans, usages };
}

function kubeconfig(name: string, server: string, commonName: string, organization?: string): ExpectedCertificate {
  return {
    name,
    path: `${KUBERNETES_DIR}/${name}`,
    kind: 'kubeconfig',
    issuer: 'ca',
    commonName,
    organizations: organization === undefined ? [] : [organization],
    sans: [],
    usages: ['client'],
    server,
  };
}

/** The node authorizer knows every kubelet by this identity. */
export function kubeletClientCertificate(machine: MachineSpec): ExpectedCertificate {
  return {
    name: 'kubelet-client',
    path: KUBELET_CLIENT_LINK.path,
    kind: 'kubelet',
    issuer: 'ca',
    commonName: `system:node:${machine.name}`,
    organizations: ['system:nodes'],
    sans: [],
    usages: ['client'],
  };
}

/**
 * Certificates that kubelets renew themselves; quorate writes them only for new nodes and while CAs rotate.
 * The names are those that the kubelet requests, so that it finds nothing to renew.
 */
export function kubeletCertificates(machine: MachineSpec): readonly ExpectedCertificate[] {
  const server: ExpectedCertificate = {
    ...kubeletClientCertificate(machine),
    name: 'kubelet-server',
    path: KUBELET_SERVER_LINK.path,
    sans: [machine.name, machine.address],
    usages: ['server'],
  };
  return machine.role === 'worker' ? [kubeletClientCertificate(machine), server] : [server];
}

/** The leaves that quorate watches on a machine. A worker's kubelet requests its own and keeps it in the same place. */
export function leafCertificatesOf(spec: ClusterSpec, machine: MachineSpec): readonly ExpectedCertificate[] {
  return machine.role === 'worker' ? [kubeletClientCertificate(machine)] : expectedCertificates(spec, machine);
}

function unique(values: readonly string[]): readonly string[] {
  return [...new Set(values)];
}
