// The certificates that kubeadm can renew, and the ports that present them on a machine that it set up.

import { hostPort } from '../core/network/host-port.ts';
import { type CaName, KUBERNETES_DIR } from '../pki/names.ts';
import type { ServingPort } from '../pki/serving.ts';
import { KUBELET_PORT } from '../spec/network/ports.ts';
import type { MachineSpec } from '../spec/types.ts';
import { flagOf, type Layout } from './facts/layout.ts';

export interface KubeadmCertificate {
  /** As in `kubeadm certs renew`. */
  readonly name: string;
  /** Absolute, or below the PKI directory. */
  readonly file: string;
  readonly issuer: CaName;
}

const pair = (file: string, issuer: CaName) => ({ name: file.replace('/', '-'), file: `${file}.crt`, issuer });

export const KUBEADM_CERTIFICATES: readonly KubeadmCertificate[] = [
  pair('apiserver', 'ca'),
  pair('apiserver-kubelet-client', 'ca'),
  pair('front-proxy-client', 'front-proxy-ca'),
  ...['apiserver-etcd-client', 'etcd/server', 'etcd/peer', 'etcd/healthcheck-client'].map((file) =>
    pair(file, 'etcd/ca'),
  ),
  ...['admin.conf', 'super-admin.conf', 'controller-manager.conf', 'scheduler.conf'].map((name) => ({
    name,
    file: `${KUBERNETES_DIR}/${name}`,
    issuer: 'ca' as const,
  })),
];

/** The link to the certificate that a kubelet rotates. */
export function kubeletCertificatePath({ node, components }: Layout, usage: 'client' | 'server'): string {
  const directory = flagOf(components.kubelet, 'cert-dir') ?? `${node?.rootDir ?? '/var/lib/kubelet'}/pki`;
  return `${directory}/kubelet-${usage}-current.pem`;
}

/** `certificates`: those on the machine, by path. A kubelet without a signed certificate presents a self-signed one. */
export function kubeadmPorts(
  { address }: MachineSpec,
  layout: Layout,
  certificates: Readonly<Record<string, string>> = {},
): readonly ServingPort[] {
  const { apiServer, member, components } = layout;
  const ofMember = (name: string, url: string | undefined, flag: string): ServingPort[] => {
    const [target, path] = [/^https:\/\/([^/]+)/.exec(url ?? '')?.[1], flagOf(components.etcd, flag)];
    return target === undefined || path === undefined ? [] : [{ name, target, path }];
  };
  const host = apiServer?.bindAddress ?? address;
  const target = `${host.includes(':') ? `[${host}]` : host}:${apiServer?.port}`;
  const kubelet = kubeletCertificatePath(layout, 'server');
  return [
    ...(apiServer ? [{ name: 'kube-apiserver', target, path: apiServer.certificateFile }] : []),
    ...ofMember('etcd client', member?.localUrl, 'cert-file'),
    ...ofMember('etcd peer', member?.peerUrls[0], 'peer-cert-file'),
    ...(certificates[kubelet] ? [{ name: 'kubelet', target: hostPort(address, KUBELET_PORT), path: kubelet }] : []),
  ];
}
